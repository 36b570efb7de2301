package mirror

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// finish turns the uploaded files into a state that can be opened without reading the logs.
func (u *Upload) finish() error {
	files := newUploadedDisk(u)
	_, err := files.Stat(u.target(layout.CleanShutdownFile))
	if err != nil { // the engine trusts a bucket to be consistent, so the recovery must not know that it is one
		if err := u.withStore(files, func(*logstore.Mirror) error { return nil }); err != nil {
			return err
		}
	}
	return u.withStore(bucketDisk{files}, func(store *logstore.Mirror) error {
		u.warnOfGroups(store)
		return markStopped(store)
	})
}

func (u *Upload) withStore(d disk.FS, use func(*logstore.Mirror) error) error {
	store, err := logstore.OpenMirror(u.bucket.dir, logstore.MirrorOptions{ClusterID: u.source.clusterID, Disk: d, Log: u.opts.Log})
	if err == nil {
		err = errors.Join(use(store), checkUsable(store), store.Close())
	}
	if err != nil {
		return fmt.Errorf("open the uploaded mirror: %w: klogfs check %s tells more", err, usertext.ShellPath(u.source.dir))
	}
	return nil
}

func checkUsable(store *logstore.Mirror) error {
	for name := range store.TopicIDs() {
		for _, log := range store.Logs(name) {
			if err := log.CheckUsable(); err != nil {
				return err
			}
		}
	}
	return nil
}

// markStopped corrects the status of a mirror that was killed. In a bucket, no lock tells that it doesn't run.
func markStopped(store *logstore.Mirror) error {
	file, err := store.ReadFile(layout.MirrorStatusFile)
	if err != nil {
		return layout.IgnoreMissing(err)
	}
	var s status.Status
	if json.Unmarshal(file, &s) != nil || !s.Running {
		return nil //nolint:nilerr // a damaged status is uploaded as it is, and its readers say so
	}
	s.Running = false
	return writeJSON(store, layout.MirrorStatusFile, &s)
}

// warnOfGroups logs the groups that were ahead when the mirror stopped. Their records aren't there to wait for.
func (u *Upload) warnOfGroups(store *logstore.Mirror) {
	groups, err := store.Groups().Offsets()
	if err != nil {
		u.opts.Log.Warn("can't tell whether groups are ahead of the uploaded records", slog.Any("cause", err))
	}
	ahead := map[string]bool{}
	logs := map[string][]int64{}
	for name := range store.TopicIDs() {
		for _, log := range store.Logs(name) {
			logs[name] = append(logs[name], log.EndOffset())
		}
	}
	for group, offsets := range groups {
		for tp, offset := range offsets {
			if ends := logs[tp.Topic]; int(tp.Partition) < len(ends) && offset > ends[tp.Partition] {
				ahead[group] = true
			}
		}
	}
	if len(ahead) > 0 {
		u.opts.Log.Warn("groups are ahead of the records in the directory, and stay so in the bucket until a mirror has caught up there",
			slog.String("groups", usertext.Summary(slices.Sorted(maps.Keys(ahead)))))
	}
}
