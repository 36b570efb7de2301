package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/daemon"
	"klogfs/internal/schema/registry"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
)

func catCommand() *cli.Command {
	return &cli.Command{
		Name:      "cat",
		Usage:     "print or search whole topics, in the order of time",
		ArgsUsage: "SOURCE [TOPIC|GLOB]...",
		Description: `  klogfs cat kafka://broker:9092 orders
  klogfs cat --since -1h --grep tea --json /var/lib/kafka/data 'order*'
  klogfs cat --group report --commit --where '.value.qty > 1' /mnt/log orders >> large.jsonl

Reads all partitions of the topics. Only commits change anything. SOURCE is kafka://HOST:PORT, a mount point, log directories or
s3://BUCKET/PREFIX. A TIME looks like 14:00, 2026-12-17T14:00, 15m or today, and is local unless it has a zone. A REGEXP is
as for grep -E.`,
		OnUsageError: usageError,
		Action:       catAction,
		Flags: slices.Concat(catRangeFlags(), catMatchFlags(), catOutputFlags(),
			group("Reading",
				isolationFlag(),
				onCorruptFlag(),
				acceptLossFlag(),
				&cli.StringFlag{Name: "grace", DefaultText: "no limit", Usage: "read less, by assuming that timestamps are at most `DURATION` out of order"},
				&cli.StringFlag{Name: "buffer-size", Value: humanize.IBytes(search.DefaultMemory), Usage: "sort at most `BYTES` in memory"},
				decodeMemoryFlag(),
			),
			schemaFlags(), sourceFlags(), bucketFlags()),
	}
}

func catRangeFlags() []cli.Flag {
	return group("Select",
		topicsFlag("read"),
		partitionsFlag(),
		&cli.StringFlag{Name: "since", Usage: "select records at or after `TIME`"},
		&cli.StringFlag{Name: "until", Usage: "select records before `TIME`"},
		&cli.StringFlag{Name: "offset", Aliases: []string{"o"}, Usage: "start at `OFFSET`: 100, -10, 100..200, beginning or end"},
		&cli.StringFlag{Name: "group", Usage: "start at the offsets of `GROUP`"},
		boolFlag("commit", "commit for --group what is in the output's file or terminal"),
		boolFlag("commit-on-read", "like --commit, and also what a reader takes from a pipe"),
		forceGroupFlag(),
		boolFlag("from-beginning", "start at the first offset, which is the default"),
		boolFlag("latest", "select the newest record of each key, but no tombstone"),
		&cli.Int64Flag{Name: "tail", DefaultText: "all", Usage: "print only the last `N` selected records"},
		limitFlag(),
		followTopicsFlag(),
	)
}

func partitionsFlag() cli.Flag {
	return &cli.GenericFlag{
		Name:    "partition",
		Aliases: []string{"p"},
		Value:   &verbatim{},
		Usage:   "read only the partitions in `LIST`, such as 0,2 or 0-3",
	}
}

func limitFlag() cli.Flag {
	return &cli.Int64Flag{Name: "max-messages", Aliases: []string{"n", "m"}, DefaultText: "all", Usage: "exit after `N` selected records"}
}

func followTopicsFlag() cli.Flag {
	return boolFlag("follow", "wait for new records, partitions and topics", "f")
}

func printfFlag() cli.Flag {
	return &cli.StringFlag{Name: "printf", Usage: "print `FORMAT` for each record, as kcat -f does: '%k %s\\n'"}
}

func catMatchFlags() []cli.Flag {
	return group("Match",
		&cli.GenericFlag{Name: "grep", Aliases: []string{"e"}, Value: &verbatim{}, Usage: "select records whose value matches `REGEXP`"},
		&cli.GenericFlag{Name: "file", Value: &verbatim{}, Usage: "like --grep for each line of `FILE`; - is standard input"},
		&cli.GenericFlag{Name: "key", Value: &verbatim{}, Usage: "select records whose key matches `REGEXP`"},
		&cli.GenericFlag{Name: "header", Value: &verbatim{}, Usage: "select records with a header that matches `NAME=REGEXP`"},
		&cli.GenericFlag{Name: "where", Value: &verbatim{}, Usage: "select records for which the jq `EXPRESSION` is true"},
		boolFlag("ignore-case", "ignore the case of letters in patterns", "i"),
		boolFlag("extended-regexp", "take patterns as regular expressions, which is the default", "E"),
		boolFlag("fixed-strings", "take patterns as plain text", "F"),
		boolFlag("line-regexp", "match only whole lines of a key, value or header", "x"),
		boolFlag("invert-match", "select the records that don't match the patterns", "v"),
	)
}

func catOutputFlags() []cli.Flag {
	return group("Output",
		formatFlag(),
		jsonlFlag(),
		printfFlag(),
		boolFlag("count", "print only the number of selected records", "c"),
		&cli.StringFlag{Name: "color", Value: "auto", Usage: "`WHEN`: highlight matches: always, never, or auto on a terminal"},
		&cli.StringFlag{Name: "prefix", Value: "auto", Usage: "`WHEN`: begin lines with time, partition and offset: always, never, or auto on a terminal"},
	)
}

