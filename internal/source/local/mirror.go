package local

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// mirrorStatus returns a function that reads the status of a mirror, and believes no more of it than the logs have.
func mirrorStatus(store *logstore.Store, d disk.FS) func() *status.Status {
	dir := store.LogDirs()[0]
	r := &status.Reader{Disk: d, Dir: dir}
	r.Logs = func() status.FindLog {
		logs := map[string]*logstore.Partition{}
		for _, p := range store.Partitions() {
			logs[p.TopicPartition().String()] = p
		}
		return func(name string, end int64) (status.Log, bool) {
			if p := logs[name]; p != nil {
				return currentLog(p, end)
			}
			_, err := d.Stat(filepath.Join(dir, name)) // the store may show only some topics
			return nil, layout.IsGone(err)
		}
	}
	return r.Read
}

// currentLog is status.FindLog for a partition of the store.
func currentLog(p *logstore.Partition, end int64) (status.Log, bool) {
	log := p.Log
	if !log.IsReady() {
		return nil, false
	}
	if log.EndOffset() < end {
		_ = log.Poll() // a run may have ended since the last look; Offline has the error
	}
	return log, !errors.Is(log.Offline(), layout.ErrUnavailable) // an outage says nothing about the log
}

// refusedTopics returns source.Abilities.Incomplete.
func refusedTopics(store *logstore.Store, d disk.FS) func() []string {
	incomplete := status.WatchIncomplete(d, store.LogDirs()[0])
	return func() []string {
		if len(incomplete()) == 0 || !store.RefusesIncomplete() {
			return nil
		}
		return incomplete() // the mirror may have finished just before it stopped
	}
}

// incompleteTopics returns the watched topics that must not be read now.
func (w *watcher) incompleteTopics() []string {
	if w.store.Can.Incomplete == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(w.store.Can.Incomplete()), func(name string) bool { return !w.topics.Has(name) })
}

// addIncomplete gives an error to the sorted logs of some topics. A topic whose copy hasn't begun gets a partition for the error.
func addIncomplete(logs []source.State, topics []string) []source.State {
	for _, topic := range topics {
		first := naming.TopicPartition{Topic: topic}
		i, _ := slices.BinarySearchFunc(logs, first, comparePartition)
		if i == len(logs) || logs[i].Topic != topic {
			logs = slices.Insert(logs, i, source.State{TopicPartition: first})
		}
		err := status.IncompleteError(topic)
		for ; i < len(logs) && logs[i].Topic == topic; i++ {
			logs[i].Err = cmp.Or(logs[i].Err, err)
		}
	}
	return logs
}
