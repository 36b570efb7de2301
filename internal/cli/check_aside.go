package cli

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/aside"
	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/check"
)

// asideCheck checks the deleted topics and records that a mirror keeps.
type asideCheck struct {
	c       *cli.Context
	from    *backupSource
	printer *findingPrinter
	// checked counts directories.
	checked int
}

func checkSetAside(ctx context.Context, c *cli.Context, from *backupSource, printer *findingPrinter) error {
	a := &asideCheck{c: c, from: from, printer: printer}
	for _, root := range from.dirs {
		if err := a.checkMirror(ctx, root); err != nil {
			return err
		}
	}
	if a.checked > 0 && !c.Bool("quiet") {
		note(c, "checked %s with deleted topics or records", usertext.Count(a.checked, "directory", "directories"))
	}
	return nil
}

func (a *asideCheck) checkMirror(ctx context.Context, root string) error {
	root, err := location.Abs(root)
	if err != nil {
		return err
	}
	entries, err := aside.List(a.from.Disk(), root)
	a.reportUnread(root, err)
	if len(entries) == 0 {
		return nil
	}
	unfinished, err := a.from.UnfinishedSetAside(root)
	a.reportUnread(root, err)
	for _, e := range entries {
		switch {
		case !a.printer.topics.has(e.Topic):
		case slices.Contains(unfinished, e.Dir):
			warn(a.c, "can't check %s until the mirror has finished setting it aside", usertext.ShellPath(location.Show(e.Dir)))
		default:
			if err := a.checkEntry(ctx, root, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkEntry returns an error only if the check can't go on.
func (a *asideCheck) checkEntry(ctx context.Context, root string, e aside.Entry) error {
	progress, done := progressLineOf(a.c).showStep("check what was set aside")
	opts := check.Options{Disk: a.from.Disk(), Quick: a.c.Bool("quick"), Progress: progress, Found: a.report}
	summary, err := a.from.CheckSetAside(ctx, root, e, opts)
	done()
	if err := cmp.Or(ctx.Err(), a.from.Failure()); err != nil {
		return err
	}
	a.reportUnread(e.Dir, err)
	if summary.Partitions > 0 {
		a.checked++
	}
	return nil
}

// report leaves out harmless notes, because nothing starts on these directories.
func (a *asideCheck) report(f check.Finding) {
	if a.from.Failure() == nil && (f.Damage || f.Uncertain()) {
		f.Recovery = "no repair of what was set aside"
		a.printer.print(f)
	}
}

// reportUnread reports an error as damage, unless the user's rights or earlier damage may explain it.
func (a *asideCheck) reportUnread(dir string, err error) {
	switch {
	case err == nil:
	case errors.Is(err, fs.ErrPermission), a.printer.Damage > 0:
		warn(a.c, "can't check all that was set aside: %s", location.ShowIn(err.Error()))
	default:
		a.report(check.Finding{LogDir: dir, Segment: -1, Position: -1, Problem: err.Error(), Damage: true})
	}
}