func catAction(c *cli.Context) error {
	found, isEnd, err := catUntilSignal(c)
	switch {
	case isEnd:
		return nil
	case errors.Is(err, errUsage):
		return err
	case errors.Is(err, search.ErrIncomplete):
		return &reportedError{exitTrouble}
	case err != nil:
		fmt.Fprintf(c.App.ErrWriter, "klogfs: %s\n", plainText(err))
		return &reportedError{exitTrouble}
	case found == 0:
		return &reportedError{exitNothingFound}
	}
	return nil
}

func cat(c *cli.Context) (found int64, err error) {
	if err := checkKcatValues(c); err != nil {
		return 0, err
	}
	opts, err := catOptions(c)
	if err != nil {
		return 0, err
	}
	if err := checkCommitOutput(c); err != nil {
		return 0, err
	}
	out := newCatOutput(c)
	err = out.watch(c.Context, opts.Follow, func(ctx context.Context) (err error) {
		found, err = runSearch(ctx, c, opts, out)
		return err
	})
	if c.Bool("count") && (err == nil || errors.Is(err, search.ErrIncomplete)) {
		_, printErr := fmt.Fprintln(out, found)
		err = cmp.Or(printErr, err)
	}
	if err == nil {
		warnOfKcatValues(c)
	}
	return found, explainExitFlag(c, err)
}

func runSearch(ctx context.Context, c *cli.Context, opts search.Options, out *catOutput) (found int64, err error) {
	from, topics, err := catArguments(c)
	if err != nil {
		return 0, err
	}
	opts.Topics = topics
	// A search has little live data, so the garbage collector would run all the time. This ballast makes it run less often,
	// and takes no memory, because its pages are never touched. A merge of many partitions has much, and must not double that.
	defer runtime.KeepAlive(make([]byte, 48<<20))
	daemon.CollectSooner()
	store, err := readOptions(c)
	if err != nil {
		return 0, err
	}
	daemon.LimitMemory(store.DecodeBudget + opts.Memory)
	log := slog.New(warnings{report: out.report})
	schemas, err := newRegistry(c, registry.Options{Log: log})
	if err != nil {
		return 0, err
	}
	// The end of the search ends a wait for the registry.
	defer context.AfterFunc(ctx, schemas.Close)()
	if from.Cluster == "" { // the search reports the problems of a cluster
		store.Log = log
	}
	store.Topics = topicsToOpen(c, topics)
	store.ReadsOnce = !opts.Follow
	store.StopsAtOpen = opts.Follow || commits(c)
	reading := source.Options{
		Options: store, IsolationGiven: c.IsSet("isolation"), SkipCorruptGiven: c.IsSet("on-corrupt"), Follow: opts.Follow,
		OnQuota: out.stderr.warnOfQuota,
	}
	err = withCatSource(c, from, reading, func(in source.Source) (err error) {
		found, err = searchSource(ctx, c, openSearch{from, in, schemas}, opts, out)
		return err
	})
	return found, explainUnknownTopic(err, from)
}

// openSearch is what a search reads.
type openSearch struct {
	from    open.Address
	in      source.Source
	schemas *registry.Registry
}

func searchSource(ctx context.Context, c *cli.Context, o openSearch, opts search.Options, out *catOutput) (found int64, err error) {
	release, err := claimGroup(c, o, opts)
	if err != nil {
		return 0, err
	}
	defer release()
	if err := startAtGroup(c, o.in, &opts); err != nil {
		return 0, err
	}
	if c.IsSet("max-messages") && opts.Limit == 0 {
		return 0, nil
	}
	defer readSchemasFrom(c, o.schemas, o.in)()
	pointToSetAside(c, o.in, &opts)
	opts.Report = out.report
	opts.Schemas = o.schemas
	opts.SkipCorrupt = o.in.Info().SkipCorrupt
	opts.Timeout = o.in.Info().Timeout
	if !opts.Format.Decodes() && !opts.Filter.Decodes() && slices.ContainsFunc(schemaFlagNames(), c.IsSet) {
		out.report(fmt.Errorf("--format %s shows the bytes of records: to use schemas, add --format decoded", opts.Format))
	}
	if o.schemas.Serdes().HasFilesOnlyForOthers(opts.Topics.Has) {
		out.report(errors.New("--decode names no file for these topics: correct the name before the ="))
	}
	run := func(ctx context.Context, to io.Writer) (err error) {
		s := search.New(o.in, opts, to)
		out.search.Store(s)
		found, err = s.Run(ctx)
		return err
	}
	if commits(c) {
		err = runCommitting(ctx, c, o, opts, out, run)
	} else {
		err = run(ctx, out)
	}
	pointToDeletedTopic(c, o.in, err)
	pointToBucket(c, o.in, out)
	return found, err
}
