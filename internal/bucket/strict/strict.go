// Package strict is the disk for commands that vouch for a whole backup in a bucket: check and restore.
//
// Code that reads a log directory forgives much. It takes an unreadable file for a missing one, and rebuilds what it can.
// So a Disk remembers each read that has failed, and its user asks for them before it reports any result:
//
//   - After an outage, a denied request or an expired state, nothing is known. All further reads fail at once.
//   - A changed or missing object is damage. The engine finds the damaged batches, and can go on after them.
package strict

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"

	"klogfs/internal/base/location"
	"klogfs/internal/bucket/format"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// State is a backup at one moment.
type State interface {
	disk.FS
	io.Closer
	State() *format.State
}

// Disk is a disk.FS that only reads. It is safe for concurrent use.
type Disk struct {
	readOnly
	open func(context.Context) (State, error)

	mu      sync.Mutex
	state   State
	failure error
	// damage has the first damaged place of each file, by its path.
	damage map[string]place
}

type place struct {
	position int64
	cause    error
}

// Open calls open for the first state, and keeps it for Renew.
func Open(ctx context.Context, open func(context.Context) (State, error)) (*Disk, error) {
	state, err := open(ctx)
	if err != nil {
		return nil, err
	}
	return &Disk{open: open, state: state, damage: map[string]place{}}, nil
}

// Renew goes on to the newest state. No file may be open.
func (d *Disk) Renew(ctx context.Context) error {
	state, err := d.open(ctx)
	if err != nil {
		return err
	}
	d.mu.Lock()
	old := d.state
	d.state = state
	d.mu.Unlock()
	return old.Close()
}

// State returns the current state.
func (d *Disk) State() State {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state
}

// Close closes the current state.
func (d *Disk) Close() error { return d.State().Close() }

// Err returns the first failure that was no damage, or nil.
func (d *Disk) Err() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failure
}

// TakeDamage returns the files in a log directory that were found damaged since the last call, sorted by their paths.
func (d *Disk) TakeDamage(logDir string) (findings []check.Finding) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, path := range slices.Sorted(maps.Keys(d.damage)) {
		if disk.Within(path, logDir) {
			findings = append(findings, d.damage[path].finding(logDir, path))
			delete(d.damage, path)
		}
	}
	return findings
}

// NoRepair is the Recovery of a finding about an object.
const NoRepair = "no repair: put the object back from a copy, or try an earlier state with --as-of"

func (p place) finding(logDir, path string) check.Finding {
	f := check.Finding{LogDir: logDir, Segment: -1, Position: p.position, Problem: p.cause.Error(), Recovery: NoRepair, Damage: true}
	f.File = strings.TrimPrefix(strings.TrimPrefix(path, logDir), "/")
	dir, name, _ := strings.Cut(f.File, "/")
	if _, err := layout.ParseTopicPartition(dir); err == nil {
		f.TopicPartition = dir
		f.File = name
	}
	if base, _, ok := layout.ParseSegmentFile(f.File); ok {
		f.Segment = base
	}
	return f
}

// note remembers an error, unless it is a true answer about the file. position is −1 for the whole file.
func (d *Disk) note(name string, position int64, err error) {
	isAnswer := errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.EISDIR)
	if err == nil || isAnswer || !location.IsBucket(name) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !errors.Is(err, format.ErrDamaged) {
		d.failure = cmp.Or(d.failure, err)
		return
	}
	if within := (*fs.PathError)(nil); errors.As(err, &within) {
		err = within.Err // the finding has the path
	}
	path, _ := location.Abs(name) // it never fails in a bucket
	if first, known := d.damage[path]; !known || position < first.position {
		d.damage[path] = place{position, err}
	}
}

// ask calls a method of the current state.
func ask[T any](d *Disk, name string, method func(State, string) (T, error)) (result T, _ error) {
	if err := d.Err(); err != nil {
		return result, err
	}
	result, err := method(d.State(), name)
	d.note(name, -1, err)
	return result, err
}

// InBucket reports whether a name is in the bucket.
func (d *Disk) InBucket(name string) bool { return location.IsBucket(name) }

// SkipsDamage tells the engine to read on after a missing or changed object.
func (d *Disk) SkipsDamage() bool { return true }

// List implements disk.FS.
func (d *Disk) List(name string) ([]disk.Info, error) { return ask(d, name, State.List) }

// ListDirs implements disk.FS.
func (d *Disk) ListDirs(name string) ([]disk.Info, error) { return ask(d, name, State.ListDirs) }

// Stat implements disk.FS.
func (d *Disk) Stat(name string) (disk.Info, error) { return ask(d, name, State.Stat) }

// Locked implements disk.FS.
func (d *Disk) Locked(name string) (bool, error) { return d.State().Locked(name) }

// Open implements disk.FS.
func (d *Disk) Open(name string) (disk.File, error) {
	f, err := ask(d, name, State.Open)
	if err != nil {
		return nil, err
	}
	return &file{File: f, disk: d, name: name}, nil
}
