package logstore

import (
	"fmt"
	"strings"

	"klogfs/internal/base/location"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
)

// Kafka allows the topics Orders and orders side by side. On a file system that ignores case, as those of macOS do by
// default, their partitions would have the same directory. So a store refuses to create the second one there. Readers find
// topics by listing, never by opening a name. For copies that have merged both topics, see merged_copy.go.

// checkCase returns ErrInvalidTopic if a new topic could get the directories of another one.
func (s *Store) checkCase(name string) error {
	for _, d := range s.dirs {
		ignores, err := inventory.IgnoresCase(s.opts.Disk, d.Path, nil)
		if err != nil {
			return err
		}
		if !ignores {
			continue
		}
		if other := s.catalog.inOtherCase(name); other != "" {
			return fmt.Errorf("%s: %w: it differs from the topic %s only in case, which the file system of %s ignores: "+
				"choose another name, or a case-sensitive file system", name, layout.ErrInvalidTopic, other, location.Show(d.Path))
		}
	}
	return nil
}

// inOtherCase returns a topic whose name differs from a name only in case, or "". It includes topics that are being deleted,
// and those that the store creates when it first needs them.
func (c *catalog) inOtherCase(name string) string {
	differs := func(other string) bool { return other != name && strings.EqualFold(other, name) }
	for _, other := range []string{naming.GroupsTopic, naming.TransactionsTopic} {
		if differs(other) {
			return other
		}
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	for other := range c.topics {
		if differs(other) {
			return other
		}
	}
	return ""
}
