package cli

import (
	"errors"
	"math"
	"os/signal"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/dump"
	"klogfs/internal/kafka/coordinator"
)

func dumpLogCommand() *cli.Command {
	return &cli.Command{
		Name:  "dump-log",
		Usage: "print segments and indexes, like kafka-dump-log.sh",
		Description: `  klogfs dump-log --files data/orders-0/00000000000000000000.log --print-data-log
  klogfs dump-log --files 00000000000000000000.index --verify-index-only
  klogfs dump-log --files 00000000000000000000.log --json --from 500 | jq .value

The command takes files that end in .log, .index, .timeindex, .txnindex, .snapshot or
.checkpoint.

Without --json, the output is the same as that of Kafka's tool. Like that, it reports gaps
between offsets, which are no damage. It counts zeros after a log as damage, which klogfs check
accepts as preallocated space. It lacks the tool's decoder for the metadata of remote logs, and
its messages can differ in wording and order. A few damaged compressed batches can be read only
by Java's libraries, or only by klogfs.

With --json, each record or index entry is an object. A record also has the fields of its
batch. Its headers are pairs of name and value, and bytes that aren't UTF-8 are
{"base64":"..."}. A batch without records has no line.` + exitHelp("dump-log"),
		OnUsageError: usageError,
		Action:       dumpLog,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "files", Usage: "print `FILES`, separated by commas (required)"},
			boolFlag("print-data-log", "also print keys and values"),
			boolFlag("deep-iteration", "print each record, not only each record batch"),
			boolFlag("skip-record-metadata", "print only the key and the value of a record"),
			boolFlag("index-sanity-check", "check indexes as a broker does when it starts, without printing entries"),
			boolFlag("verify-index-only", "compare indexes with their segments, without printing entries"),
			&cli.Int64Flag{Name: "max-bytes", Value: dump.NoLimit, Usage: "read at most `N` bytes of each segment"},
			&cli.Int64Flag{Name: "max-message-size", Value: dump.DefaultMaxMessageSize, Usage: "the maximum size of a record batch, in `BYTES`"},
			&cli.StringFlag{Name: "key-decoder-class", Value: "string", Usage: "how to print keys: string, hex or base64"},
			&cli.StringFlag{Name: "value-decoder-class", Value: "string", Usage: "how to print values: string, hex or base64"},
			boolFlag("offsets-decoder", "decode the records of __consumer_offsets"),
			boolFlag("transaction-log-decoder", "decode the records of __transaction_state"),
			boolFlag("share-group-state-decoder", "decode the records of __share_group_state"),
			boolFlag("cluster-metadata-decoder", "decode the records of __cluster_metadata"),
			boolFlag("json", "print each record or entry as a JSON object, one per line"),
			&cli.Int64Flag{Name: "from", Value: dump.FirstOffset, DefaultText: "the start", Usage: "skip records before `OFFSET`"},
			&cli.Int64Flag{Name: "to", Value: dump.NoOffset, DefaultText: "the end", Usage: "skip records at `OFFSET` and after it"},
		},
	}
}

func dumpLog(c *cli.Context) error {
	if c.NArg() > 0 {
		return usage("unexpected argument %q: give files with --files", c.Args().First())
	}
	if location.IsBucket(c.String("files")) {
		return usage("dump-log reads files: mount the bucket, and give those in its directory raw")
	}
	names := fileList(c.String("files"))
	if len(names) == 0 {
		return usage("dump-log needs --files, for example --files 00000000000000000000.log")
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
