package logstore

import (
	"log/slog"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// A shorter Keep, and compaction of a topic that had none, remove records of which a mirror may have the last copy. Either can
// be a mistake, so both wait for the time of MirrorOptions.SetAside. The files have when the wait began, not when it ends,
// because that time can change meanwhile.

const policyKey = "cleanup.policy"

// pendingKeep is a shorter Keep that doesn't apply yet.
type pendingKeep struct {
	Keep  layout.Keep `json:"keep"`
	Since time.Time   `json:"since"`
}

// chooseKeep applies MirrorOptions.Keep. Each new value waits for the whole time, and the same one goes on waiting.
func (m *Mirror) chooseKeep() {
	chosen := m.opts.Keep
	switch {
	case chosen == nil:
	case *chosen >= m.meta.Keep:
		m.meta.Keep = *chosen
		m.meta.PendingKeep = nil
	case m.meta.PendingKeep == nil || m.meta.PendingKeep.Keep != *chosen:
		m.meta.PendingKeep = &pendingKeep{Keep: *chosen, Since: m.delayStart()}
	}
	m.keep.Store(int64(m.meta.Keep))
	m.pendingKeep.Store(m.meta.PendingKeep)
}

func (m *Mirror) delayStart() time.Time { return m.s.opts.Clock().UTC().Truncate(time.Millisecond) }

// PendingKeep returns a shorter Keep that waits for DeleteExpired, and the time at which it was given. ok is false if no change waits.
func (m *Mirror) PendingKeep() (keep layout.Keep, since time.Time, ok bool) {
	pending := m.pendingKeep.Load()
	if pending == nil {
		return 0, time.Time{}, false
	}
	return pending.Keep, pending.Since, true
}

// shortenKeep durably applies the PendingKeep, if it has waited long enough. OpenMirror does that, too.
func (m *Mirror) shortenKeep() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.isKeepDue() {
		return nil
	}
	if err := m.applyPendingKeep(); err != nil {
		return err
	}
	m.s.changing.Lock()
	defer m.s.changing.Unlock()
	for name, record := range m.s.catalog.records() {
		m.s.configure(record.Config, m.s.catalog.partitionsOf(name)...)
	}
	return nil
}

func (m *Mirror) isKeepDue() bool {
	pending := m.meta.PendingKeep
	delay := m.meta.KeepsEarly()
	return pending != nil && (m.opts.KeepNow || delay == 0 || m.s.opts.Clock().Sub(pending.Since) >= delay)
}

func (m *Mirror) applyPendingKeep() error {
	before := m.meta.Keep
	pending := m.meta.PendingKeep
	m.meta.Keep = pending.Keep
	m.meta.PendingKeep = nil
	if err := m.writeMeta(); err != nil {
		m.meta.Keep = before
		m.meta.PendingKeep = pending
		return err
	}
	m.keep.Store(int64(pending.Keep))
	m.pendingKeep.Store(nil)
	m.s.log.Warn("the mirror now keeps less, and deletes the rest", slog.Any("keep", pending.Keep), slog.Any("before", before))
	return nil
}

// lateCompaction returns the LateCompaction of a topic that is about to get other settings.
func (m *Mirror) lateCompaction(name string, record layout.Topic, settings map[string]string) *layout.LateCompaction {
	before, ok := record.Config[policyKey]
	if !ok {
		before = "delete"
	}
	isAlwaysCompacted := name == naming.GroupsTopic || name == naming.TransactionsTopic
	if isAlwaysCompacted || config.Compacts(before) || !config.Compacts(settings[policyKey]) {
		return record.LateCompaction
	}
	return &layout.LateCompaction{Since: m.delayStart(), Before: before, Started: m.Choices().KeepsEarly() == 0}
}

func compactionWaits(record layout.Topic) bool {
	return record.LateCompaction != nil && !record.LateCompaction.Started && config.Compacts(record.Config[policyKey])
}

// PendingCompaction returns the change that has made a topic a compacted one, until it is undone or StartCompaction is called.
// Otherwise it returns nil.
func (m *Mirror) PendingCompaction(name string) *layout.LateCompaction {
	record, _ := m.s.catalog.topic(name)
	if !compactionWaits(record) {
		return nil
	}
	return new(*record.LateCompaction)
}

// StartCompaction durably ends the PendingCompaction of some topics, even if it has not waited long enough.
func (m *Mirror) StartCompaction(names []string) error {
	s := m.s
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}
	changed := map[string]*layout.Topic{}
	for _, name := range names {
		record, _ := s.catalog.topic(name)
		if compactionWaits(record) {
			record.LateCompaction = new(*record.LateCompaction)
			record.LateCompaction.Started = true
			changed[name] = &record
		}
	}
	_, err := s.writeRecords(changed)
	return err
}

// mayCompact reports whether Clean takes a topic. It leaves out one that isn't compacted, because that can change during Clean.
func (m *Mirror) mayCompact(name string) bool {
	record, _ := m.s.catalog.topic(name)
	if compactionWaits(record) {
		return m.s.opts.Clock().Sub(record.LateCompaction.Since) >= m.Choices().KeepsEarly()
	}
	return config.Compacts(record.Config[policyKey])
}
