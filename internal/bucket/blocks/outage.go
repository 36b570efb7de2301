package blocks

import (
	"errors"
	"time"

	"klogfs/internal/bucket/objects"
)

// outageLasts is how long a reader with FailFast takes the bucket for unavailable after a failure.
const outageLasts = 5 * time.Second

// outageAfter returns the failure of a request for which another one has waited. If that one tried too, a queue would
// multiply the time limit.
func (r *Reader) outageAfter(known *opaqueError) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.outage == known {
		return nil
	}
	return r.outage
}

// noteOutage notes the result of a request.
func (r *Reader) noteOutage(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed = time.Time{}
	if errors.Is(err, objects.ErrUnavailable) {
		r.outage = &opaqueError{err}
		r.failed = time.Now()
	}
}

// HasOutage reports whether the last request has just failed to reach the bucket.
func (r *Reader) HasOutage() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.failed.IsZero() && (r.probing || time.Since(r.failed) <= outageLasts)
}

// lastingOutage returns the error with which a request fails at once, or nil. Its first block then serves to find out
// whether the bucket is back.
func (r *Reader) lastingOutage(q request) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.failFast || r.failed.IsZero() || !r.probing && time.Since(r.failed) > outageLasts {
		return nil
	}
	if !r.probing {
		r.probing = true
		go r.probe(request{{block: q[0].block}})
	}
	return r.outage
}

func (r *Reader) probe(q request) {
	r.noteOutage(r.download(q))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.probing = false
}
