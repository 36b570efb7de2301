package aside

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"klogfs/logstore/layout"
)

// refuses reports whether a deletion needs a new directory.
func (d *directory) refuses(del Deletion) bool {
	number := int(del.Log.TopicPartition().Partition)
	if number >= len(d.Partitions) {
		return false
	}
	s := &d.Partitions[number]
	if del.From < s.to() && checksumAt(del.Log, s.to()-1) != s.Sum {
		return true // other records have these offsets, as after an unclean election
	}
	return del.To > s.to() && (s.Closed || !d.logOf(number, *s).isIntact() && !d.unsure)
}

// add is like Keeper.Add.
func (d *directory) add(t Topic, deletions []Deletion) error {
	byNumber := map[int]Deletion{}
	for _, del := range deletions {
		byNumber[int(del.Log.TopicPartition().Partition)] = del
	}
	changed := slices.Sorted(maps.Keys(byNumber))
	now := time.Now().UTC().Truncate(time.Millisecond)
	return d.change(func(next *manifest) ([]int, error) {
		next.Compacted = next.Compacted || t.Compacted
		if err := d.prepare(next, t, max(len(d.store.Logs(t.Name)), changed[len(changed)-1]+1)); err != nil {
			return nil, err
		}
		return changed, d.eachLog(next, changed, func(number int, l *logCopy) error { return l.add(byNumber[number], now) })
	})
}

// prepare makes the directory a mirror of a topic with a number of partitions.
func (d *directory) prepare(next *manifest, t Topic, partitions int) error {
	d.gate.Lock()
	defer d.gate.Unlock()
	if err := d.addPartitions(next, partitions); err != nil {
		return err
	}
	return d.describe(t)
}

// addPartitions adds empty logs, so that a manifest has at least a number of them.
func (d *directory) addPartitions(next *manifest, count int) error {
	added := numbersBetween(len(next.Partitions), count)
	next.Partitions = append(next.Partitions, make([]logState, len(added))...)
	return d.eachLog(next, added, func(_ int, l *logCopy) error { return l.create() })
}

// describe writes the files that make the directory a mirror of a topic.
func (d *directory) describe(t Topic) error {
	for _, name := range slices.Sorted(maps.Keys(t.Files)) {
		if err := d.replaceFile(name, t.Files[name]); err != nil {
			return err
		}
	}
	if _, err := d.store.Disk().Stat(filepath.Join(d.path, layout.MetaPropertiesFile)); err == nil {
		return nil
	}
	return layout.WriteMetaProperties(d.store.Disk(), d.path, layout.NewUUID())
}

// addMarkers is like Keeper.AddMarkers.
func (d *directory) addMarkers() error {
	if err := d.repair(); err != nil {
		return err
	}
	logs := d.store.Logs(d.Topic)
	found := map[int]search{}
	for number := range min(len(logs), len(d.Partitions)) {
		s := &d.Partitions[number]
		if len(s.Waiting) == 0 {
			continue
		}
		result, err := findMarkers(d.store, logs[number], s.Waiting, max(s.Searched, s.to()))
		if err != nil {
			return err
		}
		if len(result.markers) == 0 && !result.missed {
			s.Searched = result.end // not worth a write
			continue
		}
		found[number] = result
	}
	if len(found) == 0 {
		return nil
	}
	changed := slices.Sorted(maps.Keys(found))
	return d.change(func(next *manifest) ([]int, error) {
		return changed, d.eachLog(next, changed, func(number int, l *logCopy) error { return l.addMarkers(found[number]) })
	})
}

// expire deletes the spans that are old enough, or the whole directory. gone is set if that no longer exists.
func (d *directory) expire(log *slog.Logger) (gone bool, err error) {
	now := time.Now()
	if !d.unsure && now.Before(d.due) {
		return false, nil
	}
	if !d.exists() {
		return true, nil
	}
	keeps := d.store.Choices().KeepsEarly()
	expired := func(s Span) bool { return keeps == 0 || !now.Before(s.Last.Add(keeps)) }
	stays := func(s logState) bool { return len(s.Spans) > 0 && !expired(s.Spans[len(s.Spans)-1]) }
	if d.unsure {
		_ = d.read() // it may have more than is known; repair returns the error
	}
	if !slices.ContainsFunc(d.Partitions, stays) {
		if d.entry().Offsets > 0 {
			log.Info("deleting records that were set aside", slog.String("directory", filepath.Base(d.path)))
		}
		return d.remove()
	}
	if err := d.repair(); err != nil || now.Before(d.due) {
		return false, err
	}
	return false, d.change(func(next *manifest) ([]int, error) { return next.dropSpans(expired), nil })
}

// dropSpans removes the expired spans at the start of each log, and returns the numbers of the logs that it has changed.
func (m *manifest) dropSpans(expired func(Span) bool) (changed []int) {
	for number := range m.Partitions {
		s := &m.Partitions[number]
		if len(s.Spans) == 0 || !expired(s.Spans[0]) {
			continue
		}
		changed = append(changed, number)
		for len(s.Spans) > 0 && expired(s.Spans[0]) {
			s.Spans = s.Spans[1:]
		}
		if len(s.Spans) == 0 {
			*s = logState{}
		}
	}
	return changed
}

// remove renames the directory first, so that a crash leaves nothing that looks like a backup. The next start of the mirror
// then deletes the rest.
func (d *directory) remove() (gone bool, err error) {
	d.gate.Lock()
	defer d.gate.Unlock()
	disk := d.store.Disk()
	renamed := filepath.Join(d.store.Dir(), layout.DeletedName(filepath.Base(d.path)))
	if err := disk.Rename(d.path, renamed); err != nil {
		return false, fmt.Errorf("delete records that were set aside: %w", err)
	}
	return true, errors.Join(disk.SyncDir(d.store.Dir()), layout.RemoveAll(disk, renamed))
}
