package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/clean"
)

func retentionSummary(done *tree.Status) string {
	p := cmp.Or(done.Retention, new(logstore.RetentionPass))
	return fmt.Sprintf("Deleted %s (%s) and kept %s (%s) in %s. Took %s.",
		usertext.Count(p.Deleted, "segment", "segments"), size(p.DeletedBytes), usertext.Count(p.Kept, "segment", "segments"), size(p.KeptBytes),
		usertext.Count(p.Partitions, "partition", "partitions"), time.Duration(p.Took)*time.Millisecond)
}

func compactionSummary(done *tree.Status) string {
	p := cmp.Or(done.Compaction, new(clean.Summary))
	left := fmt.Sprintf("%s can't be compacted yet, %s of that because it is in active segments.", size(p.LeftBytes), size(p.GrowingBytes))
	if p.ReadRecords == 0 {
		return "Nothing was compacted: " + left
	}
	return fmt.Sprintf("Kept %d of %d records (%s of %s) in %s. Took %s. %s",
		p.KeptRecords, p.ReadRecords, size(p.KeptBytes), size(p.ReadBytes), usertext.Count(p.Partitions, "partition", "partitions"),
		time.Duration(p.Took)*time.Millisecond, left)
}

func size(bytes int64) string { return humanize.IBytes(uint64(bytes)) }

// A pass is one of tree.Passes.
type pass struct {
	summary func(*tree.Status) string
	// result returns what --json prints, and the note for a pass that has changed nothing, or "".
	result func(*tree.Status) (value any, idle string)
}

func retentionResult(done *tree.Status) (value any, idle string) {
	p := cmp.Or(done.Retention, new(logstore.RetentionPass))
	if p.Deleted == 0 {
		idle = "nothing was deleted: no segment exceeds the retention of its topic"
	}
	return p, idle
}

func compactionResult(done *tree.Status) (value any, idle string) {
	p := cmp.Or(done.Compaction, new(clean.Summary))
	switch {
	case p.Partitions == 0:
		idle = "nothing was removed: no selected topic has cleanup.policy=compact"
	case p.KeptRecords == p.ReadRecords:
		idle = "nothing was removed: no record can be compacted away yet"
	}
	return p, idle
}

func cleanCommand() *cli.Command {
	return passCommand("clean", pass{retentionSummary, retentionResult}, "apply retention now", `  klogfs clean /mnt/log
  klogfs clean /mnt/log --topic 'log*'
  klogfs clean data -c log.retention.hours=24

Deletes the segments that exceed the retention time or size of their topic. STORE is a mount point, or all log
directories of a store. With directories, also give the server properties that you mount them with.`)
}

func compactCommand() *cli.Command {
	return passCommand("compact", pass{compactionSummary, compactionResult}, "compact topics now", `  klogfs compact /mnt/log
  klogfs compact /mnt/log --topic state
  klogfs compact data --json

Keeps only the newest record of each key, in topics with cleanup.policy=compact. It leaves the active segment of each partition
as it is. STORE is a mount point, or all log directories of a store.`)
}

// passCommand returns the command that runs one of tree.Passes.
func passCommand(name string, p pass, help, description string) *cli.Command {
	own := []cli.Flag{topicsFlag(name), boolFlag("json", "print the summary as JSON")}
	return &cli.Command{
		Name: name, Usage: help, ArgsUsage: "[STORE]", Description: description, OnUsageError: usageError,
		Flags:  slices.Concat(own, configFlags(), storeFlags()),
		Action: p.action,
	}
}

func (p pass) action(c *cli.Context) error {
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
	topics, err := topicsOf(c)
	if err != nil {
		return err
	}
	var done *tree.Status
	opts := source.Options{Options: logstore.Options{Config: config, MustExist: true}}
	err = withSource(c, from, opts, func(s source.Source) (err error) {
		done, err = runPass(c, s, topics)
		if dirs, ok := s.(*local.Store); ok {
			announceNotices(c, dirs.Store)
		}
		return err
	})
	if err != nil {
		return err
	}
	value, idle := p.result(done)
	if idle != "" {
		note(c, "%s", idle)
	}
	if c.Bool("json") {
		return printJSON(c, value)
	}
	_, err = fmt.Fprintln(c.App.Writer, p.summary(done))
	return err
}

// runPass runs the command's pass for some topics, or for all if none is given. It returns the status with the result.
func runPass(c *cli.Context, s source.Source, topics source.Topics) (*tree.Status, error) {
	k, err := keeperOf(c, s)
	if err != nil {
		return nil, err
	}
	names, err := matchTopics(c, s, topics)
	if err != nil || len(topics) > 0 && len(names) == 0 {
		return new(tree.Status), err
	}
	command := []string{c.Command.Name}
	for _, pattern := range topics {
		if strings.ContainsFunc(pattern, unicode.IsSpace) { // it would pass for two patterns
			return nil, usage("--topic %q has a space, but no topic has one", pattern)
		}
		command = append(command, pattern)
	}
	if err := k.RunPass(c.Context, strings.Join(command, " ")); err != nil {
		return nil, err
	}
	done, err := k.Status()
	return &done, err
}
