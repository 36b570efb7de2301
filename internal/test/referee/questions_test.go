package referee

import (
	"fmt"
	"math/rand/v2"
)

// Where a read begins.
const (
	fromStart  = "start"
	fromOffset = "offset"
	fromTime   = "time"
	fromGroup  = "group"
)

// A question is a way to read the logs of an act. All routes and readers get the same ones.
type question struct {
	logs      []*log
	committed bool
	from      string
	offsets   map[*log]int64
	time      tick
	group     int
	// maxBytes limits a fetch from a partition.
	maxBytes int32
	// follows is set if the read begins before the act.
	follows bool
}

func (q *question) String() string {
	if q.follows {
		return isolation(q.committed) + ", during the act"
	}
	return fmt.Sprintf("%s, from %s", isolation(q.committed), q.from)
}

func isolation(committed bool) string {
	if committed {
		return "read_committed"
	}
	return "read_uncommitted"
}

// isolationFlags returns the flags of klogfs for an isolation level. Committed records need none.
func isolationFlags(level string) []string {
	if level == isolation(true) {
		return nil
	}
	return []string{"--isolation", level}
}

// offsetIn returns where the read, or its search by time, begins in a log.
func (q *question) offsetIn(l *log) int64 {
	switch q.from {
	case fromOffset:
		return q.offsets[l]
	case fromGroup:
		return l.commits[q.group]
	}
	return l.start
}

// questionsAfter returns a question for each isolation level and each kind of start.
func questionsAfter(r *rand.Rand, a *act) (all []*question) {
	for _, from := range []string{fromOffset, fromTime, fromGroup, fromStart} {
		small := r.IntN(2)
		for i, committed := range []bool{true, false} {
			q := &question{logs: a.logs, committed: committed, from: from, group: i, offsets: map[*log]int64{}, maxBytes: 1 << 20}
			q.time = tick(r.IntN(int(a.logs[0].now)))
			if i == small {
				q.maxBytes = 1500
			}
			for _, l := range a.logs {
				q.offsets[l] = l.start + r.Int64N(l.end()-l.start+1)
			}
			all = append(all, q)
		}
	}
	return all
}

// questionsByTime returns searches for times all over a history. The first is for a time before every record.
func questionsByTime(a *act) (all []*question) {
	const count = 6
	for i := range tick(count) {
		all = append(all, &question{logs: a.logs, committed: i%2 == 0, from: fromTime, time: a.logs[0].now * i / count})
	}
	return all
}

// questionDuring returns the question of a reader that waits for the records of an act.
func questionDuring(before, a *act, committed bool) *question {
	q := &question{committed: committed, from: fromOffset, offsets: map[*log]int64{}, maxBytes: 1 << 20, follows: true}
	for _, l := range a.logs {
		if earlier := before.find(l.String()); earlier != nil && !l.createdAgain {
			q.logs = append(q.logs, l)
			q.offsets[l] = earlier.stable()
		}
	}
	return q
}
