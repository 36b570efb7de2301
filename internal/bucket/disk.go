package bucket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"klogfs/internal/base/location"
	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/s3"
	"klogfs/logstore/disk"
)

// Disk is a disk.FS with the files of a backup below s3:/BUCKET/PREFIX. It passes local names on to disk.OS.
//
// A disk that follows the backup behaves like a directory that a mirror is writing: each call sees one state, and never an
// older one than the calls before it, also on other files.
type Disk struct {
	store  objects.Store
	codec  format.Codec
	opts   Options
	log    *slog.Logger
	blocks *blocks.Reader
	shards *shardCache
	// root is the path of the backup, and dir the one that was opened.
	root, dir string
	ctx       context.Context
	cancel    context.CancelFunc
	tree      atomic.Pointer[tree]
	// expired is the highest number of a state that is known to be gone.
	expired atomic.Int64
	// missing has the errors about objects that were gone before their state, and unopened the results of explainLayer, by text.
	missing, unopened sync.Map

	follows   bool
	following sync.WaitGroup
	// cannotLook is set while the requests of follow or probe fail.
	cannotLook atomic.Bool
	// isReplaced is set when the prefix has another backup. Its inode numbers and offsets mean something else.
	isReplaced atomic.Bool
}

var _ disk.FS = (*Disk)(nil)

// Dir returns the path of the log directory.
func (d *Disk) Dir() string { return d.dir }

// State returns the state that the disk shows. The caller must not change it.
func (d *Disk) State() *format.State { return d.tree.Load().State }

// Verify looks for missing and replaced objects, and for harmful lifecycle rules. It reads no records.
func (d *Disk) Verify(ctx context.Context) ([]history.Problem, error) {
	problems, err := history.Verify(ctx, d.store, d.blocks, d.State())
	if client, ok := d.store.(*s3.Client); ok && err == nil {
		for _, rule := range client.HarmfulRules(ctx) {
			problems = append(problems, history.Problem{Text: fmt.Sprintf("%s (its ID is %q)", s3.HarmfulRule, rule), Threat: true})
		}
	}
	return problems, err
}

// NewerObjects is history.NewerObjects for the state that the disk shows.
func (d *Disk) NewerObjects(ctx context.Context) (warning string, _ error) {
	return history.NewerObjects(ctx, d.store, d.State())
}

// CheckNotDeleted is history.CheckNotDeleted for the state that the disk shows.
func (d *Disk) CheckNotDeleted(ctx context.Context) error {
	return history.CheckNotDeleted(ctx, d.store, d.State())
}

// Close ends all requests. Reads that wait for one fail.
func (d *Disk) Close() error {
	d.cancel()
	err := d.blocks.Close()
	d.following.Wait()
	return err
}

// IsBusy reports whether a request to the service is under way.
func (d *Disk) IsBusy() bool {
	client, ok := d.store.(*s3.Client)
	return ok && client.IsBusy()
}

// InBucket reports whether a name is in a bucket. Reading there is costly, and each state is consistent.
func (d *Disk) InBucket(name string) bool { return location.IsBucket(name) }

// SkipsDamage tells the engine whether to read on after a missing or changed object.
func (d *Disk) SkipsDamage() bool { return d.opts.SkipDamage }

// relative returns the path of a name from the root, which is "" itself.
func (d *Disk) relative(name string) (string, error) {
	name, err := location.Abs(name)
	if err != nil || name == d.root {
		return "", err
	}
	path, isWithin := strings.CutPrefix(name, d.root+"/")
	if !isWithin {
		return "", syscall.ENOENT
	}
	return path, nil
}

// look calls a function with the path of a name in the current state.
func (d *Disk) look(operation, name string, f func(t *tree, path string) error) error {
	path, err := d.relative(name)
	if err == nil {
		err = d.inCurrentState(func(t *tree) (int64, error) { return t.Number, f(t, path) })
	}
	return pathError(operation, name, err)
}

func pathError(operation, name string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, objects.ErrUnavailable) {
		err = outageError{err}
	}
	return &fs.PathError{Op: operation, Path: location.Show(name), Err: err}
}

// Open implements disk.FS.
func (d *Disk) Open(name string) (opened disk.File, _ error) {
	if !d.InBucket(name) {
		return disk.OS{}.Open(name)
	}
	err := d.look("open", name, func(t *tree, path string) error {
		f, err := d.find(t, path)
		switch {
		case err != nil:
			return err
		case f.Dir:
			return syscall.EISDIR
		}
		opened = newFile(d, name, t, path, f)
		return nil
	})
	return opened, err
}

// Stat implements disk.FS.
func (d *Disk) Stat(name string) (info disk.Info, _ error) {
	if !d.InBucket(name) {
		return disk.OS{}.Stat(name)
	}
	err := d.look("stat", name, func(t *tree, path string) error {
		f, err := d.find(t, path)
		if err == nil {
			info = t.describe(path, f)
			info.Name = filepath.Base(name)
		}
		return err
	})
	return info, err
}

// List implements disk.FS.
func (d *Disk) List(name string) ([]disk.Info, error) {
	if !d.InBucket(name) {
		return disk.OS{}.List(name)
	}
	return d.listRemote(name)
}

func (d *Disk) listRemote(name string) (infos []disk.Info, _ error) {
	err := d.look("list", name, func(t *tree, path string) (err error) {
		infos, err = d.list(t, path)
		return err
	})
	return infos, err
}

// ListDirs implements disk.FS.
func (d *Disk) ListDirs(name string) ([]disk.Info, error) {
	if !d.InBucket(name) {
		return disk.OS{}.ListDirs(name)
	}
	infos, err := d.listRemote(name)
	dirs := infos[:0]
	for _, info := range infos {
		if info.Kind == disk.KindDir {
			dirs = append(dirs, disk.Info{Name: info.Name, Kind: info.Kind, Inode: info.Inode})
		}
	}
	return dirs, err
}

// Locked returns errors.ErrUnsupported for a name in the bucket. Only the age of its status tells whether a mirror runs.
// But nobody writes to a past state or a copy, even if its status says so.
func (d *Disk) Locked(name string) (bool, error) {
	if !d.InBucket(name) {
		return disk.OS{}.Locked(name)
	}
	if _, isCopy := location.OnMachine(d.dir); isCopy || !d.opts.AsOf.IsZero() || d.opts.State != nil {
		return false, nil
	}
	return false, pathError("test the lock of", name, errors.ErrUnsupported)
}

// Free implements disk.FS.
func (d *Disk) Free(name string) int64 {
	if !d.InBucket(name) {
		return disk.OS{}.Free(name)
	}
	return math.MaxInt64
}
