package bucket

import (
	"errors"
	"syscall"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/logstore/layout"
)

// ErrUnfinished is returned by Open while a directory is being uploaded.
var ErrUnfinished = errors.New("is no backup yet, because the upload of a directory hasn't finished")

// Errors of reads. Both match ESTALE.
var (
	// ErrExpired is returned when an object is gone because the state that needs it is older than the history.
	ErrExpired error = staleError("this state of the backup has expired, and its objects are deleted: run the command again for a newer one")
	// ErrReplaced is returned by a disk that follows a backup, once its prefix has another one.
	ErrReplaced error = staleError("the backup was deleted, and another one has its address: run the command again to read that")
)

type staleError string

func (e staleError) Error() string { return string(e) }

func (staleError) Unwrap() error { return syscall.ESTALE }

// outageError also matches layout.ErrUnavailable. So a search ends, or waits, instead of trying each partition.
type outageError struct{ error }

func (e outageError) Unwrap() []error { return []error{e.error, layout.ErrUnavailable} }

// inCurrentState calls a function that reads from a tree, and returns the number of the state whose objects it has needed.
// If one is missing, a follower tries a newer state, in which the pieces may have moved.
func (d *Disk) inCurrentState(read func(*tree) (state int64, _ error)) error {
	for {
		if d.isReplaced.Load() {
			return ErrReplaced
		}
		t := d.tree.Load()
		state, err := read(t)
		if !errors.Is(err, blocks.ErrMissing) {
			return err
		}
		if _, isKnown := d.missing.Load(err.Error()); isKnown {
			return err
		}
		expired, listErr := d.hasExpired(state)
		switch {
		case listErr != nil:
			return blocks.Opaque(listErr)
		case !expired:
			d.missing.Store(err.Error(), true)
			return err
		case !d.follows || state < t.Number: // or the file was removed
			return ErrExpired
		}
		if err := d.moveToNewest(d.ctx); err != nil {
			return blocks.Opaque(err)
		}
		if d.tree.Load() == t && !d.isReplaced.Load() {
			return ErrExpired
		}
	}
}

// hasExpired reports whether a state is gone while a later one exists. A writer deletes states before their objects.
func (d *Disk) hasExpired(state int64) (bool, error) {
	if state <= d.expired.Load() {
		return true, nil
	}
	for _, err := range d.store.List(d.ctx, format.StateKey(state), 1) {
		return false, err
	}
	newest, err := history.NewestNumber(d.ctx, d.store)
	if err != nil || newest <= state {
		return false, err
	}
	d.expired.Store(state)
	return true, nil
}
