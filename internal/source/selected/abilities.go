//nolint:revive // package source documents these methods
package selected

import (
	"fmt"
	"io/fs"

	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

func (s *Store) abilities() source.Abilities {
	all := s.all.Abilities()
	if all.Narrow != nil {
		all.Narrow(s.has)
	}
	can := source.Abilities{
		// These are narrowed now, or tell nothing about topics.
		Describe: all.Describe, Metrics: all.Metrics, Mirror: all.Mirror, SetAside: all.SetAside,
		RunPass: all.RunPass, MeasureSizes: all.MeasureSizes, Gaps: all.Gaps,
		AfterTopicChange: all.AfterTopicChange, RoomForConfig: all.RoomForConfig, GroupExpires: all.GroupExpires,
		// These take a topic, a partition or a text that the caller has looked up.
		TopicEnds: all.TopicEnds, WholeTopics: all.WholeTopics, KnownEnd: all.KnownEnd, PollEnds: all.PollEnds,
		ListedSize: all.ListedSize, IsJustAnnounced: all.IsJustAnnounced,
	}
	if all.Incomplete != nil {
		can.Incomplete = func() []string { return s.shownOf(all.Incomplete()) }
	}
	if all.GroupState != nil {
		can.GroupState = s.groupState
	}
	if all.Raw != nil {
		can.Raw = rawStore{s, all.Raw}
	}
	return can
}

// rawStore has only those files of the root that a reader of single partitions needs. Most others describe all topics.
type rawStore struct {
	s   *Store
	all source.RawStore
}

func (r rawStore) CheckLogDirs() error { return r.all.CheckLogDirs() }

// RootFiles returns none, because a selection must not pass as a whole log directory.
func (rawStore) RootFiles() []string { return nil }

func (r rawStore) RootFile(name string) (logstore.RootContent, error) {
	switch name {
	case layout.MetaPropertiesFile:
		return r.all.RootFile(name)
	case layout.LogStartFile, layout.CleanerFile:
		return r.checkpoint(name)
	}
	return logstore.RootContent{}, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
}

func (r rawStore) checkpoint(name string) (logstore.RootContent, error) {
	file, err := r.all.RootFile(name)
	if err != nil {
		return logstore.RootContent{}, err
	}
	offsets, err := layout.ParseOffsets(file.Content)
	if err != nil { // its text may quote a hidden topic
		return logstore.RootContent{}, fmt.Errorf("%s is damaged: run klogfs check on the log directory", name)
	}
	file.Content = layout.AppendOffsets(nil, onlyShown(r.s, offsets))
	return file, nil
}
