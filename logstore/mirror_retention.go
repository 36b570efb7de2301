package logstore

import (
	"maps"
	"slices"
	"time"

	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// retentionHistory is how long a mirror remembers the retention that a topic had before a change.
const retentionHistory = 7 * 24 * time.Hour

// Retentions returns the retention that a topic has, and then the others that it had in the last 7 days.
func (m *Mirror) Retentions(name string) []layout.Retention {
	record, _ := m.s.catalog.topic(name)
	return append([]layout.Retention{retentionOf(record.Config)}, m.recent(record.FormerRetention)...)
}

// TopicConfig returns the configuration of a topic, or nil if there is no such topic.
func (m *Mirror) TopicConfig(name string) map[string]string {
	record, _ := m.s.catalog.topic(name)
	return maps.Clone(record.Config)
}

// recent returns a copy of former retentions without those that are too old.
func (m *Mirror) recent(former []layout.Retention) []layout.Retention {
	return slices.DeleteFunc(slices.Clone(former), func(r layout.Retention) bool { return m.s.opts.Clock().Sub(r.Until) > retentionHistory })
}

func retentionOf(settings map[string]string) layout.Retention {
	c := config.NewTopic(nil, settings, 0)
	if !c.Delete {
		return layout.Retention{Ms: -1, Bytes: -1, Compact: c.Compact}
	}
	return layout.Retention{Ms: c.RetentionMs, Bytes: c.RetentionBytes, Compact: c.Compact}
}

// rememberRetention durably records the retention of a topic, if other settings are about to replace it.
func (m *Mirror) rememberRetention(name string, settings map[string]string) error {
	s := m.s
	s.changing.Lock()
	defer s.changing.Unlock()
	record, ok := s.catalog.topic(name)
	old := retentionOf(record.Config)
	if !ok || old == retentionOf(settings) {
		return nil
	}
	if err := s.checkWritable(); err != nil {
		return err
	}
	others := slices.DeleteFunc(m.recent(record.FormerRetention), func(r layout.Retention) bool { return covers(old, r) })
	old.Until = s.opts.Clock().UTC().Truncate(time.Second)
	record.FormerRetention = append(others, old)
	record.LateCompaction = m.lateCompaction(name, record, settings)
	_, err := s.writeRecord(name, record)
	return err
}

// covers reports whether a retention keeps all that another one keeps.
func covers(a, b layout.Retention) bool {
	atLeast := func(x, y int64) bool { return x < 0 || y >= 0 && x >= y }
	return atLeast(a.Ms, b.Ms) && atLeast(a.Bytes, b.Bytes) && (a.Compact || !b.Compact)
}
