package logstore

import "slices"

// SetIncomplete durably replaces layout.Mirror.Incomplete.
func (m *Mirror) SetIncomplete(topics []string) error {
	sorted := append([]string{}, topics...) // never nil, which stands for an earlier release
	slices.Sort(sorted)
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.meta.Incomplete
	if old != nil && slices.Equal(old, sorted) {
		return nil
	}
	m.meta.Incomplete = sorted
	err := m.writeMeta()
	if err != nil {
		m.meta.Incomplete = old
	}
	return err
}

// AcceptsLoss returns Options.AcceptLoss.
func (s *Store) AcceptsLoss() bool { return s.opts.AcceptLoss }

// RefusesIncomplete reports whether readers must now fail for a topic that a mirror has never had all of.
func (s *Store) RefusesIncomplete() bool {
	return !s.opts.AcceptLoss && (s.opts.ReadsOnce || s.IsStopped())
}
