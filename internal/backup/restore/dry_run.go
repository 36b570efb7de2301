package restore

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"

	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

// dryRunSteps returns the steps of Run that write nothing.
func (r *restore) dryRunSteps() []func(context.Context) error {
	plan := r.planNew
	if r.Existing {
		plan = r.planExisting
	}
	return []func(context.Context) error{
		plan, r.cut, r.measure, r.checkWritable, r.verify, r.previewTorn, r.findAtUntil, r.checkDiskSchemas,
		r.previewLogs, r.checkTorn, r.readGroups,
	}
}

// previewLogs fills the report and warns as copyLogs does.
func (r *restore) previewLogs(ctx context.Context) error {
	return r.reportLogs(ctx, func(ctx context.Context, p *part) (err error) {
		p.written, err = p.log.Preview(ctx, r.decided)
		return err
	})
}

// checkWritable returns the error that a restore would get for the first directory that it creates in or above a target.
func (r *restore) checkWritable(context.Context) error {
	for _, t := range r.targets {
		first := t.staging()
		for !exists(filepath.Dir(first)) {
			first = filepath.Dir(first)
		}
		err := unix.Access(filepath.Dir(first), unix.W_OK|unix.X_OK)
		if err != nil {
			return &fs.PathError{Op: "mkdir", Path: first, Err: err}
		}
	}
	return nil
}

// checkIdle returns an error if a restore into a broker's directory wouldn't begin. It takes no lock, which would write there.
func (t *target) checkIdle() error {
	locked, err := disk.OS{}.Locked(filepath.Join(t.Dir, logdir.LockFile))
	switch {
	case err != nil:
		return err
	case locked:
		return fmt.Errorf("%s: %w: stop the broker first", t.Dir, disk.ErrLocked)
	case exists(t.staging()):
		return fmt.Errorf("an earlier restore into %s was killed: run that command again, without --dry-run", t.Dir)
	}
	return nil
}
