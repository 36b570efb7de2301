package mirror

import (
	"log/slog"
	"slices"
	"strings"
	"time"

	"klogfs/internal/kafka/cluster"
)

// problemLog logs each problem when it begins and when it ends.
type problemLog struct {
	// temporary is the log for problems that usually end by themselves.
	log, temporary *slog.Logger
	// began has when each problem was first seen, and logged those that are in the log. Both are by message.
	began  map[string]time.Time
	logged problems
}

func newProblemLog(opts Options) *problemLog {
	l := &problemLog{log: opts.Log, temporary: opts.Log, began: map[string]time.Time{}, logged: problems{}}
	if opts.Once { // it fails if they last
		l.temporary = opts.notices()
	}
	return l
}

// grace is how long a temporary problem must last to be logged. Most end sooner, with new metadata.
const grace = 3 * time.Second

// update logs what has changed since the last call.
func (l *problemLog) update(ps problems, now time.Time) {
	l.logBegun(ps, now)
	l.logEnded(ps)
}

func (l *problemLog) logBegun(ps problems, now time.Time) {
	for message := range l.began {
		if ps[message] == nil {
			delete(l.began, message)
		}
	}
	for message, p := range ps {
		if l.began[message].IsZero() {
			l.began[message] = now
		}
		log, delay := l.log, time.Duration(0)
		if cluster.IsTemporary(p.err) {
			log = l.temporary
			delay = grace
		}
		if l.logged[message] == nil {
			if now.Sub(l.began[message]) < delay {
				continue
			}
			log.Warn("can't copy, will try again", slog.String("cause", p.Error()))
		}
		l.logged[message] = p
	}
}

// logEnded calls a problem resolved once all that it concerned works. If only the cause has changed, the line about the new
// cause takes its place.
func (l *problemLog) logEnded(ps problems) {
	failing, explained := map[string]bool{}, map[string]bool{}
	for message, p := range ps {
		for _, name := range p.names {
			failing[withoutOffset(name)] = true
			if l.logged[message] != nil {
				explained[withoutOffset(name)] = true
			}
		}
	}
	for message, p := range l.logged {
		switch {
		case ps[message] != nil:
		case p.concernsAny(explained):
			delete(l.logged, message)
		case !p.concernsAny(failing):
			l.log.Info("resolved: " + message)
			delete(l.logged, message)
		}
	}
}

func (p *problem) concernsAny(names map[string]bool) bool {
	return slices.ContainsFunc(p.names, func(name string) bool { return names[withoutOffset(name)] })
}

// fromOffset separates a partition from the offset at which it is stuck, in the names of a problem.
const fromOffset = " from offset "

func withoutOffset(name string) string {
	partition, _, _ := strings.Cut(name, fromOffset)
	return partition
}
