package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"

	"klogfs/internal/base/system"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// Lock locks one of our own directories and reads its ID. If the directory is missing, Lock creates
// it. Outside Linux, it changes nothing and returns an error that matches errors.ErrUnsupported.
func (d *Dir) Lock() error {
	if err := d.checkSystem(); err != nil {
		return err
	}
	if err := d.create(); err != nil {
		return fmt.Errorf("create log directory: %w", err)
	}
	var err error
	if d.lock, err = d.disk.Lock(filepath.Join(d.Path, LockFile)); err != nil {
		return err
	}
	if err := d.CheckInodes(); err != nil {
		return err
	}
	return d.ReadID()
}

// checkSystem returns an error if this system may not write the directory. Every writer takes the lock first.
func (d *Dir) checkSystem() error {
	err := system.CheckStore(d.disk)
	if err != nil && d.Mirror {
		return system.CheckMirror()
	}
	return err
}

// ReadID reads the ID of the directory.
func (d *Dir) ReadID() error {
	properties, err := layout.ReadFile(d.disk, filepath.Join(d.Path, layout.MetaPropertiesFile))
	d.ID = layout.Property(properties, "directory.id=")
	return layout.IgnoreMissing(err)
}

// create creates a missing directory. Only its owner can read a new one.
func (d *Dir) create() error {
	if err := mkdirAll(d.disk, d.Path); err != nil || !d.New {
		return err
	}
	err := d.disk.Restrict(d.Path)
	if errors.Is(err, fs.ErrPermission) {
		d.log.Warn("can't change the permissions of the log directory, because another user owns it", slog.String("log-dir", d.Path))
		return nil
	}
	return err
}

// mkdirAll creates a directory and its missing parents. It syncs each of them before it creates the
// next one.
func mkdirAll(d disk.FS, path string) error {
	parent := filepath.Dir(path)
	if _, err := d.Stat(path); err == nil || parent == path {
		return nil
	}
	if err := mkdirAll(d, parent); err != nil {
		return err
	}
	if err := d.Mkdir(path); err != nil {
		return err
	}
	return d.SyncDir(parent)
}

// Unlock releases the lock if the directory is locked.
func (d *Dir) Unlock() error {
	d.reserve.mu.Lock() // Full writes only while the directory is locked
	defer d.reserve.mu.Unlock()
	if d.lock == nil {
		return nil
	}
	d.releaseIdentity()
	defer func() { d.lock = nil }()
	return d.lock.Close()
}

// ReadTopics returns the topics in the marker file. A broker's directory has no such file and no
// topics.
func (d *Dir) ReadTopics() (map[string]layout.Topic, error) {
	marker, err := d.ReadMarker()
	return marker.Topics, err
}

// ReadMarker is like ReadTopics, but returns all that the marker file has.
func (d *Dir) ReadMarker() (layout.StoreMetadata, error) {
	file, err := layout.ReadFile(d.disk, filepath.Join(d.Path, layout.MarkerFile))
	if err != nil {
		return layout.StoreMetadata{}, layout.IgnoreMissing(err)
	}
	m, err := layout.ParseStoreMetadata(file)
	if err != nil {
		return layout.StoreMetadata{}, err
	}
	d.marked.Store(true)
	d.reserve.markerBytes.Store(int64(len(file)))
	return *m, nil
}

// WriteMarker replaces the marker file.
func (d *Dir) WriteMarker(content []byte) error {
	d.OutdateMarker()
	if err := d.replaceFile(layout.MarkerFile, content, 0); err != nil {
		return fmt.Errorf("write %s of %s: %w", layout.MarkerFile, d.Path, err)
	}
	d.marker = markerFile{int64(len(content)), int64(len(content))}
	d.reserve.markerBytes.Store(d.marker.size)
	d.marked.Store(true)
	return nil
}

// markerFile is what is known of the marker file: its size, and its size without the changes that were
// appended. Both are 0 if the file must be replaced before anything can be appended.
type markerFile struct{ size, baseSize int64 }

// OutdateMarker makes the next change of topics replace the marker file.
func (d *Dir) OutdateMarker() { d.marker = markerFile{} }

// CanAppendMarker reports whether AppendMarker can be called. If not, the marker file must be replaced,
// because an earlier write has failed, or because the appended changes are longer than the topics.
func (d *Dir) CanAppendMarker() bool {
	const least = 64 << 10
	return d.marker.size > 0 && d.marker.size-d.marker.baseSize <= max(d.marker.baseSize, least)
}

// AppendMarker appends a change to the marker file. After an error, the change may be in the file, until
// the file is replaced.
func (d *Dir) AppendMarker(change []byte) error {
	marker := d.marker
	d.OutdateMarker()
	if err := layout.WriteSynced(d.disk, filepath.Join(d.Path, layout.MarkerFile), change, marker.size); err != nil {
		return fmt.Errorf("write %s of %s: %w", layout.MarkerFile, d.Path, err)
	}
	marker.size += int64(len(change))
	d.marker = marker
	d.reserve.markerBytes.Store(marker.size)
	return nil
}

// Marked reports whether the directory has a marker file, which contains the topics'
// configurations.
func (d *Dir) Marked() bool { return d.marked.Load() }

// Claim makes a locked directory our own if it isn't yet. From then on, the shutdown doesn't count
// as clean until WriteCleanShutdown is called. marker is the content of a new marker file.
func (d *Dir) Claim(marker []byte) error {
	d.wantReserve()
	hasID := d.ID != ""
	if !hasID {
		d.ID = layout.NewUUID()
	}
	// The marker file comes first: a directory that has only meta.properties belongs to a broker.
	if !hasID || !d.Marked() {
		// An earlier start may have created the directory, but failed before it was synced.
		if err := d.disk.SyncDir(filepath.Dir(d.Path)); err != nil {
			return err
		}
		if err := d.WriteMarker(marker); err != nil {
			return err
		}
	}
	if !hasID {
		if err := layout.WriteMetaProperties(d.disk, d.Path, d.ID); err != nil {
			return err
		}
	}
	if err := d.holdIdentity(); err != nil {
		return err
	}
	if d.Clean.Load() {
		if err := d.disk.Remove(filepath.Join(d.Path, layout.CleanShutdownFile)); err != nil {
			return err
		}
	}
	// A process that was killed may have renamed or removed partitions without syncing the
	// directory. They must not come back next to new ones.
	return d.disk.SyncDir(d.Path)
}

// WriteCleanShutdown creates the file that tells brokers and klogfs that the logs need no recovery
// (CleanShutdownFileHandler).
func (d *Dir) WriteCleanShutdown() error {
	return d.replaceFile(layout.CleanShutdownFile, []byte(layout.CleanShutdown), keptForDeletion)
}
