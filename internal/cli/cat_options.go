package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/search"
	"klogfs/internal/search/match"
	"klogfs/internal/search/where"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// catOptions checks the flags of cat. They come before the arguments: if one lacks its value, as in grep --color, it has
// taken an argument.
func catOptions(c *cli.Context) (opts search.Options, err error) {
	opts = search.Options{Limit: c.Int64("max-messages"), Follow: c.Bool("follow")}
	if err := parseCatTimes(c, &opts); err != nil {
		return opts, err
	}
	if err := parseCatRange(c, &opts); err != nil {
		return opts, err
	}
	if opts.Filter, err = parseFilter(c); err != nil {
		return opts, err
	}
	if strings.Contains(c.String("format"), "%") {
		return opts, usage("--format takes values, jsonl, tsv or decoded: for placeholders, use --printf")
	}
	if opts.Format, err = parseFormat(c); err != nil {
		return opts, err
	}
	if opts.Printer, err = newPrinter(c, &opts.Filter); err != nil {
		return opts, err
	}
	if opts.Printer.Template, err = parsePrintf(c, opts.Format); err != nil {
		return opts, err
	}
	if c.Bool("count") {
		opts.Printer = nil
	}
	const leastBuffer, mostBuffer = 1 << 20, 1 << 40
	buffer, err := humanize.ParseBytes(cmp.Or(c.String("buffer-size"), humanize.IBytes(search.DefaultMemory)))
	switch opts.Memory = int64(min(buffer, mostBuffer)); {
	case err != nil || buffer < leastBuffer:
		return opts, usage("--buffer-size %q must be a size of at least 1MiB, such as 2GiB", c.String("buffer-size"))
	case opts.Limit < 0:
		return opts, usage("-n %d is less than 0: for the last records, use --tail %s", opts.Limit, strings.TrimPrefix(fmt.Sprint(opts.Limit), "-"))
	case opts.Follow && c.Bool("count") && !c.IsSet("until") && !c.IsSet("max-messages") && opts.Offsets.To == nil:
		return opts, usage("--count with --follow would never print anything: add --until or -n")
	}
	return opts, nil
}

func parseCatTimes(c *cli.Context, opts *search.Options) (err error) {
	opts.Since, opts.Until, err = sinceAndUntil(c, time.Now())
	if err != nil {
		return err
	}
	opts.Grace, err = parseGrace(c)
	return err
}

func parseFilter(c *cli.Context) (f search.Filter, err error) {
	compile := func(flag string, values []string, files ...string) *match.Pattern {
		p, cause := compilePatterns(c, flag, values, files)
		err = cmp.Or(cause, err)
		return p
	}
	if c.Bool("extended-regexp") && c.Bool("fixed-strings") {
		return f, usage("give only one of -E and -F")
	}
	f = search.Filter{
		Value: compile("grep", verbatimValues(c, "grep"), verbatimValues(c, "file")...), Key: compile("key", verbatimValues(c, "key")), Invert: c.Bool("invert-match"),
	}
	for _, header := range verbatimValues(c, "header") {
		name, expression, ok := strings.Cut(header, "=")
		if !ok {
			return f, usage("--header %q is not NAME=REGEXP, such as trace=7f3a, or trace= for any value", header)
		}
		f.Headers = append(f.Headers, search.Header{Name: name, Value: compile("header", []string{expression})})
	}
	if err == nil {
		f.Where, err = parseWhere(c)
	}
	if err == nil && f.Value == nil && f.Key == nil && f.Headers == nil {
		reason := "needs --grep, --key or --header, or --file for a list"
		if f.Where != nil {
			reason += `; in --where, write (CONDITION) | not, or test("REGEXP"; "i")`
		}
		err = refuseFlags(c, reason, "invert-match", "ignore-case", "fixed-strings", "line-regexp")
	}
	return f, err
}

// parseWhere returns nil without the flag.
func parseWhere(c *cli.Context) (*where.Condition, error) {
	expressions := verbatimValues(c, "where")
	if len(expressions) == 0 {
		return nil, nil
	}
	condition, err := where.Compile(expressions...)
	if err != nil {
		return nil, usage("--where: %v", err)
	}
	return condition, nil
}

// parsePrintf returns nil without the flag.
func parsePrintf(c *cli.Context, f format.Format) (*search.Template, error) {
	if !c.IsSet("printf") {
		return nil, nil
	}
	if c.Bool("json") {
		return nil, usage("--printf can't be combined with --json: for decoded keys and values, use --format decoded")
	}
	if f != format.Values && f != format.Decoded {
		return nil, usage("--printf can't be combined with --format %s: for decoded keys and values, use --format decoded", f)
	}
	template, err := search.ParseTemplate(c.String("printf"))
	if err != nil {
		return nil, usage("--printf: %v", err)
	}
	return template, nil
}

func newPrinter(c *cli.Context, f *search.Filter) (_ *search.Printer, err error) {
	if isConsume(c) { // its lines are for a program
		return new(search.Printer), nil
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
		Prefix: when("prefix", terminal && !c.IsSet("printf")),
		Color:  when("color", terminal && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"),
	}
	p.Escape = terminal || p.Color // as with less -R, colors are for a terminal
	if !f.Invert {
		p.Value, p.Key = f.Value, f.Key
	}
	return p, err
}

// catArguments returns the source and the topics.
func catArguments(c *cli.Context) (open.Address, source.Topics, error) {
	flagged, err := topicsOf(c)
	if err != nil {
		return open.Address{}, nil, err
	}
	from, arguments, err := parseSource(c)
	topics := slices.Concat(source.Topics(arguments), flagged)
	if inside, ok := errors.AsType[*open.NotRootError](err); ok {
		err = fmt.Errorf("%w: try klogfs %s %s %s", err, c.Command.Name, usertext.ShellPath(inside.Point), usertext.ShellWord(cmp.Or(inside.Topic, "*")))
	}
	switch invalid := topics.Validate(); {
	case slices.ContainsFunc(topics, open.IsCluster):
		err = usage("the cluster must come first: klogfs %s kafka://HOST:PORT TOPIC", c.Command.Name)
	case err != nil:
	case len(topics) == 0 && !c.IsSet("group"):
		err = usage("TOPIC is missing: give a name, or '*' for all topics")
	case invalid != nil:
		err = usage("%v", invalid)
	case from.Mount != "":
		err = refuseFlags(c, "is that of the mount: give it to klogfs mount", "schemas-topic")
	}
	return from, topics, err
}

// explainUnknownTopic adds advice to the error for an unknown topic.
func explainUnknownTopic(err error, from open.Address) error {
	unknown, ok := errors.AsType[*search.UnknownTopicError](err)
	if !ok {
		return err
	}
	list := "klogfs topic list " + usertext.ShellPath(from.String())
	tp, notPartition := layout.ParseTopicPartition(strings.TrimSuffix(unknown.Name, "/"))
	switch {
	case strings.Contains(unknown.Name, ","):
		return fmt.Errorf("%w: separate topics with spaces, not commas", err)
	case strings.Contains(unknown.Name, "%"): // as with kcat -f
		return fmt.Errorf("%w: %s", err, printfAdvice)
	case wholeNumber().MatchString(unknown.Name): // as with kcat -c
		return fmt.Errorf("%w: to limit the number of records, use -n %s", err, unknown.Name)
	case notPartition == nil:
		return fmt.Errorf("%w: if you mean a partition, give only its topic, %s; -p %d selects the partition, and %s shows the topics", err, tp.Topic, tp.Partition, list)
	}
	return fmt.Errorf("%w: %s shows the topics; to search for a text, use --grep", err, list)
}
