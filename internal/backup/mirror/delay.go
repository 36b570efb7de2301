package mirror

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

// pendingChanges returns the changes that wait for the time of --set-aside. A shorter --keep comes first.
func (m *Mirror) pendingChanges() (changes []status.Change) {
	delay := m.store.Choices().KeepsEarly()
	present := m.store.Keep()
	keep, since, ok := m.store.PendingKeep()
	if ok {
		changes = append(changes, status.Change{Setting: status.KeepSetting, From: keepText(present), To: keepText(keep), Due: since.Add(delay)})
	}
	set := m.topics.Load()
	if set == nil || !ok && present == layout.KeepForever { // such an archive compacts nothing
		return changes
	}
	for name := range set.byName {
		late := m.store.PendingCompaction(name)
		if late == nil {
			continue
		}
		policy := m.store.TopicConfig(name)[status.PolicySetting]
		changes = append(changes, status.Change{Setting: status.PolicySetting, Topic: name, From: late.Before, To: policy, Due: late.Since.Add(delay)})
	}
	slices.SortFunc(changes, func(a, b status.Change) int { return cmp.Compare(a.Topic, b.Topic) })
	return changes
}

// keepText returns a value of --keep. Minutes have their seconds, so that they don't look like months.
func keepText(keep layout.Keep) string {
	const day = layout.Keep(24 * time.Hour)
	if keep > 0 && keep%day == 0 {
		return fmt.Sprintf("%dd", keep/day)
	}
	return keep.String()
}

// applyDue starts the compactions that have waited long enough. confirmed has the topics whose settings were just read: the
// change of another one may have been undone.
func (d *describer) applyDue(confirmed []string) error {
	due := slices.DeleteFunc(slices.Clone(confirmed), func(name string) bool { return !d.isCompactionDue(name) })
	if len(due) == 0 {
		return nil
	}
	if err := d.gate.pass(func() error { return d.store.StartCompaction(due) }); err != nil {
		return err
	}
	if d.store.Keep() != layout.KeepForever {
		d.opts.Log.Info("the mirror now compacts topics that have become compacted", slog.String("topics", usertext.Summary(due)))
	}
	return nil
}

func (m *Mirror) isCompactionDue(name string) bool {
	late := m.store.PendingCompaction(name)
	if late == nil {
		return false
	}
	delay := m.store.Choices().KeepsEarly()
	isHurried := len(m.opts.CompactNow) > 0 && status.Selection{Include: m.opts.CompactNow}.Has(name)
	return isHurried || delay == 0 || time.Since(late.Since) >= delay
}

// warnOfPending logs each pending change once in a run.
func (d *describer) warnOfPending() {
	var news []status.Change
	pending := map[status.Change]bool{}
	for _, c := range d.pendingChanges() {
		pending[c] = true
		if !d.announced[c] {
			news = append(news, c)
		}
	}
	d.announced = pending
	for _, c := range status.Summarize(news) {
		message := "a topic has become compacted: the mirror will remove replaced records after the time of --set-aside"
		hurry := "--compact-now " + c.Topic
		if layout.ValidateTopic(c.Topic) != nil { // it names several
			hurry = "--compact-now GLOB"
		}
		if c.Setting == status.KeepSetting {
			message = "--keep is shorter: the mirror will delete older records after the time of --set-aside"
			hurry = "--keep " + c.To + " --keep-now"
		}
		effect, undo := status.Explain(c)
		d.opts.Log.Warn(message, slog.String("cause", effect), slog.String("undo", undo), slog.String("hurry", "restart the mirror with "+hurry))
	}
}
