package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/match"
	"klogfs/internal/search"
	"klogfs/internal/timestamp"
	"klogfs/logstore"
)

// The exit codes of cat are those of grep.
const (
	exitNothingFound = 1
	exitTrouble      = 2
)

func catCommand() *cli.Command {
	return &cli.Command{
		Name:      "cat",
		Usage:     "print or search whole topics, in the order of time",
		ArgsUsage: "LOGDIR[,LOGDIR...]|MOUNTPOINT|kafka://HOST:PORT TOPIC|GLOB...",
		Description: `Examples:
  klogfs cat kafka://localhost:9092 orders
  klogfs cat --since 14:00 --until 14:05 --key '^c42$' /mnt/log 'order*'
  klogfs cat --since -1h -i --grep error /var/lib/kafka/data logs
  klogfs cat --follow --since now --header trace=7f3a --format jsonl /mnt/log '*'

Reads all partitions of the topics, and prints the record with the earliest timestamp first.
The records of a partition keep their order. The command changes nothing and needs no
mount, and log directories may be in use. A GLOB leaves out Kafka's internal topics unless
it begins with an underscore.

A REGEXP is an extended regular expression, as for grep -E, without back-references. A
record must match --grep, --key and each --header. A TIME looks like 14:00,
2026-12-17T14:00, -15m or now.

On a terminal, each line begins with the time, the partition and the offset. In a pipe, the
lines are the same as in the files values, records.jsonl and records.tsv of a mount.

Exit codes: 0 a record was found, 1 no record was found, 2 an error occurred.`,
		OnUsageError: usageError,
		Action:       catAction,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "since", Usage: "select records with a timestamp at or after `TIME`"},
			&cli.StringFlag{Name: "until", Usage: "select records with a timestamp before `TIME`"},
			&cli.DurationFlag{Name: "grace", DefaultText: "no limit", Usage: "assume that timestamps in a partition are out of order by at most `DURATION`, to stop reading soon after --until and to print rare matches sooner"},
			&cli.StringSliceFlag{Name: "grep", Aliases: []string{"e"}, KeepSpace: true, Usage: "select records whose value matches `REGEXP`, or one of several"},
			&cli.StringSliceFlag{Name: "key", KeepSpace: true, Usage: "select records whose key matches `REGEXP`, or one of several"},
			&cli.StringSliceFlag{Name: "header", KeepSpace: true, Usage: "select records with a header that matches `NAME=REGEXP`"},
			boolFlag("ignore-case", "ignore the case of letters in patterns", "i"),
			boolFlag("extended-regexp", "take patterns as regular expressions, which is the default", "E"),
			boolFlag("fixed-strings", "take patterns as plain text, not as regular expressions", "F"),
			boolFlag("invert-match", "select the records that don't match", "v"),
			&cli.StringFlag{Name: "format", Value: "values", Usage: "how to print records: values, jsonl or tsv"},
			boolFlag("count", "print only the number of selected records", "c"),
			&cli.Int64Flag{Name: "max-messages", Aliases: []string{"n"}, DefaultText: "all", Usage: "exit after the first `N` selected records"},
			boolFlag("follow", "wait for new records, partitions and topics", "f"),
			&cli.StringFlag{Name: "color", Value: "auto", Usage: "when to highlight matches: auto, always or never"},
			&cli.StringFlag{Name: "prefix", Value: "auto", Usage: "when to begin lines with time, partition and offset: auto, always or never"},
			isolationFlag(), onCorruptFlag(), decodeMemoryFlag(),
		}, clientFlags()...),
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
	opts, err := catOptions(c)
	if err != nil {
		return 0, err
	}
	// A search has little live data, so the garbage collector would run all the time. These pages are never touched.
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
	return found, err
}

func runSearch(ctx context.Context, c *cli.Context, opts search.Options, out *catOutput) (found int64, err error) {
	source, err := openCatSource(c, opts.Topics, out.report)
	if err != nil {
		return 0, err
	}
	defer closeSoon(source.close) //nolint:errcheck // it was only read
	if c.IsSet("max-messages") && opts.Limit == 0 {
		return 0, nil
	}
	opts.SkipCorrupt, opts.Report, opts.Timeout = source.skipCorrupt, out.report, c.Duration("timeout") // a mount sets it
	s := search.New(source, opts, out)
	out.search.Store(s)
	found, err = s.Run(ctx)
	return found, source.explain(err)
}

