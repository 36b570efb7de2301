package textfile

import (
	"context"
	"errors"
)

// UpperHalf says what happens if a program jumps to a position in the upper half of an estimated size.
type UpperHalf int32

const (
	// FromEnd counts the position from the end of the text. It is the default.
	FromEnd UpperHalf = iota
	// FromStart counts it from the start, as in any file.
	FromStart
	// Refused returns ErrEstimated. It is for a program that has probably taken the estimate for the length.
	Refused
)

// ErrEstimated is returned for a position that is Refused.
var ErrEstimated = errors.New("the position comes from an estimated size; mount with --exact-sizes")

// SetUpperHalf applies to the next reads.
func (r *Reader) SetUpperHalf(u UpperHalf) { r.upperHalf.Store(int32(u)) }

// Text returns the text of the file.
func (r *Reader) Text() Text { return r.view }

// IsEstimate reports whether SizeContext has returned an estimate.
func (r *Reader) IsEstimate() bool {
	size := r.size.Load()
	return size != nil && !size.Exact
}

// HasTail reports whether the position some bytes before the end of the file is in the text. It measures about as
// many bytes.
func (r *Reader) HasTail(ctx context.Context, bytes int64) (bool, error) {
	if err := r.lock(ctx); err != nil {
		return false, err
	}
	defer r.mu.Unlock()
	if r.tail == nil {
		size, err := r.text.SizeContext(ctx)
		return bytes <= size, err
	}
	end, err := r.tail.end(ctx)
	if err != nil || end-bytes < r.size.Load().Bytes/2 {
		return false, err
	}
	err = r.tail.measureFrom(ctx, end-bytes)
	return r.tail.first.start <= end-bytes, err
}
