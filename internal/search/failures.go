package search

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search/where"
)

// failures counts the records of which nobody knows whether they match.
type failures struct {
	// where has those on which Filter.Where has failed. isReached is set once the output has come to one, if it has a limit.
	where     failureCount
	isReached bool
	// undecoded has those whose JSON a pattern might match, if their schema weren't missing. hasLeftOut is set if the patterns have
	// left out any record that was looked at.
	undecoded  failureCount
	hasLeftOut bool
	// rowless has the selected records that were skipped, because the format rows has no line for them.
	rowless failureCount
}

type failureCount struct {
	count int64
	first failure
}

type failure struct {
	naming.TopicPartition
	offset, timestamp int64
	// cause is a text, because the error may refer to an input that is used again.
	cause string
	// advice may be empty.
	advice string
}

func (f *failure) before(other *failure) bool {
	return cmp.Or(cmp.Compare(f.timestamp, other.timestamp), strings.Compare(f.Topic, other.Topic),
		cmp.Compare(f.Partition, other.Partition), cmp.Compare(f.offset, other.offset)) < 0
}

// note counts one record.
func (f *failureCount) note(at failure, cause error) {
	f.count++
	if f.count == 1 || at.before(&f.first) {
		at.cause, at.advice = causeOf(cause), whereAdvice(cause)
		f.first = at
	}
}

func (f *failureCount) add(other *failureCount) {
	if other.count > 0 && (f.count == 0 || other.first.before(&f.first)) {
		f.first = other.first
	}
	f.count += other.count
}

func (f *failureCount) String() string {
	return fmt.Sprintf("%s, first on %s at offset %d: %s",
		usertext.Count(f.count, "record", "records"), f.first.TopicPartition, f.first.offset, f.first.cause)
}

func (f *failures) add(other failures) {
	f.where.add(&other.where)
	f.undecoded.add(&other.undecoded)
	f.rowless.add(&other.rowless)
	f.hasLeftOut = f.hasLeftOut || other.hasLeftOut
}

func causeOf(err error) string {
	const most = 300
	return usertext.Escape(usertext.Clip(err.Error(), most))
}

// skipAdvice is for a record at which a group stops.
const skipAdvice = "to skip the record, move the group past it with klogfs groups --reset-offsets"

// whereAdvice returns "" for an error that no expression can catch.
func whereAdvice(err error) string {
	if _, isUndecoded := errors.AsType[*where.DecodeError](err); isUndecoded {
		return ""
	}
	return "to leave out such records, add ?, as in (CONDITION)?"
}

// reportOutcome reports the failures at the end of the search, and notes whether they make its result incomplete.
func (s *Search) reportOutcome() {
	f := &s.failures
	if s.isComplete() && !f.isReached && s.opts.Tail == nil {
		f.where = failureCount{} // the search has only read ahead to them
	}
	s.reportFailures(1)
	if f.where.count > 0 {
		s.incomplete = true
	}
	// Binary data can look as if it had a schema. If the patterns match other records, it probably has none.
	matchesNothing := s.found == 0
	if s.opts.Filter.Invert {
		matchesNothing = !f.hasLeftOut
	}
	if f.undecoded.count > 0 && matchesNothing {
		s.incomplete = true
		s.notify(fmt.Errorf("the patterns match nothing, but a schema is missing for %s", &f.undecoded))
	}
}

// reportFailures reports the failures so far, if there are at least factor times as many as in the last report.
func (s *Search) reportFailures(factor int64) {
	if condition := s.opts.Filter.Where; condition != nil {
		for _, warning := range condition.Warnings() {
			if !slices.Contains(s.warned, warning) {
				s.notify(warning)
				s.warned = append(s.warned, warning)
			}
		}
	}
	if skipped := &s.failures.rowless; skipped.count > s.reportedRowless && skipped.count >= factor*s.reportedRowless {
		s.reportedRowless = skipped.count
		s.notify(fmt.Errorf("skipped %s", skipped))
	}
	f := &s.failures.where
	if f.count == s.reportedFailures || f.count < factor*s.reportedFailures {
		return
	}
	s.reportedFailures = f.count
	message := "--where failed on " + f.String()
	if f.first.advice != "" {
		message += "; " + f.first.advice
	}
	s.notify(errors.New(message))
}
