package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/daemon"
	"klogfs/internal/schema/registry"
	"klogfs/internal/search"
	"klogfs/internal/source"
)

func catCommand() *cli.Command {
	return &cli.Command{
		Name:      "cat",
		Usage:     "print or search whole topics, in the order of time",
		ArgsUsage: readForms + " TOPIC|GLOB...",
		Description: `Examples:
  klogfs cat kafka://localhost:9092 orders
  klogfs cat --since 14:00 --until 14:05 --key '^c42$' /mnt/log 'order*'
  klogfs cat --since -1h -i --grep error /var/lib/kafka/data logs
  klogfs cat --where '.value.qty > 3 and .headers.source == "web"' /mnt/log orders
  klogfs cat --tail 10 --follow kafka://localhost:9092 orders

Reads all partitions of the topics, and prints the record with the earliest timestamp first.
The records of a partition keep their order. The command changes nothing and needs no
mount, and log directories may be in use. A GLOB leaves out Kafka's internal topics unless
it begins with an underscore.

A REGEXP is an extended regular expression, as for grep -E, with \d and \b, but without
back-references, \<, \> and {,N}. ^ and $ match at each line of a value. \A and \z are its
start and end, so '\A\z' finds tombstones and empty values. \w, \b and [:alpha:] know only
ASCII letters, and \pL is any letter. If a pattern has an escape from \x80 to \xFF, each byte
is a character: '\A\x00{4}\xC8' finds the schema ID 200.

A record must match --grep, --key and each --header. A TIME looks like 14:00,
2026-12-17T14:00, -15m or now.

An EXPRESSION is in the language of jq. It gets .key and .value, decoded or parsed as JSON,
and .headers, .topic, .partition, .offset and .timestamp in milliseconds. It selects a record
if one of its results is neither false nor null. Records on which it fails are left out and
counted.

On a terminal, each line begins with the time, the partition and the offset. In a pipe, the
lines are the same as in the files values, records.jsonl, records.tsv and decoded.jsonl
of a mount. The formats decoded and jsonl decode Avro, Protobuf and JSON Schema, and then
--grep and --key match the decoded JSON.

A FORMAT is that of kcat -f: %s is the value, %k the key, %S and %K their lengths or -1 for
null, %R is %S in four bytes, %h the headers, %t the topic, %p the partition, %o the offset
and %T the timestamp. It may have %%, \n, \r, \t and \xNN.` + exitHelp("cat"),
		OnUsageError: usageError,
		Action:       catAction,
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "since", Usage: "select records with a timestamp at or after `TIME`"},
			&cli.StringFlag{Name: "until", Usage: "select records with a timestamp before `TIME`"},
			&cli.StringFlag{Name: "grace", DefaultText: "no limit", Usage: "assume that timestamps in a partition are out of order by at most `DURATION`, to stop reading soon after --until and to print rare matches sooner"},
			&cli.GenericFlag{Name: "grep", Aliases: []string{"e"}, Value: &verbatim{}, Usage: "select records whose value matches `REGEXP`, or one of several"},
			&cli.GenericFlag{Name: "file", Value: &verbatim{}, Usage: "like --grep for each line of `FILE` that isn't blank; - is standard input. All files together may have 16 MiB and 10,000 regular expressions"},
			&cli.GenericFlag{Name: "key", Value: &verbatim{}, Usage: "select records whose key matches `REGEXP`, or one of several"},
			&cli.GenericFlag{Name: "header", Value: &verbatim{}, Usage: "select records with a header that matches `NAME=REGEXP`"},
			&cli.GenericFlag{Name: "where", Value: &verbatim{}, Usage: "select records for which the jq `EXPRESSION` is true, or all of several"},
			&cli.GenericFlag{Name: "partition", Aliases: []string{"p"}, Value: &verbatim{}, Usage: "read only these `PARTITIONS` of each topic, for example 0,2 or 0-3"},
			&cli.StringFlag{Name: "offset", Aliases: []string{"o"}, Usage: "start each partition at `OFFSET|beginning|end`; -N is N offsets before its end, and A..B reads from A up to, but not including, B"},
			boolFlag("latest", "select only the newest record of each key, unless it is a tombstone; among partitions, by timestamp; with --until, the newest at that time"),
			&cli.Int64Flag{Name: "tail", DefaultText: "all", Usage: "print only the last `N` selected records of all topics together"},
			boolFlag("ignore-case", "ignore the case of letters in patterns", "i"),
			boolFlag("extended-regexp", "take patterns as regular expressions, which is the default", "E"),
			boolFlag("fixed-strings", "take patterns as plain text, not as regular expressions", "F"),
			boolFlag("line-regexp", "a pattern must match a whole key, value or header, or a whole line of it", "x"),
			boolFlag("invert-match", "select the records that don't match the patterns; --where must still be true", "v"),
			&cli.StringFlag{Name: "format", Value: "values", Usage: "how to print records: values, jsonl, tsv or decoded"},
			&cli.StringFlag{Name: "printf", Usage: "print `FORMAT` for each record, with keys and values verbatim, or decoded with --format decoded"},
			boolFlag("count", "print only the number of selected records", "c"),
			&cli.Int64Flag{Name: "max-messages", Aliases: []string{"n", "m"}, DefaultText: "all", Usage: "exit after the first `N` selected records"},
			boolFlag("follow", "wait for new records, partitions and topics", "f"),
			&cli.StringFlag{Name: "color", Value: "auto", Usage: "when to highlight matches: auto, always or never"},
			&cli.StringFlag{Name: "prefix", Value: "auto", Usage: "when to begin lines with time, partition and offset: auto, always or never"},
			&cli.StringFlag{Name: "buffer-size", Value: humanize.IBytes(search.DefaultMemory), Usage: "keep at most `BYTES` of lines that wait for their turn, or of keys for --latest, in memory, and others in a temporary file; more is faster for hundreds of partitions"},
			isolationFlag(), onCorruptFlag(), decodeMemoryFlag(),
		}, sourceFlags(), bucketFlags(), schemaFlags()),
	}
}

