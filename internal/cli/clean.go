package cli

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/clean"
)

func retentionSummary(done *tree.Status) string {
	p := cmp.Or(done.Retention, new(logstore.RetentionPass))
	return fmt.Sprintf("Deleted %s (%s) and kept %s (%s) in %s. Took %s.",
		plural(int(p.Deleted), "segment", "segments"), size(p.DeletedBytes), plural(p.Kept, "segment", "segments"), size(p.KeptBytes),
		plural(p.Partitions, "partition", "partitions"), time.Duration(p.Took)*time.Millisecond)
}

func compactionSummary(done *tree.Status) string {
	p := cmp.Or(done.Compaction, new(clean.Summary))
	left := fmt.Sprintf("%s can't be compacted yet, %s of that because it is in active segments.", size(p.LeftBytes), size(p.GrowingBytes))
	if p.ReadRecords == 0 {
		return "Nothing was compacted: " + left
	}
	return fmt.Sprintf("Kept %d of %d records (%s of %s) in %s. Took %s. %s",
		p.KeptRecords, p.ReadRecords, size(p.KeptBytes), size(p.ReadBytes), plural(p.Partitions, "partition", "partitions"),
		time.Duration(p.Took)*time.Millisecond, left)
}

func size(bytes int64) string { return humanize.IBytes(uint64(bytes)) }

func cleanCommand() *cli.Command {
	return passCommand("clean", retentionSummary, "apply retention now", `  klogfs clean /mnt/log
  klogfs clean data -c log.retention.hours=24

Deletes the segments that exceed the retention time or size of their topic. A mounted
store does this every log.retention.check.interval.ms. To do it at once, give its mount point, or
echo clean > MOUNTPOINT/control.

If the store is not mounted, give all its log directories, and the server properties that
you use to mount it.`)
}

func compactCommand() *cli.Command {
	return passCommand("compact", compactionSummary, "compact topics now", `  klogfs compact /mnt/log
  klogfs compact data

Keeps only the newest record of each key, in topics with cleanup.policy=compact. A
mounted store does this when more than min.cleanable.dirty.ratio of a log is new. To do
it at once, give its mount point, or echo compact > MOUNTPOINT/control.`)
}

// passCommand returns the command that runs one of tree.Passes.
func passCommand(name string, summary func(*tree.Status) string, help, description string) *cli.Command {
	return &cli.Command{
		Name: name, Usage: help, ArgsUsage: storeArgument, Description: description, OnUsageError: usageError,
		Flags:  append(configFlags(), storeFlags()...),
		Action: func(c *cli.Context) error { return passAction(c, summary) },
	}
}

func passAction(c *cli.Context, summary func(*tree.Status) string) error {
	from, err := parseStore(c)
	if err != nil {
		return err
	}
	if from.Mount != "" && (c.IsSet("c") || c.IsSet("config")) {
		return usage("-c and --config can't be combined with --mount: the store uses the server properties it was mounted with")
	}
	config, err := serverConfig(c)
	if err != nil {
		return err
	}
	var done tree.Status
	err = withSource(c, from, source.Options{Options: logstore.Options{Config: config, MustExist: true}}, func(s source.Source) error {
		k, err := keeperOf(c, s)
		if err == nil {
			err = k.RunPass(c.Context, c.Command.Name)
		}
		if err == nil {
			done, err = k.Status()
		}
		return err
	})
	if err == nil {
		fmt.Fprintln(c.App.Writer, summary(&done))
	}
	return err
}
