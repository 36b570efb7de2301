package cli

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/internal/search"
	"klogfs/internal/search/commit"
)

func consumeCommand() *cli.Command {
	return &cli.Command{
		Name:      "consume",
		Usage:     "give a group's unread records to a command, and commit if it succeeds",
		ArgsUsage: "SOURCE [TOPIC|GLOB]... -- COMMAND...",
		Description: `  klogfs consume --group mail kafka://broker:9092 orders -- wc -l
  klogfs consume --group export --json /mnt/log orders -- sh -c 'gzip > "$KLOGFS_BATCH.gz"'
  klogfs consume --group alert --follow --batch 1 --grep tea /mnt/log orders -- cat

Runs COMMAND for each batch, with records of one partition on standard input, and commits them if it exits with 0. A batch that
is repeated has the same $KLOGFS_BATCH. SOURCE is kafka://HOST:PORT, a mount point or log directories.`,
		OnUsageError: usageError,
		Action:       consumeAction,
		Flags: slices.Concat(
			[]cli.Flag{
				&cli.StringFlag{Name: "group", Usage: "read and commit for `GROUP`, which may be new (required)"},
				&cli.Int64Flag{Name: "batch", Value: 100_000, Usage: "give the command at most `N` records at a time"},
				followTopicsFlag(),
				forceGroupFlag(),
			},
			group("Select", topicsFlag("read"), partitionsFlag(), limitFlag()),
			catMatchFlags(),
			group("Output", formatFlag(), jsonlFlag(), printfFlag()),
			group("Reading", isolationFlag(), onCorruptFlag(), acceptLossFlag(), decodeMemoryFlag()),
			schemaFlags(), sourceFlags()),
	}
}

func isConsume(c *cli.Context) bool { return c.Command.Name == "consume" }

func consumeAction(c *cli.Context) error {
	words := lineOf(c).afterDashes()
	switch {
	case !c.IsSet("group"):
		return usage("--group is missing: give the name of a consumer group, which may be new")
	case len(words) == 0:
		return usage("the command is missing: end the line with -- COMMAND; to only print the records, use klogfs cat --group")
	case c.Int64("batch") < 1:
		return usage("--batch %d is less than 1: give a number of records", c.Int64("batch"))
	}
	opts, err := catOptions(c)
	if err != nil {
		return err
	}
	out := newCatOutput(c)
	if out.worker, err = daemon.FindWorker(words); err != nil {
		return errors.New(err.Error()) // with the exit code of any other failure
	}
	defer out.worker.Close()
	ctx, stop := out.worker.UntilSignal(c.Context)
	defer stop()
	c.Context = ctx
	run := func(c *cli.Context) (int64, error) {
		return runSearch(ctx, c, opts, out)
	}
	_, _, err = commitUntilSignal(c, run)
	if errors.Is(err, search.ErrIncomplete) {
		return &reportedError{exitFailed}
	}
	return err
}

// newWork returns what runs the command for each batch.
func newWork(c *cli.Context, o openSearch, out *catOutput) commit.Work {
	log := slog.New(warnings{report: out.report})
	return commit.Work{Topics: o.in, Records: c.Int64("batch"), Do: func(b commit.Batch) error {
		err := out.worker.Run(b.Text, []string{"KLOGFS_BATCH=" + b.Name}, log)
		if failed, ok := errors.AsType[*daemon.ExitError](err); ok {
			return explainFailedBatch(c, o, b, failed)
		}
		if errors.Is(err, daemon.ErrInterrupted) {
			note(c, "after the signal, the batch with %s is not committed", offsetsOf(b))
		}
		return err
	}}
}

func offsetsOf(b commit.Batch) string {
	if b.Next-b.From == 1 {
		return fmt.Sprintf("offset %d of %s", b.From, b.TopicPartition)
	}
	return fmt.Sprintf("offsets %d to %d of %s", b.From, b.Next-1, b.TopicPartition)
}

// explainFailedBatch says how to find a poison record, and how to skip it.
func explainFailedBatch(c *cli.Context, o openSearch, b commit.Batch, failed *daemon.ExitError) error {
	problem := fmt.Errorf("%s %w for the batch with %s, which is not committed, so the next run repeats it",
		usertext.ShellWord(lineOf(c).afterDashes()[0]), failed, offsetsOf(b))
	if failed.IsBrokenPipe() { // no record is at fault
		return problem
	}
	from := sourceWords(c, o.from)
	advice := "if a poison record is the cause, find it with --batch 1, and skip it with:"
	next := "ITS_OFFSET_PLUS_1"
	if b.Records == 1 {
		advice = "if its record is a poison record, save it and skip it with:"
		next = fmt.Sprint(b.Next)
	}
	lines := []error{fmt.Errorf("%w; %s", problem, advice)}
	if b.Records == 1 {
		save := from
		if c.IsSet("isolation") {
			save += " --isolation " + usertext.ShellWord(c.String("isolation"))
		}
		lines = append(lines, fmt.Errorf("  klogfs cat %s --topic %s -p %d -o %d..%d --json > poison.jsonl", save, b.Topic, b.Partition, b.From, b.Next))
	}
	return errors.Join(append(lines, fmt.Errorf("  klogfs groups %s --reset-offsets --group %s --topic %s:%d --to-offset %s --execute",
		from, usertext.ShellWord(c.String("group")), b.Topic, b.Partition, next))...)
}
