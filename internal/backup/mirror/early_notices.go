package mirror

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"klogfs/internal/backup/aside"
	"klogfs/internal/base/location"
)

// notices has what to log about early deletions, by topic. An application may purge a topic every few seconds, so the pauses
// between the lines about a topic grow.
type notices map[string]*notice

type notice struct {
	// offsets is the number that hasn't been logged. entry is empty if they weren't set aside.
	offsets int64
	entry   aside.Entry
	inDoubt bool
	// next is the earliest time for another line, and pause how long after the last one that is.
	next  time.Time
	pause time.Duration
}

// The pauses between two lines about a topic.
const (
	firstNoticePause   = 5 * time.Second
	longestNoticePause = time.Hour
)

func (ns *notices) add(p purge, offsets int64, entry aside.Entry) {
	if offsets <= 0 {
		return
	}
	if *ns == nil {
		*ns = notices{}
	}
	n := cmp.Or((*ns)[p.name], &notice{})
	n.offsets += offsets
	n.entry = entry
	n.inDoubt = p.inDoubt
	(*ns)[p.name] = n
}

// logNotices logs the early deletions whose pause has ended, or all of them.
func (m *Mirror) logNotices(all bool) {
	const mostLines = 10
	now := time.Now()
	var due int
	var others int64
	for _, name := range slices.Sorted(maps.Keys(m.early.notices)) {
		n := m.early.notices[name]
		if n.offsets == 0 && now.Sub(n.next) > longestNoticePause {
			delete(m.early.notices, name)
		}
		if n.offsets == 0 || now.Before(n.next) && !all {
			continue
		}
		due++
		if due <= mostLines {
			m.logNotice(name, n)
		} else {
			others += n.offsets
		}
		n.offsets = 0
		n.pause = min(max(4*n.pause, firstNoticePause), longestNoticePause)
		n.next = now.Add(n.pause)
	}
	if due > mostLines {
		m.opts.Log.Log(context.Background(), m.noticeLevel(), "the cluster has deleted records of more topics early; klogfs check lists what was set aside",
			slog.Int("topics", due-mostLines), slog.Int64("offsets", others))
	}
}

func (m *Mirror) logNotice(topic string, n *notice) {
	message := "the cluster has deleted records early"
	if n.inDoubt {
		message = "the cluster has deleted records of a topic whose retention can't be read"
	}
	attrs := []slog.Attr{slog.String("topic", topic), slog.Int64("offsets", n.offsets)}
	switch {
	case n.entry.Dir != "":
		message += ", their copy was set aside"
		attrs = append(attrs, slog.String("directory", location.Show(n.entry.Dir)), slog.String("until", n.entry.Until.UTC().Format(time.RFC3339)),
			slog.String("restore", n.entry.RestoreCommand(cmp.Or(m.opts.RestoreTarget, aside.AnyCluster))))
	case m.store.Choices().SetAsideMs == nil:
		message += ", and so has the mirror: to keep such records for a while, give --set-aside 7d"
	default:
		message += ", and so has the mirror, because of --set-aside 0"
	}
	m.opts.Log.LogAttrs(context.Background(), m.noticeLevel(), message, attrs...)
}

// noticeLevel returns the level of lines about early deletions. They are no problem if the user has asked for them.
func (m *Mirror) noticeLevel() slog.Level {
	if m.store.Choices().KeepsEarly() == 0 {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}
