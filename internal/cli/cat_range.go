package cli

import (
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/internal/search"
)

// parseCatRange checks the flags that say which part of the topics cat reads.
func parseCatRange(c *cli.Context, opts *search.Options) (err error) {
	if opts.Partitions, err = parsePartitionRanges(verbatimValues(c, "partition")); err != nil {
		return err
	}
	if err := checkCommitFlag(c); err != nil {
		return err
	}
	if err := checkGroupFlag(c); err != nil {
		return err
	}
	if c.IsSet("offset") {
		if opts.Offsets, err = parseOffsets(c.String("offset")); err != nil {
			return err
		}
	}
	if opts.Latest = c.Bool("latest"); c.IsSet("tail") {
		opts.Tail = new(c.Int64("tail"))
	}
	switch last := opts.Offsets.Last; {
	case opts.Tail != nil && *opts.Tail < 0:
		return usage("--tail %d is less than 0: give the number of records without a sign", *opts.Tail)
	case c.Bool("from-beginning") && opts.Tail != nil:
		return usage("--from-beginning can't be combined with --tail, which starts near the end")
	case c.Bool("from-beginning") && (opts.Offsets.From != nil || last != nil):
		return usage("--from-beginning can't be combined with --offset %s: give only one start", c.String("offset"))
	case opts.Latest && opts.Follow:
		return usage("--latest can't be combined with --follow, because a new record would replace a line that is already printed: " +
			"to see the changes, use --tail 0 --follow")
	case last != nil && *last == 0 && !opts.Follow:
		return usage("--offset %s selects only new records: add --follow, or use --tail for the last ones", c.String("offset"))
	}
	return nil
}

// parsePartitionRanges parses lists such as 0,2 and 0-3.
func parsePartitionRanges(lists []string) (all search.Partitions, _ error) {
	for _, list := range lists {
		for text := range strings.SplitSeq(list, ",") {
			firstText, lastText, isRange := strings.Cut(strings.TrimSpace(text), "-")
			if !isRange {
				lastText = firstText
			}
			first, firstErr := strconv.ParseUint(firstText, 10, 31)
			last, lastErr := strconv.ParseUint(lastText, 10, 31)
			if firstErr != nil || lastErr != nil || last < first {
				return nil, usage("--partition %q is not a number, a list such as 0,2, or a range such as 0-3", list)
			}
			all = append(all, search.PartitionRange{First: int32(first), Last: int32(last)})
		}
	}
	return all, nil
}

func parseOffsets(text string) (o search.Offsets, _ error) {
	isValid := true
	number := func(text string) *int64 {
		n, err := strconv.ParseUint(text, 10, 63)
		isValid = isValid && err == nil
		return new(int64(n))
	}
	switch from, to, isRange := strings.Cut(text, ".."); {
	case isRange:
		if from != "" && from != "beginning" {
			o.From = number(from)
		}
		if to != "" && to != "end" {
			o.To = number(to)
		}
	case text == "beginning":
	case text == "end":
		o.Last = new(int64)
	case strings.HasPrefix(text, "-"):
		o.Last = number(text[1:])
	default:
		o.From = number(text)
	}
	switch {
	case !isValid:
		return o, usage("--offset %q is not an offset such as 100, -10, 100..200, beginning or end; for a time, use --since", text)
	case o.From != nil && o.To != nil && *o.To < *o.From:
		return o, usage("--offset %s ends before it begins", text)
	}
	return o, nil
}
