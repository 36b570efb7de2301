package transactions

import (
	"errors"
	"math"
	"testing"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/config"
)

// checkEnd calls EndEpoch, and checks its result.
func (s site) checkEnd(p Producer, commit bool, want Producer, wantErr error) {
	s.t.Helper()
	got, err := s.EndEpoch(p, commit)
	if !errors.Is(err, wantErr) || err == nil && got != want {
		s.t.Errorf("%+v with commit=%v: got %+v, %v, want %+v, %v", p, commit, got, err, want, wantErr)
	}
}

func following(p Producer) Producer {
	p.Epoch++
	return p
}

func TestEndRaisesTheEpoch(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	first := s.begin("p")
	second := following(first)
	for range 2 { // the answer gets lost
		s.checkEnd(first, true, second, nil)
		s.checkEnd(first, false, Producer{}, ErrInvalidState)
		s.checkEnd(second, true, Producer{}, ErrInvalidState)
		s = s.kill()
	}
	s.check("p\n", 0)
	if err := s.Add(first, []naming.TopicPartition{a}); !errors.Is(err, ErrFenced) {
		t.Errorf("a late request of the first transaction: %v", err)
	}
	entries, err := teststore.Partition(t, s.store, "a-0").ActiveProducers(t.Context())
	if err != nil || len(entries) != 1 || entries[0].ProducerEpoch != second.Epoch {
		t.Errorf("the marker has left %+v, %v", entries, err)
	}

	third := following(second)
	for range 2 { // an abort of nothing
		s.checkEnd(second, false, third, nil)
		s.checkEnd(second, true, Producer{}, ErrInvalidState)
		s.checkEnd(first, true, Producer{}, ErrFenced)
		s = s.kill()
	}
	s.must(s.Add(third, []naming.TopicPartition{a}))
	s.checkEnd(second, false, Producer{}, ErrFenced) // it must not end the next transaction
	s.checkEnd(third, true, following(third), nil)
	_, err = s.Init(third, 1000) // it has given up on the answer
	s.must(err)
}

func TestOnlyItsProducerGetsTheNextEpoch(t *testing.T) {
	s := open(t, t.TempDir(), config.Server{})
	slow := s.begin("p")
	s.must(s.byID["p"].abort("a timeout"))
	s.checkEnd(slow, true, Producer{}, ErrFenced)
	s.checkEnd(slow, false, following(slow), nil)
	s.check("", 0)

	old := following(slow)
	successor := s.begin("p")
	if successor != following(old) {
		t.Fatalf("%+v follows %+v", successor, old)
	}
	s.must(s.End(successor, false)) // in protocol 1, so the state looks as if the old producer had aborted
	s.checkEnd(old, false, Producer{}, ErrFenced)
}

func TestEpochsRunOutAtTheEnd(t *testing.T) {
	for name, test := range map[string]struct {
		before func(*transaction) error
		commit bool
		want   string
	}{
		"a commit":            {func(*transaction) error { return nil }, true, "p\n"},
		"a kill in a commit":  {func(t *transaction) error { return t.decideWithEpoch(coordinator.PrepareCommit) }, true, "p\n"},
		"a kill in a timeout": {func(t *transaction) error { return t.abort("a timeout") }, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, t.TempDir(), config.Server{})
			first, err := s.Init(Producer{"p", -1, -1}, 1000)
			s.must(err, s.byID["p"].write(coordinator.TransactionState{ProducerID: first.ID, Epoch: lastEpoch - 1, Timeout: 1000, Started: -1}))
			last := s.begin("p")
			s.must(test.before(s.byID["p"]))
			s = s.kill()
			next, err := s.EndEpoch(last, test.commit)
			if err != nil || next.ID == last.ID || next.Epoch != 0 {
				t.Fatalf("%+v is followed by %+v, %v", last, next, err)
			}
			s = s.kill()
			s.check(test.want, 0)
			s.checkEnd(last, test.commit, next, nil)
			s.checkEnd(Producer{"p", last.ID, math.MaxInt16}, false, Producer{}, ErrUnknownProducer)
			s.must(s.Add(next, []naming.TopicPartition{a}))
			s.checkEnd(last, test.commit, Producer{}, ErrUnknownProducer)
			s.checkEnd(next, true, following(next), nil)
		})
	}
}
