package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"klogfs/internal/base/usertext"
)

// The log has the first repeatsShown copies of a repeated warning or error, and then
// summaries that count the other ones. Before each summary, it also has up to causesShown
// copies with a new cause. The first summary comes after minSummaryInterval. Each interval
// is four times as long as the one before, up to maxSummaryInterval.
const (
	repeatsShown       = 3
	causesShown        = 10
	minSummaryInterval = 10 * time.Second
	maxSummaryInterval = time.Hour
)

// repeatsHandler is a slog.Handler that counts repeated warnings and errors instead of
// logging each one. So a thousand damaged files don't hide all other messages.
type repeatsHandler struct {
	slog.Handler
	seen      *repeats
	partition string // the handler's attribute, or ""
}

// repeats counts recent messages.
type repeats struct {
	out slog.Handler // for summaries

	mu       sync.Mutex
	messages map[messageKey]*repeated
}

// messageKey identifies messages that are counted together: they have the same text and
// errno. Errors are counted separately for each partition.
type messageKey struct{ message, errno, partition string }

// Names of attributes.
const (
	attrErrno     = "errno"
	attrCause     = "cause"
	attrPartition = "partition"
	attrRestore   = "restore"
)

// repeated counts the copies of a message.
type repeated struct {
	level       slog.Level // the highest level since the last summary
	logged      int
	causes      map[string]bool // that were logged
	newCauses   int             // logged since the last summary
	omitted     int             // since the last summary
	interval    time.Duration
	nextSummary *time.Timer
}

func newRepeatsHandler(out slog.Handler) *repeatsHandler {
	return &repeatsHandler{Handler: out, seen: &repeats{out: out, messages: map[messageKey]*repeated{}}}
}

// Handle logs a message or counts it.
func (h *repeatsHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelWarn && !hasCommand(r) {
		if k, cause := h.key(r); !h.seen.shouldLog(k, cause, r.Level) {
			return nil
		}
	}
	return h.Handler.Handle(ctx, r)
}

// hasCommand reports whether a message says how to restore records. The user needs each of these commands.
func hasCommand(r slog.Record) bool {
	for a := range r.Attrs {
		if a.Key == attrRestore {
			return true
		}
	}
	return false
}

// key returns the key of a message, and its cause.
func (h *repeatsHandler) key(r slog.Record) (k messageKey, cause string) {
	k.message = r.Message
	if r.Level >= slog.LevelError {
		k.partition = h.partition
	}
	r.Attrs(func(a slog.Attr) bool {
		switch a.Key {
		case attrErrno:
			k.errno = a.Value.String()
		case attrCause:
			cause = usertext.Clip(a.Value.String(), longestValue)
		}
		return true
	})
	return k, cause
}

// WithAttrs returns a handler that shares its counters with h.
func (h *repeatsHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	with := &repeatsHandler{h.Handler.WithAttrs(attrs), h.seen, h.partition}
	for _, a := range attrs {
		if a.Key == attrPartition {
			with.partition = a.Value.String()
		}
	}
	return with
}

// WithGroup returns a handler that shares its counters with h.
func (h *repeatsHandler) WithGroup(name string) slog.Handler {
	return &repeatsHandler{h.Handler.WithGroup(name), h.seen, h.partition}
}

// shouldLog reports whether to log a message: it is one of the first copies, or one of the
// first with a new cause. Otherwise shouldLog counts it for the next summary.
func (s *repeats) shouldLog(k messageKey, cause string, level slog.Level) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.messages[k]
	if m == nil {
		m = &repeated{interval: minSummaryInterval, causes: map[string]bool{}}
		m.nextSummary = time.AfterFunc(m.interval, func() { s.summarize(k) })
		s.messages[k] = m
	}
	isNew := !m.causes[cause] && m.newCauses < causesShown
	if isNew {
		m.causes[cause] = true
		m.newCauses++
	}
	if isNew || m.logged < repeatsShown {
		m.logged++
		return true
	}
	m.omitted++
	m.level = max(m.level, level)
	return false
}

// summarize logs how often a message was repeated since the last summary. If it was not
// repeated, summarize deletes its counters.
func (s *repeats) summarize(k messageKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.messages[k]
	if m == nil {
		return // deleted by FlushLog
	}
	if m.omitted == 0 {
		delete(s.messages, k)
		return
	}
	s.log(k, m)
	m.interval = min(4*m.interval, maxSummaryInterval)
	m.nextSummary.Reset(m.interval)
}

// log logs a summary. The caller must hold mu.
func (s *repeats) log(k messageKey, m *repeated) {
	r := slog.NewRecord(time.Now(), m.level, fmt.Sprintf("%s (%d more, --log-level debug shows each)", k.message, m.omitted), 0)
	for _, a := range []slog.Attr{slog.String(attrPartition, k.partition), slog.String(attrErrno, k.errno)} {
		if a.Value.String() != "" {
			r.AddAttrs(a)
		}
	}
	m.omitted, m.newCauses = 0, 0
	_ = s.out.Handle(context.Background(), r) // slog.Logger ignores this error, too
}

// FlushLog logs the remaining summaries before the process exits.
func FlushLog(log *slog.Logger) {
	h, ok := log.Handler().(*repeatsHandler)
	if !ok {
		return // with --log-level debug each message is logged
	}
	h.seen.mu.Lock()
	defer h.seen.mu.Unlock()
	for k, m := range h.seen.messages {
		m.nextSummary.Stop()
		if m.omitted > 0 {
			h.seen.log(k, m)
		}
		delete(h.seen.messages, k)
	}
}
