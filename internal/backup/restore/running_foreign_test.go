package restore_test

import (
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
)

// besideProducer returns an attempt during which others write to a-0. before has what they write before each request of the
// restore: a record for r, and a marker for m. The request after the last element fails.
func (s *server) besideProducer(before ...string) attempt {
	return via(&flaky{Cluster: s, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
		if len(before) == 0 {
			return allFail(appends, cluster.ErrDenied)
		}
		s.writeForeign(before[0])
		before = before[1:]
		return send(appends)
	}})
}

func (s *server) writeForeign(kinds string) {
	for _, kind := range kinds {
		p := teststore.Partition(s.t, s.store, "a-0")
		if kind == 'r' {
			teststore.Produce(s.t, p, "foreign")
			continue
		}
		_, err := p.AppendBatch(testbatch.Ended(s.t, batch.ControlAbort, 1<<40, 0, 0, 1))
		s.must(err)
	}
}

// A group gets no offset after the first foreign record, however often the restore is interrupted. Markers don't count.
func TestGroupsStopAtForeignRecord(t *testing.T) {
	t.Parallel()
	source := counted(t, 3, nil)
	source.commit(1, noProducer, "g", "a-0", 3)
	source.commit(1, noProducer, "slow", "a-0", 1)
	backup := source.closed()
	// The first request has the record 1, and the second one the others.
	for name, test := range map[string]struct {
		first, second, last string
		g, slow             int64
		repeats             string
	}{
		"before":            {first: "r", repeats: "g:4 slow:2"},
		"between":           {second: "rr", g: 1, slow: 1, repeats: "g:4"},
		"after":             {last: "r", g: 3, slow: 1},
		"only markers":      {first: "m", second: "m", g: 5, slow: 2},
		"after the markers": {first: "m", second: "mrm", g: 3, slow: 2, repeats: "g:4"},
	} {
		for _, interruption := range []string{"none", "sending", "committing"} {
			t.Run(name+"/"+interruption, func(t *testing.T) {
				s := newServer(t)
				a := s.besideProducer(test.first, test.second)
				switch interruption {
				case "sending":
					s.refuses(backup, s.besideProducer(test.first), "access denied")
					s.writeForeign(test.second)
					a = attempt{}
				case "committing":
					a.running.Cluster.(*flaky).commit = func(string) error { return cluster.ErrDenied }
					s.refuses(backup, a, "access denied")
					s.writeForeign(test.last)
					a = attempt{}
				}
				s.restore(backup, a).counts("groupRepeats", test.repeats)
				s.hasOffset("g", test.g)
				s.hasOffset("slow", test.slow)
			})
		}
	}
}

// A catch-up moves no group past a foreign record, wherever that is.
func TestCatchUpPassesNoForeignRecord(t *testing.T) {
	t.Parallel()
	for _, between := range []bool{true, false} {
		b := counted(t, 3, nil)
		s := newServer(t)
		if between {
			s.restore(b.dir, s.besideProducer("", "r"))
		} else {
			s.restore(b.dir, attempt{})
			s.writeForeign("r")
		}
		before := s.offset("g")
		b.add("4")
		b.commit(2, noProducer, "g", "a-0", 4)
		s.refuses(b.dir, catchingUp, "somebody else has written to a-0")
		s.hasOffset("g", before)
	}
}

// A group without an offset begins with the records that the topic had before, until the user moves it past them.
func TestGroupBeginsWithEarlierRecords(t *testing.T) {
	t.Parallel()
	b := counted(t, 3, nil)
	s := newServer(t)
	p := teststore.NewTopic(t, s.store, "a", nil)
	s.writeForeign("rrr")
	_, err := p.DeleteRecords(1)
	s.must(err)
	appending := attempt{}
	appending.running.Append = true
	for _, a := range []attempt{appending, catchingUp} {
		s.restore(b.dir, a).counts("groupRepeats", "g:2")
		s.hasOffset("g", 1)
		b.add("more")
	}
	s.setOffset("g", 3)
	s.restore(b.dir, catchingUp).counts("groupRepeats", "")
	s.hasOffset("g", 5)
}
