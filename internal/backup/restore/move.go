package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/txnstate"
)

// MoveReport says how far a target is from being the cluster of which the backup is a copy.
type MoveReport struct {
	// Held is what waits for open transactions, and HeldIn has the partitions. PendingCommits counts the offsets of groups in such
	// transactions.
	Held           logcopy.Held
	HeldIn         []string
	PendingCommits int
	// IsMirror is set for a mirror, which has all that its cluster had before Time. That is zero if it is unknown. For
	// another backup, Time is when its logs were last written.
	IsMirror bool
	Time     time.Time
	// IsStore is set for a store of klogfs.
	IsStore bool
	// Doubts has the reasons why the backup may lack records or offsets that the old cluster had when the command began.
	Doubts []string
	// Active has the groups of restored topics that have members in the old cluster, if the backup shows those.
	Active []string
	// ShareGroups has the share groups that read restored topics. The target doesn't know what they have read.
	ShareGroups []string

	taken taken
}

// InUse reports whether a mirror, a store or a broker writes to the backup. Otherwise it can't show what the old cluster gets now.
func (m *MoveReport) InUse() bool { return m.taken.inUse }

// justStopped is the age up to which a mirror that doesn't run is taken to have run just for this command.
const justStopped = time.Minute

// describeMove returns nil unless open transactions are held back.
func (r *round) describeMove(report *replay.Report) *MoveReport {
	if !r.opts.HoldBack {
		return nil
	}
	m := &MoveReport{IsMirror: r.store.IsMirror(), PendingCommits: r.pendingCommits}
	m.IsStore = r.isStore()
	m.setReaders(r.findReaders(), report)
	m.taken = r.describeTaken()
	m.taken.round = r
	m.taken.report = report
	for _, p := range r.parts {
		if p.selection != nil && p.selection.Held.Transactions > 0 {
			m.Held.Transactions += p.selection.Held.Transactions
			m.Held.Records += p.selection.Held.Records
			m.HeldIn = append(m.HeldIn, p.origin().String())
		}
		if !m.IsMirror && p.source != nil && p.source.ModTime().After(m.Time) {
			m.Time = p.source.ModTime()
		}
	}
	if m.IsMirror && r.mirror != nil {
		m.Time = r.mirror.UpToDate
	}
	if m.IsMirror {
		m.Doubts = r.doubtsOfMirror(report)
	}
	return m
}

func (r *round) doubtsOfMirror(report *replay.Report) (doubts []string) {
	s := r.mirror
	switch {
	case s == nil:
		return []string{"the mirror has no status: run it"}
	case s.UpToDate.IsZero():
		doubts = append(doubts, "the mirror isn't known to have caught up: let it finish")
	case s.Running && s.UpToDate.Before(r.begun):
		doubts = append(doubts, "the mirror is behind its cluster: let it catch up")
	case !s.Running && r.begun.Sub(s.UpToDate) > justStopped:
		doubts = append(doubts, "the mirror doesn't run, and is more than a minute old: run it again")
	case !s.Running && s.Records > 0:
		doubts = append(doubts, "the mirror has stopped behind its cluster: run it again")
	case !s.Running && !s.Finished:
		doubts = append(doubts, "the mirror was stopped or killed: start it again, or run it with --once")
	}
	if len(s.Problems) > 0 {
		doubts = append(doubts, "the mirror has problems: "+strings.Join(s.Problems, "; "))
	}
	stale := map[string]bool{}
	for _, t := range report.Topics {
		if !s.Follows(t.OldName) || !r.hasAllOf(r.topics[t.Name]) {
			stale[t.OldName] = true
		}
	}
	if len(stale) > 0 {
		doubts = append(doubts, fmt.Sprintf("the mirror isn't current for %s: run it with these topics", usertext.Summary(slices.Collect(maps.Keys(stale)))))
	}
	return doubts
}

// hasAllOf reports whether the logs of a topic are as long as the mirror's status says. A copy of a mirror may have older ones.
func (r *round) hasAllOf(t *topic) bool {
	return !slices.ContainsFunc(t.parts, func(p *part) bool {
		return p.log.End < r.mirror.Partitions[p.origin().String()].LogEndOffset
	})
}

// historyOf returns what the backup knows about the past of a partition.
func (r *round) historyOf(p *part) replay.History {
	h := replay.History{Seen: r.begun, LogStart: p.log.Start, Deletion: r.deletions[p.TopicPartition]}
	switch {
	case r.mirror != nil && !r.mirror.UpToDate.IsZero() && r.mirror.Follows(p.topic.oldName):
		h.Seen = r.mirror.UpToDate
	case p.source != nil && r.mayBeOutdated(p):
		h.Seen = p.source.ModTime()
	}
	h.Cleaned = !r.store.IsMirror() && p.source != nil && logcopy.WasCleaned(p.source) // a mirror also marks the gaps of missed offsets so
	if r.mirror != nil {
		h.Missed = r.mirror.Partitions[p.origin().String()].Missed
	}
	return h
}

// mayBeOutdated reports whether a log may be a copy of one that has got more records since.
func (r *round) mayBeOutdated(p *part) bool {
	if r.store.IsMirror() {
		return true
	}
	isCopiedStore := txnstate.IsUsed(r.Medium.Disk(), r.store.LogDirs()) && txnstate.IsCopy(r.Medium.Disk(), p.source.LogDir())
	return !r.inUse && (!p.source.Dir.Marked() || isCopiedStore)
}
