package cli

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/timestamp"
	"klogfs/internal/base/usertext"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/txn"
)

// These flags say how mount, cat and follow read records.

func isolationFlag() cli.Flag {
	return &cli.StringFlag{Name: "isolation", Value: "read_committed", Usage: "`LEVEL`: read_uncommitted also shows aborted and open transactions"}
}

func onCorruptFlag() cli.Flag {
	return &cli.StringFlag{Name: "on-corrupt", Value: "stop", Usage: "`ACTION`: stop at a damaged batch, or skip it"}
}

func acceptLossFlag() cli.Flag {
	return boolFlag("accept-loss", "read what is there, even if records or commits are missing")
}

// setLossOptions applies --accept-loss. With --as-of, a running mirror completes no topic for the reader.
func setLossOptions(c *cli.Context, opts *logstore.Options) {
	opts.AcceptLoss = c.Bool("accept-loss")
	opts.ReadsOnce = opts.ReadsOnce || c.IsSet("as-of")
}

func skipsCorrupt(c *cli.Context) (bool, error) {
	v := c.String("on-corrupt")
	if v != "stop" && v != "skip" {
		return false, usage("--on-corrupt %q is not one of stop, skip", v)
	}
	return v == "skip", nil
}

func decodeMemoryFlag() cli.Flag {
	return &cli.StringFlag{Name: "decode-memory", Value: "256MiB", Usage: "decompress at most `BYTES` at a time"}
}

// readOptions returns the options of a store for these flags.
func readOptions(c *cli.Context) (logstore.Options, error) {
	isolation, err := txn.ParseIsolation(c.String("isolation"))
	if err != nil {
		return logstore.Options{}, usage("--isolation: %v", err)
	}
	if !c.IsSet("isolation") {
		if isolation, err = clientIsolation(c); err != nil {
			return logstore.Options{}, err
		}
	}
	skip, err := skipsCorrupt(c)
	if err != nil {
		return logstore.Options{}, err
	}
	const least = 1 << 20
	decodeMemory, err := humanize.ParseBytes(c.String("decode-memory"))
	if err != nil || decodeMemory < least {
		return logstore.Options{}, usage("--decode-memory %q must be a size of at least 1MiB, such as 256MiB", c.String("decode-memory"))
	}
	return logstore.Options{Isolation: isolation, SkipCorrupt: skip, DecodeBudget: int64(decodeMemory)}, nil
}

func formatFlag() cli.Flag {
	return &cli.StringFlag{Name: "format", Value: "values", Usage: "`FORMAT`: what a line has: values, jsonl, tsv, decoded, or rows for queries"}
}

// inputFormatFlag is formatFlag for a command that produces.
func inputFormatFlag() cli.Flag {
	return &cli.StringFlag{Name: "format", Value: "values", Usage: "`FORMAT`: what a line has: values, jsonl, tsv or decoded"}
}

// jsonlFlag returns --json for a command that prints or reads records.
func jsonlFlag() cli.Flag { return boolFlag("json", "the same as --format jsonl") }

// parseFormat returns the format that --format or --json names.
func parseFormat(c *cli.Context) (format.Format, error) {
	if c.Bool("json") {
		if c.IsSet("format") && c.String("format") != format.JSONL.String() {
			return 0, usage("--json means --format jsonl, so it can't be combined with --format %q", c.String("format"))
		}
		return format.JSONL, nil
	}
	for f := range format.Count {
		if f.String() == c.String("format") {
			return f, nil
		}
	}
	return 0, usage("--format %q is not one of values, jsonl, tsv, decoded, rows", c.String("format"))
}

// timeFlag returns the value of a flag in milliseconds since 1970. It warns about a time in the future.
func timeFlag(c *cli.Context, name string, now time.Time) (int64, error) {
	ms, err := parseTimeFlag(c, name, now)
	future := timestamp.Future(c.String(name), ms, now)
	switch follows := c.Command.Name == "follow" || c.Bool("follow"); {
	case future == "":
	case follows && name == "until": // that is its usual purpose
		note(c, "--%s %s", name, future)
	default:
		warn(c, "--%s %s", name, future)
	}
	return ms, err
}

// parseTimeFlag is like timeFlag, for a caller that refuses a time in the future. It warns about an unlikely number.
func parseTimeFlag(c *cli.Context, name string, now time.Time) (int64, error) {
	ms, err := timestamp.Parse(c.String(name), now)
	if err != nil {
		return 0, usage("--%s %v", name, err)
	}
	if warning := timestamp.Warning(c.String(name)); warning != "" {
		warn(c, "--%s %s", name, warning)
	}
	return ms, nil
}

// sinceAndUntil returns --since and --until in milliseconds since 1970. A flag that isn't given sets no limit.
func sinceAndUntil(c *cli.Context, now time.Time) (since, until int64, err error) {
	since = math.MinInt64
	until = math.MaxInt64
	if c.IsSet("since") {
		since, err = timeFlag(c, "since", now)
	}
	if err == nil && c.IsSet("until") {
		until, err = timeFlag(c, "until", now)
	}
	if err == nil && until < since {
		err = usage("--until %s is before --since %s", c.String("until"), c.String("since"))
	}
	return since, until, err
}

// checkTopicsMatch returns the error of cat if a name or a pattern selects none of the topics that exist.
func checkTopicsMatch(topics source.Topics, existing []string, from open.Address) error {
	for _, name := range topics {
		if !slices.ContainsFunc(existing, source.Topics{name}.Has) {
			return fmt.Errorf("%w: klogfs topic list %s shows the topics", &search.UnknownTopicError{Name: name}, usertext.ShellPath(from.String()))
		}
	}
	return nil
}
