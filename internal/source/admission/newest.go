package admission

import (
	"context"
	"errors"
	"fmt"
	"time"

	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
)

// newestAge is how long a router goes by what it has read. A writer that is refused then sees whether the topic has changed.
const newestAge = time.Second

// newest is what a router has last read about its topic.
type newest struct {
	read    time.Time
	records []recent.Record
	// hasKeys is set if the read has searched for keys.
	hasKeys bool
	// hasSubject has the answers of the registry since then.
	hasSubject map[string]bool
}

// readNewest returns some of the topic's newest records. The caller must hold mu.
func (r *Router) readNewest(q recent.Query) ([]recent.Record, error) {
	if time.Since(r.newest.read) < newestAge && (r.newest.hasKeys || !q.NeedsKeys) {
		return r.newest.records, nil
	}
	var records []recent.Record
	err := r.w.Await(func(ctx context.Context) (err error) {
		records, err = r.topics.Records.Newest(ctx, r.w.Topic, q)
		return err
	})
	if err != nil {
		return nil, unchecked(err)
	}
	r.newest = newest{read: time.Now(), records: records, hasKeys: q.NeedsKeys}
	return records, nil
}

// awaitNewest is like readNewest, but tries again after a failure, with all of the source's timeout.
func (r *Router) awaitNewest(q recent.Query) ([]recent.Record, error) {
	records, err := r.readNewest(q)
	if isUnanswered(err) && q.Since.IsZero() {
		q.Since = time.Now()
		return r.readNewest(q)
	}
	return records, err
}

// readOldest returns some of the topic's oldest records. With an error, there may be some.
func (r *Router) readOldest() (records []recent.Record, err error) {
	err = r.w.Await(func(ctx context.Context) (err error) {
		records, err = r.topics.Records.Oldest(ctx, r.w.Topic)
		return err
	})
	return records, err
}

// hasSubject asks the registry at most once for each read of the topic. The caller must hold mu.
func (r *Router) hasSubject(subject string) (bool, error) {
	if has, ok := r.newest.hasSubject[subject]; ok {
		return has, nil
	}
	has, err := r.w.HasSubject(subject)
	if err != nil {
		return false, err
	}
	if r.newest.hasSubject == nil {
		r.newest.hasSubject = map[string]bool{}
	}
	r.newest.hasSubject[subject] = has
	return has, nil
}

func unchecked(cause error) error { return fmt.Errorf("%w: %w", format.ErrUnchecked, cause) }

// isUnanswered reports whether a read has failed although the writer still waits.
func isUnanswered(err error) bool { return err != nil && !errors.Is(err, context.Canceled) }