func catAction(c *cli.Context) error {
	found, err := cat(c)
	switch {
	case errors.Is(err, errUsage):
		return err
	case errors.Is(err, search.ErrIncomplete):
		return &reportedError{exitTrouble}
	case err != nil:
		fmt.Fprintf(c.App.ErrWriter, "klogfs: %v\n", err)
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
	// A search has little live data, so the garbage collector would run all the time. This ballast makes it run less often,
	// and takes no memory, because its pages are never touched.
	defer runtime.KeepAlive(make([]byte, 24<<20))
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
	schemasTopic := c.String("schemas-topic")
	store.Topics = func(name string) bool { return name == schemasTopic || opts.Topics.Has(name) }
	in, err := openToRead(c, from, source.Options{
		Options: store, IsolationGiven: c.IsSet("isolation"), SkipCorruptGiven: c.IsSet("on-corrupt"), Follow: opts.Follow,
		OnQuota: out.stderr.warnOfQuota,
	})
	if err != nil {
		return 0, err
	}
	defer closeSoon(in)
	if c.IsSet("max-messages") && opts.Limit == 0 {
		return 0, nil
	}
	defer readSchemasFrom(c, schemas, in)()
	pointToSetAside(c, in, &opts)
	opts.Report, opts.Schemas, opts.SkipCorrupt, opts.Timeout = out.report, schemas, in.Info().SkipCorrupt, in.Info().Timeout
	if !opts.Format.Decodes() && opts.Filter.Where == nil && slices.ContainsFunc(schemaFlagNames(), c.IsSet) {
		out.report(fmt.Errorf("--format %s shows the bytes of records: to use schemas, add --format decoded", opts.Format))
	}
	s := search.New(in, opts, out)
	out.search.Store(s)
	found, err = s.Run(ctx)
	return found, explainUnknownTopic(err, from)
}
