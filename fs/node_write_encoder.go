package fs

import (
	"context"

	"klogfs/logstore/format"
)

// requestEncoder is an encoder that waits for a schema only until a signal ends the writing program.
type requestEncoder struct {
	format.Encoder
	request context.Context
}

// SetContext is called by the line writer before each write.
func (e *requestEncoder) SetContext(request context.Context) { e.request = request }

// interruptible returns a requestEncoder, if the encoder can leave its lookups behind.
func (m *Mount) interruptible(encoder format.Encoder) format.Encoder {
	waiter, ok := encoder.(interface{ WaitWith(func(func()) error) })
	if !ok {
		return encoder
	}
	e := &requestEncoder{Encoder: encoder, request: context.Background()}
	waiter.WaitWith(func(lookUp func()) error {
		_, err := abandonable(e.request, m, func(context.Context) (none struct{}, _ error) {
			lookUp()
			return none, nil
		})
		return err
	})
	return e
}
