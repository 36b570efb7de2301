package bucket

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/s3"
)

const (
	// The pause between two looks grows from leastPause to mostPause while no state comes.
	leastPause = time.Second
	mostPause  = 10 * time.Second
	// listEvery is the time between two listings, which cost twelve times as much as a GET. Only they find a newer state if
	// the next one has expired, or another backup with lower numbers.
	listEvery = 30 * time.Second
	// mostSteps is how many states are read one by one before a listing finds the newest.
	mostSteps = 3
)

// follow shows newer states until the disk is closed.
func (d *Disk) follow() {
	changed := time.Now()
	listed := time.Now().Round(0) // by the wall clock, which goes on while a machine sleeps
	var failure error
	for !d.isReplaced.Load() {
		pause := min(max(time.Since(changed)/10, leastPause), mostPause)
		if failure != nil {
			pause = min(pause, 3*leastPause)
		}
		if timelimit.Sleep(d.ctx, pause) != nil {
			return
		}
		before := d.tree.Load()
		move := d.moveOn
		if failure != nil || time.Since(listed).Abs() >= listEvery {
			move = d.moveToNewest
			listed = time.Now().Round(0)
		}
		err := move(s3.WithoutWaiting(d.ctx))
		d.cannotLook.Store(err != nil && !errors.Is(err, format.ErrDamaged))
		d.logChange(failure, err)
		failure = err
		if d.tree.Load() != before {
			changed = time.Now()
		}
	}
}

// probe takes the place of follow for a server of an earlier state, so that its metric shows an outage.
func (d *Disk) probe() {
	for timelimit.Sleep(d.ctx, mostPause/2) == nil {
		_, err := d.store.Read(d.ctx, format.StateKey(d.State().Number), "", 0, 1)
		d.cannotLook.Store(err != nil && !errors.Is(err, objects.ErrNotFound))
	}
}

// logChange logs when following begins to fail, and when it works again.
func (d *Disk) logChange(before, now error) {
	switch {
	case d.ctx.Err() != nil:
	case before == nil && now != nil:
		d.log.Warn("can't look for new records in the bucket: trying again", slog.String("bucket", d.store.Name()), slog.Any("cause", now))
	case before != nil && now == nil:
		d.log.Info("following the bucket again", slog.String("bucket", d.store.Name()))
	}
}

// moveOn asks for the states after the current one by their keys.
func (d *Disk) moveOn(ctx context.Context) error {
	first := d.State().Number + 1
	for number := first; number < first+mostSteps; number++ {
		object, err := d.store.Read(ctx, format.StateKey(number), "", 0, objects.Whole)
		if errors.Is(err, objects.ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		state, err := d.codec.OpenState(number, object)
		if err != nil || state.Backup != d.State().Backup {
			break // only the newest state counts
		}
		d.show(state)
	}
	return d.moveToNewest(ctx)
}

// moveToNewest finds the newest state by a listing.
func (d *Disk) moveToNewest(ctx context.Context) error {
	shown := d.State()
	newest, err := history.Newest(ctx, d.store, d.codec)
	switch {
	case err != nil:
		return err
	case newest.Backup != shown.Backup:
		if !d.isReplaced.Swap(true) {
			d.log.Error("can't follow the bucket any longer", slog.String("bucket", d.store.Name()), slog.Any("cause", ErrReplaced))
		}
	case newest.Number < shown.Number:
		return fmt.Errorf("%w: its newest states were deleted, among them %s", format.ErrDamaged, format.StateKey(shown.Number))
	default:
		d.show(newest)
	}
	return nil
}

// show makes a state the current one, unless that would go back.
func (d *Disk) show(state *format.State) {
	for !state.Unfinished {
		old := d.tree.Load()
		if state.Number <= old.Number || d.tree.CompareAndSwap(old, newTree(state)) {
			return
		}
	}
}
