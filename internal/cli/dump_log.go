package cli

import (
	"errors"
	"math"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/dump"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source/open"
)

func dumpLogCommand() *cli.Command {
	return &cli.Command{
		Name:      "dump-log",
		Usage:     "print segments and indexes, like kafka-dump-log.sh",
		ArgsUsage: "[FILE]...",
		Description: `  klogfs dump-log --print-data-log data/orders-0/00000000000000000000.log
  klogfs dump-log --json --since -1h data/orders-0/00000000000000000000.log
  klogfs dump-log --verify-index-only --files data/orders-0/00000000000000000000.index

Takes files that end in .log, .index, .timeindex, .txnindex, .snapshot or .checkpoint. Without --json, the output is that of
Kafka's tool. A TIME looks like 14:00, 15m or yesterday, and is local unless it has a zone.`,
		OnUsageError: usageError,
		Action:       dumpLog,
		Flags:        dumpLogFlags(),
	}
}

func dumpLogFlags() []cli.Flag {
	return slices.Concat(
		group("Select",
			&cli.StringFlag{Name: "files", Usage: "`FILES`: print these segments or indexes, separated by commas"},
			&cli.StringFlag{Name: "since", Usage: "select records at or after `TIME`"},
			&cli.StringFlag{Name: "until", Usage: "select records before `TIME`"},
			&cli.Int64Flag{Name: "from", Value: dump.FirstOffset, DefaultText: "the start", Usage: "select records at or after `OFFSET`"},
			&cli.Int64Flag{Name: "to", Value: dump.NoOffset, DefaultText: "the end", Usage: "select records before `OFFSET`"},
			&cli.Int64Flag{Name: "max-bytes", Value: dump.NoLimit, Usage: "read at most `N` bytes of each segment"},
		),
		group("Output",
			boolFlag("deep-iteration", "print each record, not only each record batch"),
			boolFlag("print-data-log", "also print keys and values"),
			boolFlag("skip-record-metadata", "print only the key and the value of a record"),
			jsonFlag("record or index entry"),
		),
		group("Decode",
			&cli.StringFlag{Name: "key-decoder-class", Value: "string", Usage: "print keys as `NAME`: string, hex or base64"},
			&cli.StringFlag{Name: "value-decoder-class", Value: "string", Usage: "print values as `NAME`: string, hex or base64"},
			boolFlag("offsets-decoder", "decode the records of __consumer_offsets"),
			boolFlag("transaction-log-decoder", "decode the records of __transaction_state"),
			boolFlag("share-group-state-decoder", "decode the records of __share_group_state"),
			boolFlag("cluster-metadata-decoder", "decode the records of __cluster_metadata"),
		),
		group("Check indexes",
			boolFlag("index-sanity-check", "only check them as a broker does when it starts"),
			boolFlag("verify-index-only", "only compare them with their segments"),
			&cli.Int64Flag{Name: "max-message-size", Value: dump.DefaultMaxMessageSize, Usage: "accept record batches of up to `BYTES`"},
		),
	)
}

func dumpLog(c *cli.Context) error {
	names := append(fileList(c.String("files")), c.Args().Slice()...)
	switch {
	case len(names) == 0:
		return usage("dump-log needs --files or an argument, such as data/orders-0/00000000000000000000.log")
	case slices.ContainsFunc(names, location.IsBucket):
		return usage("dump-log reads files: mount the bucket, and give those in its directory raw")
	case open.IsCluster(c.Args().First()) && !strings.HasPrefix(c.Args().First(), "@"): // a directory's name may begin with @
		return usage("dump-log reads files: for the records of a cluster, use klogfs cat")
	}
	o, err := dumpOptions(c)
	if err != nil {
		return err
	}
	// If the reader exits early, as head does, write returns an error instead of killing the
	// process.
	signal.Ignore(syscall.SIGPIPE)
	return dump.Files(c.App.Writer, c.App.ErrWriter, names, o)
}

// fileList splits the list of files like Kafka's tool: only empty names at the end are
// omitted.
func fileList(s string) []string {
	if s = strings.TrimRight(s, ","); s == "" {
		return nil
	}
	return strings.Split(s, ",")
}

func dumpOptions(c *cli.Context) (dump.Options, error) {
	o := dump.Options{
		PrintDataLog:       c.Bool("print-data-log") || c.IsSet("key-decoder-class") || c.IsSet("value-decoder-class"),
		DeepIteration:      c.Bool("deep-iteration"),
		IndexSanityCheck:   c.Bool("index-sanity-check"),
		VerifyIndexOnly:    c.Bool("verify-index-only"),
		SkipRecordMetadata: c.Bool("skip-record-metadata"),
		JSON:               c.Bool("json"),
		From:               c.Int64("from"),
		To:                 c.Int64("to"),
		Escape:             isTerminal(c.App.Writer),
	}
	if c.IsSet("since") || c.IsSet("until") {
		since, until, err := sinceAndUntil(c, time.Now())
		if err != nil {
			return o, err
		}
		o.Times = &dump.Times{Since: since, Until: until}
	}
	messages, errs := messageDecoder(c)
	if o.From >= o.To {
		errs = errors.Join(errs, usage("--from %d is not below --to %d", o.From, o.To))
	}
	if messages != nil {
		o.Messages, o.PrintDataLog = messages, true
	}
	var err error
	if o.Key, err = dump.ParseBytes(c.String("key-decoder-class")); err != nil {
		errs = errors.Join(errs, usage("--key-decoder-class: %v", err))
	}
	if o.Value, err = dump.ParseBytes(c.String("value-decoder-class")); err != nil {
		errs = errors.Join(errs, usage("--value-decoder-class: %v", err))
	}
	if o.MaxBytes, err = positiveInt32(c, "max-bytes"); err != nil {
		errs = errors.Join(errs, err)
	}
	if o.MaxMessageSize, err = positiveInt32(c, "max-message-size"); err != nil {
		errs = errors.Join(errs, err)
	}
	return o, errs
}

// messageDecoders has the decoders of Kafka's internal topics by flag.
var messageDecoders = map[string]dump.Messages{
	"offsets-decoder":           {Known: coordinator.OffsetsType, Key: coordinator.OffsetsKey, Value: coordinator.OffsetsValue},
	"transaction-log-decoder":   {Known: coordinator.TransactionType, Key: coordinator.TransactionKey, Value: coordinator.TransactionValue},
	"cluster-metadata-decoder":  {Value: coordinator.ClusterValue},
	"share-group-state-decoder": {Known: coordinator.ShareType, Key: coordinator.ShareKey, Value: coordinator.ShareValue},
}

// messageDecoder returns the decoder whose flag is given, or nil.
func messageDecoder(c *cli.Context) (*dump.Messages, error) {
	var chosen *dump.Messages
	for flag, decoder := range messageDecoders {
		if !c.Bool(flag) {
			continue
		}
		if chosen != nil {
			return nil, usage("--offsets-decoder, --transaction-log-decoder, --share-group-state-decoder and --cluster-metadata-decoder are for different topics: give only one")
		}
		chosen = &decoder
	}
	return chosen, nil
}

func positiveInt32(c *cli.Context, name string) (int32, error) {
	v := c.Int64(name)
	if v < 0 || v > math.MaxInt32 {
		return 0, usage("--%s %d is not between 0 and %d", name, v, math.MaxInt32)
	}
	return int32(v), nil
}
