package status

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// ErrIncomplete is returned for a topic of a backup if the mirror has never had all of that topic.
var ErrIncomplete = errors.New("the mirror has never had all")

// IncompleteError returns ErrIncomplete with the names of some topics, and advice.
func IncompleteError(topics ...string) error {
	return fmt.Errorf("%w of %s: run klogfs mirror until it has caught up, or add --accept-loss", ErrIncomplete, usertext.Summary(topics))
}

// IncompleteTopics returns the sorted names of the topics that the mirror in a log directory has never had all of. Some may have
// no log yet. Other log directories have no such topics. Call it before looking at the logs, because the mirror may be running.
func IncompleteTopics(d disk.FS, dir string) []string {
	topics, _ := readIncomplete(d, dir) // a damaged file must not lock the records away, and klogfs check reports it
	return topics
}

// readIncomplete implements IncompleteTopics. If it can't read the mirror's list, it returns the error, and what the status tells.
func readIncomplete(d disk.FS, dir string) ([]string, error) {
	var mirror layout.Mirror
	err := readJSON(d, filepath.Join(dir, layout.MirrorFile), &mirror)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil && mirror.Incomplete != nil {
		return slices.Sorted(slices.Values(mirror.Incomplete)), nil
	}
	return incompleteByStatus(d, dir), err
}

// incompleteByStatus is IncompleteTopics for a backup of release 0.4.0 or earlier, which has no list of such topics. A topic
// counts as whole unless the status shows otherwise.
func incompleteByStatus(d disk.FS, dir string) (topics []string) {
	var s Status
	err := readJSON(d, filepath.Join(dir, layout.MirrorStatusFile), &s)
	if err != nil || s.Selection == nil { // release 0.1.0 says nothing about earlier runs
		return nil
	}
	for name, p := range s.Partitions {
		tp, err := layout.ParseTopicPartition(name)
		isBehind := p.Records > 0 || p.HighWatermark < 0
		if err == nil && isBehind && !s.hasEverCaughtUp(d, filepath.Join(dir, name), p.Duration()) {
			topics = append(topics, tp.Topic)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// hasEverCaughtUp reports whether a log is older than the last time at which all logs were up to date, or whether its lag counts
// from another time than its creation. Only catching up changes that time.
func (s *Status) hasEverCaughtUp(d disk.FS, logDir string, lag time.Duration) bool {
	const tolerance = 500 * time.Millisecond
	file, err := d.Stat(filepath.Join(logDir, layout.PartitionMetadataFile))
	if err != nil || file.ModTime.After(s.Updated) { // a copy may have lost the time
		return !s.UpToDate.IsZero()
	}
	age := s.Updated.Sub(file.ModTime)
	return !file.ModTime.After(s.UpToDate) || (age-lag).Abs() > tolerance
}

func readJSON(d disk.FS, path string, v any) error {
	file, err := layout.ReadFile(d, path)
	if err != nil {
		return err
	}
	return json.Unmarshal(file, v)
}

// WatchIncomplete returns a function that is like IncompleteTopics, but reads the files only if they were replaced. The function
// is safe for concurrent use, and its callers must not change the result.
func WatchIncomplete(d disk.FS, dir string) func() []string {
	var mu sync.Mutex
	var seen [2]disk.Info
	var topics []string
	var err error
	return func() []string {
		var files [2]disk.Info
		for i, name := range []string{layout.MirrorFile, layout.MirrorStatusFile} {
			files[i], _ = d.Stat(filepath.Join(dir, name)) // IncompleteTopics does without a file
		}
		mu.Lock()
		defer mu.Unlock()
		if files != seen || err != nil {
			seen = files
			topics, err = readIncomplete(d, dir)
		}
		return topics
	}
}