func catOptions(c *cli.Context) (opts search.Options, err error) {
	opts = search.Options{Topics: c.Args().Tail(), Limit: c.Int64("max-messages"), Follow: c.Bool("follow")}
	// The flags come first: if one lacks its value, as in grep --color, it has taken an argument.
	if err := parseCatTimes(c, &opts); err != nil {
		return opts, err
	}
	if opts.Filter, err = parseFilter(c); err != nil {
		return opts, err
	}
	if opts.Printer, err = newPrinter(c, &opts.Filter); err != nil {
		return opts, err
	}
	if c.Bool("count") {
		opts.Printer = nil
	}
	switch {
	case opts.Limit < 0:
		return opts, usage("-n %d is less than 0", opts.Limit)
	case opts.Follow && c.Bool("count") && !c.IsSet("until") && !c.IsSet("max-messages"):
		return opts, usage("--count with --follow would never print anything: add --until or -n")
	}
	return opts, checkCatArguments(c.Args().First(), opts.Topics)
}

func checkCatArguments(source string, topics search.Topics) error {
	switch {
	case len(splitList(source)) == 0:
		return usage("cat needs a log directory, a mount point or kafka://HOST:PORT, and a topic")
	case slices.ContainsFunc(topics, isCluster):
		return usage("the cluster must come first: klogfs cat kafka://HOST:PORT TOPIC")
	case len(topics) == 0:
		return cmp.Or(checkMountRoot(source), usage("TOPIC is missing: give a name, or '*' for all topics"))
	case topics.Validate() != nil:
		return usage("%v", topics.Validate())
	}
	return nil
}

func parseCatTimes(c *cli.Context, opts *search.Options) (err error) {
	now := time.Now()
	parse := func(flag string, fallback int64) int64 {
		if !c.IsSet(flag) {
			return fallback
		}
		ms, cause := timestamp.Parse(c.String(flag), now)
		if cause != nil {
			err = usage("--%s %v", flag, cause)
		}
		return ms
	}
	opts.Since, opts.Until = parse("since", math.MinInt64), parse("until", math.MaxInt64)
	if c.IsSet("grace") {
		opts.Grace = new(c.Duration("grace"))
	}
	switch {
	case err != nil:
		return err
	case opts.Until < opts.Since:
		return usage("--until %s is before --since %s", c.String("until"), c.String("since"))
	case c.Duration("grace") < 0:
		return usage("--grace %v is less than 0", *opts.Grace)
	}
	return nil
}

func parseFilter(c *cli.Context) (f search.Filter, err error) {
	compile := func(flag string, expressions ...string) *match.Pattern {
		if len(expressions) == 0 {
			return nil
		}
		p, cause := match.Compile(expressions, match.Options{IgnoreCase: c.Bool("ignore-case"), Fixed: c.Bool("fixed-strings")})
		if cause != nil {
			err = usage("--%s: %v", flag, cause)
		}
		return p
	}
	if c.Bool("extended-regexp") && c.Bool("fixed-strings") {
		return f, usage("give only one of -E and -F")
	}
	f = search.Filter{Value: compile("grep", c.StringSlice("grep")...), Key: compile("key", c.StringSlice("key")...), Invert: c.Bool("invert-match")}
	for _, header := range c.StringSlice("header") {
		name, expression, ok := strings.Cut(header, "=")
		if !ok {
			return f, usage("--header %q is not NAME=REGEXP; write %[1]s= for any value", header)
		}
		f.Headers = append(f.Headers, search.Header{Name: name, Value: compile("header", expression)})
	}
	if err == nil && f.Value == nil && f.Key == nil && f.Headers == nil {
		err = refuseFlags(c, "needs --grep, --key or --header", "invert-match", "ignore-case", "fixed-strings")
	}
	return f, err
}

var formats = map[string]logstore.Format{"values": logstore.FormatValues, "jsonl": logstore.FormatJSONL, "tsv": logstore.FormatTSV}

func newPrinter(c *cli.Context, f *search.Filter) (_ *search.Printer, err error) {
	format, ok := formats[c.String("format")]
	if !ok {
		return nil, usage("--format %q is not one of values, jsonl, tsv", c.String("format"))
	}
	when := func(flag string, auto bool) bool {
		value := c.String(flag)
		if value != "auto" && value != "always" && value != "never" {
			err = usage("--%s %q is not one of auto, always, never", flag, value)
		}
		return value == "always" || value == "auto" && auto
	}
	terminal := isTerminal(c.App.Writer)
	p := &search.Printer{
		Format: format, Escape: terminal, Prefix: when("prefix", terminal),
		Color: when("color", terminal && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"),
	}
	if !f.Invert {
		p.Value, p.Key = f.Value, f.Key
	}
	return p, err
}
