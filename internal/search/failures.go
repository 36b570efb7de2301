package search

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/logstore"
)

// failures counts the records for which Filter.Where has returned an error.
type failures struct {
	count int64
	first failure
}

type failure struct {
	logstore.TopicPartition
	offset, timestamp int64
	// cause is a text, because the error may refer to an input that is used again.
	cause string
}

func (f *failure) before(other *failure) bool {
	return cmp.Or(cmp.Compare(f.timestamp, other.timestamp), strings.Compare(f.Topic, other.Topic),
		cmp.Compare(f.Partition, other.Partition), cmp.Compare(f.offset, other.offset)) < 0
}

// note counts one record.
func (f *failures) note(at failure, cause error) {
	if f.count++; f.count == 1 || at.before(&f.first) {
		const most = 300
		f.first, f.first.cause = at, usertext.Escape(usertext.Clip(cause.Error(), most))
	}
}

func (f *failures) add(other failures) {
	if other.count > 0 && (f.count == 0 || other.first.before(&f.first)) {
		f.first = other.first
	}
	f.count += other.count
}

// reportFailures reports the failures so far, if there are at least factor times as many as in the last report.
func (s *Search) reportFailures(factor int64) {
	if where := s.opts.Filter.Where; where != nil {
		for _, warning := range where.Warnings() {
			if !slices.Contains(s.warned, warning) {
				s.notify(warning)
				s.warned = append(s.warned, warning)
			}
		}
	}
	f := s.failures
	if f.count == s.reportedFailures || f.count < factor*s.reportedFailures {
		return
	}
	s.reportedFailures = f.count
	s.notify(fmt.Errorf("--where failed on %s, first on %s at offset %d: %s",
		usertext.Count(f.count, "record", "records"), f.first.TopicPartition, f.first.offset, f.first.cause))
}
