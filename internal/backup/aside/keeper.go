package aside

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/location"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Keeper writes the directories of a mirror that have records which the cluster has deleted early. Add may be called
// for several topics at once. Nothing else may run at the same time as a call, nor may a log be truncated.
type Keeper struct {
	gate  sync.Locker
	store *logstore.Mirror
	log   *slog.Logger

	mu sync.Mutex
	// dirs has the directories by the ID of their topic, the oldest first.
	dirs map[string][]*directory
}

// Topic is a topic of the mirror.
type Topic struct {
	Name, ID string
	// Compacted is as in Entry.
	Compacted bool
	// Files has the content of the files that describe the topic in a mirror, by their names.
	Files map[string][]byte
}

// Deletion is offsets that are about to be deleted from a log of the mirror.
type Deletion struct {
	Log *partition.Log
	layout.OffsetRange
}

// Open finds the directories of a mirror. It leaves those alone that it can't read, unless the mirror keeps nothing.
// Each change of the files that readers use is between Lock and Unlock of gate. Drafts, which can take long, aren't.
func Open(store *logstore.Mirror, gate sync.Locker, log *slog.Logger) (*Keeper, error) {
	k := &Keeper{store: store, gate: gate, log: log, dirs: map[string][]*directory{}}
	entries, err := store.Disk().ListDirs(store.Dir())
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if _, ok := layout.ParseAsideName(e.Name); !ok {
			continue
		}
		d := &directory{store: store, gate: gate, path: filepath.Join(store.Dir(), e.Name), unsure: true}
		switch err := d.read(); {
		case err == nil:
			k.dirs[d.TopicID] = append(k.dirs[d.TopicID], d)
		case errors.Is(err, fs.ErrNotExist):
			d.undoCreate()
		case store.Choices().KeepsEarly() == 0:
			if _, err := d.remove(); err != nil {
				return nil, err
			}
		default:
			advice := "remove the directory when you no longer need it"
			if location.IsBucket(store.Dir()) {
				advice = "a run with --set-aside 0 deletes them, and all else that was set aside"
			}
			log.Warn("can't read which records were set aside, so they never expire: "+advice, slog.Any("cause", err))
		}
	}
	return k, nil
}

// Add durably sets records aside. It returns their directory, and the number of offsets that it didn't have yet. After an
// error or a crash, it may have all of them or none.
func (k *Keeper) Add(t Topic, deletions []Deletion) (_ Entry, added int64, err error) {
	d, err := k.directoryFor(t, deletions)
	if err != nil {
		return Entry{}, 0, err
	}
	before := d.entry().Offsets
	err = d.add(t, deletions)
	e := d.entry()
	return e, e.Offsets - before, err
}

// directoryFor returns the newest directory of a topic if the deletions continue it, or else a new one.
func (k *Keeper) directoryFor(t Topic, deletions []Deletion) (*directory, error) {
	k.mu.Lock()
	dirs := k.dirs[t.ID]
	k.mu.Unlock()
	if len(dirs) > 0 {
		last := dirs[len(dirs)-1]
		if last.exists() && !slices.ContainsFunc(deletions, last.refuses) {
			return last, nil
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	d := &directory{store: k.store, gate: k.gate, path: k.unusedPath(t.Name)}
	d.manifest = manifest{Version: Version, Topic: t.Name, TopicID: t.ID}
	if err := d.create(); err != nil {
		return nil, err
	}
	k.dirs[t.ID] = append(k.dirs[t.ID], d)
	return d, nil
}

func (k *Keeper) unusedPath(topic string) string {
	for at := time.Now(); ; at = at.Add(time.Second) {
		path := filepath.Join(k.store.Dir(), layout.AsideName(naming.TopicPartition{Topic: topic}, at))
		if _, err := k.store.Disk().Stat(path); err != nil {
			return path
		}
	}
}

// Expire deletes the records that were set aside long enough ago. It also ends what a crash has left unfinished.
func (k *Keeper) Expire() error {
	var errs []error
	for id, dirs := range k.dirs {
		dirs = slices.DeleteFunc(dirs, func(d *directory) bool {
			gone, err := d.expire(k.log)
			errs = append(errs, err)
			return gone
		})
		k.dirs[id] = dirs
		if len(dirs) == 0 {
			delete(k.dirs, id)
		}
	}
	return errors.Join(errs...)
}

// AddMarkers adds the markers that the mirror has copied since their transactions' records were set aside. It returns the
// errors by topic. The mirror must delete nothing of those topics.
func (k *Keeper) AddMarkers() map[string]error {
	failed := map[string]error{}
	ids := sync.OnceValue(k.store.TopicIDs)
	for id, dirs := range k.dirs {
		for _, d := range dirs {
			if !d.waits || ids()[d.Topic] != id || !d.exists() {
				continue
			}
			if err := d.addMarkers(); err != nil {
				failed[d.Topic] = err
			}
		}
	}
	return failed
}
