package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/internal/load"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

func produceCommand() *cli.Command {
	return &cli.Command{
		Name:      "produce",
		Usage:     "store the lines of files or of standard input as records",
		ArgsUsage: sourceForms + " TOPIC [FILE]...",
		Description: `Examples:
  echo hello | klogfs produce kafka://localhost:9092 greetings
  klogfs produce -z zstd /var/lib/klogfs logs monday.log tuesday.log
  klogfs produce -K '\t' -Z -H origin=import /mnt/log customers customers.txt
  klogfs cat --format jsonl @prod orders | klogfs produce --format jsonl --keep-partition @test orders
  klogfs produce --dry-run --format jsonl /mnt/log orders orders.json

Without FILE, or for -, the command reads standard input. The topic must exist. A record with
a key goes to the partition that --partitioner chooses.

In the format values, a line is a value, byte for byte; with -K, it is a key and a value. A
record of jsonl is an object with the fields value, key, headers and timestamp, as klogfs cat,
kcat -J or rpk topic consume print it; its offset is ignored. A line of tsv has a key, a tab and
a value, with the escapes of PostgreSQL's COPY.

A record of decoded is a value as JSON, which is encoded with the topic's schema. Only this
format encodes a key before -K. With --value-schema or --key-schema, each record of jsonl is
encoded again.

For jsonl and decoded, documents may also be indented, share a line, or be the elements of an
array. With decoded, an array that the schema takes as a value is one record.

At the first bad line, or at Ctrl-C, the command stops and says up to which line the input is
stored. --dry-run finds all bad lines first. With exit code 0, all records are synced to the log
directories, or confirmed by all replicas that are in sync. A mount has them as after a write
to its files, and without -z it may use its own --compression.

Log directories that aren't mounted have Kafka's defaults for what their topics don't set.`,
		OnUsageError: usageError,
		Action:       produceAction,
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "format", Value: "values", Usage: "how to read records: values, jsonl, tsv or decoded"},
			&cli.StringFlag{Name: "key-separator", Aliases: []string{"K"}, Usage: "the key is what comes before the first `SEPARATOR` in a line, which may have \\t, \\r, \\\\ and \\xNN; for values and decoded"},
			boolFlag("empty-as-null", "store an empty key or value as null; for values and decoded", "Z"),
			&cli.IntFlag{Name: "partition", Aliases: []string{"p"}, DefaultText: "by key", Usage: "store all records in partition `N`"},
			boolFlag("keep-partition", "store each record of jsonl in the partition that its field partition names"),
			partitionerFlag("that of the mount, or murmur2_random"),
			&cli.GenericFlag{Name: "header", Aliases: []string{"H"}, Value: &verbatim{}, Usage: "add the header `NAME=VALUE` to each record; without =, its value is null"},
			&cli.StringFlag{Name: "compression", Aliases: []string{"z"}, Value: "none", Usage: "the codec, unless the topic's compression.type names one: none, gzip, snappy, lz4 or zstd"},
			boolFlag("force", "take input that is otherwise refused: files without lines, records in which rpk has lost bytes, "+
				"and tombstones with plain keys among encoded ones"),
			boolFlag("dry-run", "check all lines and count the records, but store nothing"),
			&cli.StringFlag{Name: "value-schema", DefaultText: "that of the record, or TOPIC-value", Usage: "encode values with the schema `ID|SUBJECT`; of a subject, with the latest version"},
			&cli.StringFlag{Name: "key-schema", DefaultText: "that of the record, or TOPIC-key", Usage: "the same for keys: `ID|SUBJECT`"},
			&cli.StringFlag{Name: "value-message", Usage: "encode values as the Protobuf message `NAME`, if several fit"},
			&cli.StringFlag{Name: "key-message", Usage: "the same for keys: `NAME`"},
			boolFlag("avro-json", "read decoded as Avro's own JSON, which has a character for each byte"),
		}, sourceFlags(), schemaFlags()),
	}
}

func produceAction(c *cli.Context) error {
	opts, store, err := produceOptions(c)
	if err != nil {
		return err
	}
	from, topic, files, err := produceArguments(c)
	if err != nil {
		return err
	}
	if store.Partitioner, err = chosenPartitioner(c); err != nil {
		return err
	}
	inputs, err := load.Inputs(files, c.App.Reader)
	if err != nil {
		return fmt.Errorf("%w; %v", err, load.Result{})
	}
	opts.Topic = topic
	store.Topics = func(name string) bool {
		return name == topic || opts.Syntax.Format.Decodes() && name == c.String("schemas-topic")
	}
	out := newProduceOutput(c, inputs, &opts)
	warnOfHeaders(&opts)
	schemas, err := newRegistry(c, registry.Options{Log: slog.New(warnings{report: func(err error) { opts.Warn(err.Error()) }})})
	if err != nil {
		return err
	}
	defer schemas.Close()
	var result load.Result
	stop := func() {}
	defer func() { stop() }() // a signal while the source is closed must not suppress the result
	err = withSource(c, from, source.Options{Options: store}, func(s source.Source) (err error) {
		if opts.DryRun {
			if err := checkOwn(from); err != nil {
				return err
			}
		}
		var ctx context.Context
		ctx, stop = daemon.UntilSignal(c.Context)
		defer out.showProgress()()
		defer context.AfterFunc(ctx, schemas.Close)()
		schemas.ReadFrom(source.Schemas(s))
		choice := func(side string) registry.Choice {
			chosen := registry.ParseChoice(c.String(side+"-schema"), c.String(side+"-message"))
			chosen.AvroJSON = c.Bool("avro-json")
			return chosen
		}
		opts.Syntax.Encoder = schemas.NewEncoder(logstore.TopicPartition{Topic: topic}, choice("key"), choice("value"))
		result, err = load.Run(ctx, s, inputs, opts)
		return explainProduce(err, from, topic)
	})
	return out.finish(result, err)
}

// checkOwn refuses log directories that the real run would refuse. A dry run opens them only to read, which always works.
func checkOwn(from open.Address) error {
	for _, dir := range from.LogDirs {
		switch kind, err := logdir.Identify(disk.OS{}, dir); {
		case err != nil:
			return err
		case kind == logdir.Foreign, kind == logdir.Mirror:
			return fmt.Errorf("%s belongs to a Kafka broker or a mirror: %w", dir, logstore.ErrReadOnly)
		}
	}
	return nil
}

// explainProduce adds advice to an error about the topic or the source.
func explainProduce(err error, from open.Address, topic string) error {
	name := usertext.ShellPath(from.String())
	_, isLine := errors.AsType[*load.LineError](err)
	switch tp, notPartition := logstore.ParseTopicPartition(topic); {
	case isLine && errors.Is(err, logstore.ErrTooLarge):
		return fmt.Errorf("%w; write smaller records, or raise that limit with klogfs topic alter", err)
	case isLine:
	case errors.Is(err, logstore.ErrReadOnly):
		return fmt.Errorf("%w: give the cluster's address, or a store that is mounted without --read-only", err)
	case errors.Is(err, logstore.ErrUnknownTopic):
		err = fmt.Errorf("unknown topic %s: create it with klogfs topic create %s --topic %s", topic, name, usertext.ShellWord(topic))
		if notPartition == nil {
			err = fmt.Errorf("%w; if you mean a partition, give -p %d %s", err, tp.Partition, usertext.ShellWord(tp.Topic))
		}
	}
	return err
}
