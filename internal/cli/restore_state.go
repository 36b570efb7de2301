package cli

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup"
	"klogfs/internal/backup/restore"
	"klogfs/internal/base/location"
	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/logstore/layout"
)

// chooseIntactState makes a restore that skips damage take an earlier state of a bucket, if the newest can't be opened.
func chooseIntactState(ctx context.Context, c *cli.Context, from *backupSource, opts *restore.Options) error {
	_, inAside := layout.ParseAsideName(filepath.Base(from.dirs[0]))
	from.options.Needs = func(dir format.Dir) bool {
		tp, err := layout.ParseTopicPartition(dir.Name)
		isRead := err == nil && !inAside && (opts.Topics.Has(tp.Topic) || backup.DescribesOthers(tp.Topic))
		return isRead || dir.Name == filepath.Base(from.dirs[0])
	}
	if !opts.SkipDamage || c.IsSet("as-of") || !location.IsBucket(from.dirs[0]) {
		return nil
	}
	state, reason, err := bucket.FindEarlier(ctx, from.dirs[0], from.options)
	if state != nil {
		from.options.State = state
		opts.EarlierState = state.Time.UTC()
		printLine(progressLineOf(c), "damage: %s: taking that state, without any later records", reason)
	}
	return err
}

// checkNewestState looks for signs that the open bucket once had later states. That is damage if its versions prove it.
func checkNewestState(ctx context.Context, c *cli.Context, from *backupSource, opts *restore.Options) error {
	if !from.IsBucket() || c.IsSet("as-of") {
		return nil
	}
	d := from.Bucket().State().(*bucket.Disk)
	err := d.CheckNotDeleted(ctx)
	if err == nil {
		return from.warnOfNewerObjects(ctx, c)
	}
	if !opts.SkipDamage || !errors.Is(err, format.ErrDamaged) {
		return err
	}
	opts.EarlierState = d.State().Time.UTC()
	printLine(progressLineOf(c), "damage: %v; taking the last state before them", err)
	return nil
}
