package mirror

import (
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
)

// outageError is the one problem of a mirror that no broker answers.
type outageError struct {
	status.Outage
	upToDate time.Time
	err      error
}

// Error implements error.
func (e *outageError) Error() string {
	return status.OutageText(&status.Summary{Running: true, Outage: &e.Outage, UpToDate: e.upToDate})
}

// Unwrap returns the error of the request for metadata.
func (e *outageError) Unwrap() error { return e.err }

// findOutage returns nil unless the requests for metadata and all fetches get no answer.
func (m *Mirror) findOutage(set *topicSet) *outageError {
	err := m.failures.get(metadataTask)
	if !cluster.IsUnanswered(err) {
		return nil
	}
	since := set.listed
	for r := range set.replicas {
		r.mu.Lock()
		f := r.fetcher
		r.mu.Unlock()
		if f == nil {
			continue
		}
		answered, failure := f.state()
		if !cluster.IsUnanswered(failure) {
			return nil
		}
		if answered.After(since) {
			since = answered
		}
	}
	outage := status.Outage{Since: since.Truncate(time.Millisecond), Cause: err.Error()}
	return &outageError{Outage: outage, upToDate: m.upToDate.get(), err: err}
}

// mergeInto replaces the problems that an outage explains by one, which is sorted first.
func (e *outageError) mergeInto(ps problems) {
	merged := &problem{err: e}
	for message, p := range ps {
		if cluster.IsTemporary(p.err) {
			merged.names = append(merged.names, p.names...)
			delete(ps, message)
		}
	}
	ps[e.Cause] = merged
}
