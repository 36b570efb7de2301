package cli

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"klogfs/batch"
	"klogfs/internal/base/diagnose"
	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/load"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// produceOptions checks the flags of produce. It returns those for the source apart.
func produceOptions(c *cli.Context) (opts load.Options, store logstore.Options, err error) {
	opts = load.Options{DryRun: c.Bool("dry-run"), AnyCodec: !c.IsSet("compression")}
	opts.FormatIsDefault = !c.IsSet("format") && !c.Bool("json")
	store = logstore.Options{MustExist: true, ReadOnly: opts.DryRun}
	store.Isolation = txn.ReadUncommitted // the newest records show how others write, also behind an open transaction
	if store.Compression, err = batch.ParseCodec(c.String("compression")); err != nil {
		return opts, store, usage("-z %q is not one of none, gzip, snappy, lz4, zstd", c.String("compression"))
	}
	if n := c.Int("partition"); n < 0 || n > math.MaxInt32 {
		return opts, store, usage("-p %d is not the number of a partition: leave it out to choose by key", n)
	} else if c.IsSet("partition") {
		opts.Partition = new(int32(n))
	}
	if opts.Syntax, err = parseSyntax(c); err != nil {
		return opts, store, err
	}
	opts.Force = c.Bool("force")
	opts.Syntax.Force = opts.Force
	opts.KeepPartition = c.Bool("keep-partition")
	return opts, store, checkPartitionFlags(c, opts.Syntax.Format)
}

// checkPartitionFlags refuses flags that would choose partitions in two ways.
func checkPartitionFlags(c *cli.Context, f format.Format) error {
	switch {
	case c.Bool("keep-partition") && f != format.JSONL:
		return usage("--keep-partition needs --format jsonl or --json, whose records have a partition")
	case c.Bool("keep-partition"):
		return refuseFlags(c, "can't be used with --keep-partition", "partition", "partitioner")
	}
	return nil
}

func parseSyntax(c *cli.Context) (s format.Syntax, err error) {
	if strings.EqualFold(c.String("format"), "csv") {
		return s, usage("--format csv is not one of values, jsonl, tsv, decoded: %s", diagnose.CSVRecipe)
	}
	if s.Format, err = parseFormat(c); err != nil {
		return s, err
	}
	if s.Format == format.Rows {
		return s, usage("--format rows is only for reading, because it lacks the exact bytes: copy records with --format jsonl")
	}
	for _, header := range verbatimValues(c, "header") {
		name, value, hasValue := strings.Cut(header, "=")
		if name == "" || !utf8.ValidString(name) {
			return s, usage("-H %q is not NAME=VALUE with a name in UTF-8, such as trace=7f3a", header)
		}
		if hasValueInName(name, value) && !c.Bool("force") {
			name, _, _ = strings.Cut(name, ":") // the rest may be a token
			return s, usage("-H %s:…: write -H %[1]s=VALUE; if the colon is a part of the header's name, add --force", name)
		}
		h := batch.RecordHeader{Key: []byte(name)}
		if hasValue {
			h.Value = []byte(value)
		}
		s.Headers = append(s.Headers, h)
	}
	if s.Format != format.Decoded && c.Bool("avro-json") {
		return s, usage("--avro-json is for --format decoded")
	}
	if !s.Format.Decodes() {
		encoding := []string{"decode", "import-path", "value-schema", "value-message", "key-schema", "key-message"}
		if err := refuseFlags(c, "is for --format decoded and jsonl", encoding...); err != nil {
			return s, err
		}
	}
	if s.Format == format.JSONL || s.Format == format.TSV {
		return s, refuseFlags(c, fmt.Sprintf("is for --format values and decoded: %s has its own keys and nulls", s.Format), "key-separator", "empty-as-null")
	}
	if s.EmptyIsNull = c.Bool("empty-as-null"); c.IsSet("key-separator") {
		s.Separator, err = parseSeparator(c.String("key-separator"))
	}
	return s, err
}

// hasValueInName reports whether -H has got NAME:VALUE, as curl and rpk take it.
func hasValueInName(name, value string) bool {
	_, rest, hasColon := strings.Cut(name, ":")
	lacksValue := strings.Trim(value, "=") == ""                                     // base64 ends with =
	isValue := strings.ContainsAny(rest, ` "&,;?{`) || strings.Contains(rest, "://") // a name may have a colon, or be a URL
	return hasColon && (lacksValue || isValue)
}

var separatorEscape = lazy.Regexp(`\\(x[[:xdigit:]]{0,2}|[tnr\\])`)

// parseSeparator decodes the escapes of -K. A backslash before another character stands for itself.
func parseSeparator(text string) (_ []byte, err error) {
	separator := separatorEscape().ReplaceAllStringFunc(text, func(escape string) string {
		if escape[1] != 'x' {
			return map[byte]string{'t': "\t", 'n': "\n", 'r': "\r", '\\': `\`}[escape[1]]
		}
		c, cause := strconv.ParseUint(escape[2:], 16, 8)
		if cause != nil {
			err = usage(`-K %q lacks the digits after \x, as in \x1f`, text)
		}
		return string([]byte{byte(c)})
	})
	if separator == "" || strings.Contains(separator, "\n") {
		err = usage("-K %q can't be within a line: give one or more bytes other than a newline", text)
	}
	return []byte(separator), err
}

// produceArguments returns the source, the topic and the files.
func produceArguments(c *cli.Context) (from open.Address, topic string, files []string, err error) {
	from, rest, err := parseSource(c)
	if inside, ok := errors.AsType[*open.NotRootError](err); ok {
		err = fmt.Errorf("%w: try klogfs produce %s %s", err, usertext.ShellPath(inside.Point), usertext.ShellWord(cmp.Or(inside.Topic, "TOPIC")))
	}
	switch {
	case slices.ContainsFunc(rest, open.IsCluster):
		return from, "", nil, usage("the cluster must come first: klogfs produce kafka://HOST:PORT TOPIC")
	case err != nil:
		return from, "", nil, err
	case from.Mount != "" && c.IsSet("schemas-topic"):
		return from, "", nil, usage("--schemas-topic is that of the mount: give it to klogfs mount")
	case c.IsSet("topic"):
		topic, err = flaggedTopic(c)
		return from, topic, rest, err
	case len(rest) == 0:
		return from, "", nil, usage("TOPIC is missing")
	}
	if err := layout.ValidateTopic(rest[0]); err != nil {
		return from, "", nil, usage("%v; the topic comes before the files", err)
	}
	return from, rest[0], rest[1:], nil
}

// flaggedTopic returns the value of produce's --topic.
func flaggedTopic(c *cli.Context) (string, error) {
	topic := c.String("topic")
	if source.IsPattern(topic) || strings.Contains(topic, ",") {
		return "", usage("--topic %q: produce stores in one topic, so give its name", topic)
	}
	if err := layout.ValidateTopic(topic); err != nil {
		return "", usage("--topic: %v", err)
	}
	return topic, nil
}
