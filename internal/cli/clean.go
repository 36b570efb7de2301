package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/open"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/clean"
)

// pass is work that a mounted store does regularly, and a command does at once.
type pass struct {
	// name is the name of the command. Writing it to the file control of a mount starts
	// the pass there.
	name string
	// The results are fields of the status of a mount.
	run     func(*logstore.Store) (tree.Status, error)
	summary func(*tree.Status) string
	// failure returns the error message of the pass, or "".
	failure func(*tree.Status) string
}

var retentionPass = pass{
	name: "clean",
	run: func(s *logstore.Store) (tree.Status, error) {
		p, err := s.ApplyRetention()
		return tree.Status{Retention: &p}, err
	},
	summary: func(done *tree.Status) string {
		p := done.Retention
		return fmt.Sprintf("Deleted %s (%s) and kept %s (%s) in %s. Took %s.",
			plural(int(p.Deleted), "segment", "segments"), size(p.DeletedBytes), plural(p.Kept, "segment", "segments"), size(p.KeptBytes),
			plural(p.Partitions, "partition", "partitions"), time.Duration(p.Took)*time.Millisecond)
	},
	failure: func(done *tree.Status) string { return cmp.Or(done.Retention, new(logstore.RetentionPass)).Error },
}

var compactionPass = pass{
	name: "compact",
	run: func(s *logstore.Store) (tree.Status, error) {
		p, err := s.Compact(context.Background())
		return tree.Status{Compaction: &p}, err
	},
	summary: func(done *tree.Status) string {
		p := done.Compaction
		left := fmt.Sprintf("%s can't be compacted yet, %s of that because it is in active segments.", size(p.LeftBytes), size(p.GrowingBytes))
		if p.ReadRecords == 0 {
			return "Nothing was compacted: " + left
		}
		return fmt.Sprintf("Kept %d of %d records (%s of %s) in %s. Took %s. %s",
			p.KeptRecords, p.ReadRecords, size(p.KeptBytes), size(p.ReadBytes), plural(p.Partitions, "partition", "partitions"),
			time.Duration(p.Took)*time.Millisecond, left)
	},
	failure: func(done *tree.Status) string { return cmp.Or(done.Compaction, new(clean.Summary)).Error },
}

func size(bytes int64) string { return humanize.IBytes(uint64(bytes)) }

func cleanCommand() *cli.Command {
	return retentionPass.command("apply retention now", `  klogfs clean --mount /mnt/log
  klogfs clean --log-dirs data -c log.retention.hours=24

Deletes the segments that exceed the retention time or size of their topic. A mounted
store does this every log.retention.check.interval.ms. To do it at once, use --mount, or
echo clean > MOUNTPOINT/control.

If the store is not mounted, give all its log directories, and the server properties that
you use to mount it.`)
}

func compactCommand() *cli.Command {
	return compactionPass.command("compact topics now", `  klogfs compact --mount /mnt/log
  klogfs compact --log-dirs data

Keeps only the newest record of each key, in topics with cleanup.policy=compact. A
mounted store does this when more than min.cleanable.dirty.ratio of a log is new. To do
it at once, use --mount, or echo compact > MOUNTPOINT/control.

Records can't be compacted yet if they are in the active segment, younger than
min.compaction.lag.ms, or after the start of an open transaction.`)
}

// command returns the command that runs the pass.
func (p *pass) command(help, description string) *cli.Command {
	return &cli.Command{
		Name:         p.name,
		Usage:        help,
		Description:  description,
		OnUsageError: usageError,
		Action:       p.action,
		Flags:        append(configFlags(), storeFlags()...),
	}
}

func (p *pass) action(c *cli.Context) error {
	mount, err := mountFlag(c)
	if err != nil {
		return err
	}
	if mount != "" && (c.IsSet("c") || c.IsSet("config")) {
		return usage("-c and --config can't be combined with --mount: the store uses the server properties it was mounted with")
	}
	var done tree.Status
	if mount != "" {
		done, err = p.runMounted(c, mount)
	} else {
		done, err = p.runInLogDirs(c)
	}
	if err == nil {
		fmt.Fprintln(c.App.Writer, p.summary(&done))
	}
	return err
}

func (p *pass) runMounted(c *cli.Context, point string) (tree.Status, error) {
	m, err := openMount(c, point)
	if err != nil {
		return tree.Status{}, err
	}
	err = m.RunPass(p.name)
	done, gone := m.Status()
	if cause := p.failure(&done); err != nil && cause != "" {
		err = fmt.Errorf("%w: %s", err, cause)
	}
	return done, cmp.Or(gone, err)
}

func (p *pass) runInLogDirs(c *cli.Context) (done tree.Status, _ error) {
	config, err := serverConfig(c)
	if err != nil {
		return done, err
	}
	dirs, err := logDirsFlag(c)
	if err != nil {
		return done, err
	}
	opts := open.Options{Options: logstore.Options{Config: config, MustExist: true}}
	err = withSource(c, open.Address{LogDirs: dirs}, opts, func(s source.Source) (err error) {
		done, err = p.run(s.(*local.Store).Store)
		return err
	})
	return done, err
}
