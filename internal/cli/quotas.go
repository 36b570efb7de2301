package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/quota"
)

// seenQuotas has the quotas that have slowed a command down. The zero value is ready to use.
type seenQuotas struct {
	mu sync.Mutex
	// brokers has the brokers at which a quota applies now, by the quota's name. A name stays when its quota has ended.
	brokers map[string]map[string]bool
}

// note records that a quota has begun to apply, or has ended. It reports whether the command sees that quota for the first time.
func (q *seenQuotas) note(s quota.Status) (first bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !s.Applies {
		delete(q.brokers[s.Name], s.Broker)
		return false
	}
	if q.brokers == nil {
		q.brokers = map[string]map[string]bool{}
	}
	first = q.brokers[s.Name] == nil
	if first {
		q.brokers[s.Name] = map[string]bool{}
	}
	q.brokers[s.Name][s.Broker] = true
	return first
}

// suffix returns the end of a progress line, which is "" if no quota applies.
func (q *seenQuotas) suffix() string {
	q.mu.Lock()
	defer q.mu.Unlock()
	names := slices.Sorted(maps.Keys(q.brokers))
	names = slices.DeleteFunc(names, func(name string) bool { return len(q.brokers[name]) == 0 })
	if len(names) == 0 {
		return ""
	}
	return "  quota: " + strings.Join(names, ", ")
}

// warnOfQuota shows a quota in the line while it applies. It warns of each quota once, however many brokers enforce it.
func (l *progressLine) warnOfQuota(s quota.Status) {
	first := l.quotas.note(s)
	if first {
		fmt.Fprintf(l, "klogfs: warning: %s\n", usertext.Escape(s.String()))
	}
}
