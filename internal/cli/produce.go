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
	"klogfs/internal/kafka/naming"
	"klogfs/internal/load"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

func produceCommand() *cli.Command {
	return &cli.Command{
		Name:      "produce",
		Usage:     "store the lines of files or of standard input as records",
		ArgsUsage: "SOURCE TOPIC [FILE]...",
		Description: `  klogfs produce kafka://broker:9092 logs orders.jsonl
  klogfs produce --dry-run -z zstd -H origin=import data logs orders.jsonl
  klogfs cat --json data orders | klogfs produce --json kafka://broker:9092 orders

Stores each line as a record in a topic that exists. SOURCE is kafka://HOST:PORT, a mount point or log directories. Without
FILE, or for -, the command reads standard input. At the first bad line, it stops and says how much is stored.
Without --format, it refuses indented JSON and the lines of cat --json.`,
		OnUsageError: usageError,
		Action:       produceAction,
		Flags:        slices.Concat(produceFlags(), produceSchemaFlags(), schemaFlags(), sourceFlags()),
	}
}

func produceFlags() []cli.Flag {
	return slices.Concat(
		[]cli.Flag{
			boolFlag("dry-run", "check and count all lines, but store nothing"),
			boolFlag("quiet", "print no notes, only warnings and errors"),
		},
		group("Input",
			inputFormatFlag(),
			boolFlag("json", "read what klogfs cat --json prints, like --format jsonl"),
			&cli.StringFlag{Name: "key-separator", Aliases: []string{"K"}, Usage: "split each line into key and value at the first `TEXT`"},
			boolFlag("empty-as-null", "store an empty key or value as null", "Z"),
			&cli.GenericFlag{Name: "header", Aliases: []string{"H"}, Value: &verbatim{}, Usage: "add the header `NAME=VALUE` to each record"},
			boolFlag("force", "store what looks wrong: old records, values without their schema"),
		),
		group("Destination",
			&cli.StringFlag{Name: "topic", Usage: "store in `TOPIC`, in place of the argument"},
			&cli.IntFlag{Name: "partition", Aliases: []string{"p"}, DefaultText: "by key", Usage: "store all records in partition `N`"},
			boolFlag("keep-partition", "store each JSON record in the partition that it names"),
			partitionerFlag("the mount's, or the topic's"),
			&cli.StringFlag{Name: "compression", Aliases: []string{"z"}, Value: "none", Usage: "`CODEC`: compress records with gzip, snappy, lz4 or zstd"},
		),
	)
}

func produceSchemaFlags() []cli.Flag {
	return group("Schemas",
		&cli.StringFlag{Name: "value-schema", DefaultText: "the record's, or TOPIC-value", Usage: "`ID|SUBJECT`: encode values with this schema"},
		&cli.StringFlag{Name: "key-schema", DefaultText: "the record's, or TOPIC-key", Usage: "`ID|SUBJECT`: encode keys with this schema"},
		&cli.StringFlag{Name: "value-message", Usage: "encode values as the Protobuf message `NAME`"},
		&cli.StringFlag{Name: "key-message", Usage: "encode keys as the Protobuf message `NAME`"},
		boolFlag("avro-json", "read --format decoded as Avro's own JSON"),
	)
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
		return fmt.Errorf("%s; %v", usertext.Escape(err.Error()), load.Result{})
	}
	opts.Topic = topic
	store.Topics = func(name string) bool {
		return name == topic || name == c.String("schemas-topic")
	}
	out := newProduceOutput(c, inputs, &opts)
	schemas, err := newRegistry(c, registry.Options{Log: slog.New(warnings{report: func(err error) { opts.Warn(err.Error()) }})})
	if err != nil {
		return err
	}
	defer schemas.Close()
	own := schemas.Serdes().For(topic)
	if own.KeyFile == "" && own.ValueFile == "" && len(schemas.Serdes().Files()) > 0 {
		return usage("--decode names no file for the topic %s: correct the name before the =", topic)
	}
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
		tp := naming.TopicPartition{Topic: topic}
		opts.Syntax.Encoder = schemas.NewEncoder(tp, choice("key"), choice("value"))
		opts.HasSubject = func(subject string) (bool, error) {
			latest, err := schemas.Latest(subject, tp)
			return latest.ID != 0, err
		}
		if s.Info().Slow() {
			daemon.CollectSooner()
		}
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
			return fmt.Errorf("%s belongs to a Kafka broker or a mirror: %w", dir, partition.ErrReadOnly)
		}
	}
	return nil
}

// explainProduce adds advice to an error about the topic or the source.
func explainProduce(err error, from open.Address, topic string) error {
	name := usertext.ShellPath(from.String())
	_, isLine := errors.AsType[*load.LineError](err)
	switch tp, notPartition := layout.ParseTopicPartition(topic); {
	case isLine && errors.Is(err, produce.ErrTooLarge):
		return fmt.Errorf("%w; write smaller records, or raise that limit with klogfs topic alter", err)
	case isLine:
	case errors.Is(err, partition.ErrReadOnly):
		return fmt.Errorf("%w: give the cluster's address, or a store that is mounted without --read-only", err)
	case errors.Is(err, logstore.ErrUnknownTopic):
		err = fmt.Errorf("unknown topic %s: create it with klogfs topic create %s --topic %s", topic, name, usertext.ShellWord(topic))
		if notPartition == nil {
			err = fmt.Errorf("%w; if you mean a partition, give -p %d %s", err, tp.Partition, usertext.ShellWord(tp.Topic))
		}
	}
	return err
}
