package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"klogfs/internal/base/location"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// Kafka allows the topics Orders and orders side by side. On a file system that ignores case, as those of macOS do by
// default, their partitions would have the same directory. So a store refuses to create the second one there. Readers find
// topics by listing, never by opening a name. For copies that have merged both topics, see merged_copy.go.

// ignoresCase reports whether a log directory finds one of its files by the name in capitals.
func (s *Store) ignoresCase(d *logdir.Dir) (bool, error) {
	for _, name := range []string{layout.MetaPropertiesFile, layout.RecoveryPointFile} { // a copy may lack one
		_, err := s.opts.Disk.Stat(filepath.Join(d.Path, strings.ToUpper(name)))
		if !errors.Is(err, fs.ErrNotExist) {
			return err == nil, err
		}
	}
	return false, nil
}

// checkCase returns ErrInvalidTopic if a new topic could get the directories of another one.
func (s *Store) checkCase(name string) error {
	for _, d := range s.dirs {
		ignores, err := s.ignoresCase(d)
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
	for _, other := range []string{layout.GroupsTopic, layout.TransactionsTopic} {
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
