package cli

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/aside"
	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
)

const asOfLayout = "2006-01-02T15:04:05.000Z07:00"

func historyCommand() *cli.Command {
	return &cli.Command{
		Name:      "history",
		Usage:     "list the times that a backup can go back to",
		ArgsUsage: bucketForm,
		Description: `  klogfs history s3://backups/prod
  klogfs history --json s3://backups/prod
  klogfs history --trust-state-times s3://backups/prod

The times are for --as-of. A range can have pauses. Deleted topics and records are listed as long as
the backup keeps them. Of frequent deletions, only some are listed.`,
		Flags: []cli.Flag{
			jsonFlag("range and deletion"), keyFileFlag(), trustFlag(),
			&cli.DurationFlag{Name: "timeout", Value: 30 * time.Second, Usage: "fail after `DURATION` without progress"},
		},
		OnUsageError: usageError,
		Action:       func(c *cli.Context) error { return hintKey(c, historyAction(c)) },
	}
}

// asideEvent is a deletion after which the mirror has set records aside. AsOf is zero if no time opens the state before it.
type asideEvent struct {
	Noticed   time.Time    `json:"noticed"`
	Topic     string       `json:"topic"`
	Reason    aside.Reason `json:"reason"`
	AsOf      time.Time    `json:"asOf,omitzero"`
	Directory string       `json:"directory"`
}

func historyAction(c *cli.Context) error {
	address := location.Address(c.Args().First())
	if c.NArg() != 1 || !location.IsBucket(address) {
		return usage("give one backup as %s, or a copy of its objects: other backups have no earlier states", bucketForm)
	}
	opts, err := bucketOptions(c, nil)
	if err != nil {
		return err
	}
	opts.Log = opts.Doubts
	opts.Doubts = slog.New(slog.DiscardHandler) // Ranges has the same doubts
	store, err := bucket.Connect(c.Context, address, &opts)
	if err != nil {
		return err
	}
	timeline, stop := history.NewTimeline(c.Context, store, opts.Codec, opts.TrustStateTimes)
	defer stop()
	ranges, err := timeline.Ranges(opts.Log)
	if err != nil {
		return err
	}
	for _, r := range ranges {
		text := fmt.Sprintf("%s to %s  %s", r.From.Format(asOfLayout), r.To.Format(asOfLayout), usertext.Count(r.States, "state", "states"))
		if r.Hidden {
			text += ", deleted or overwritten, but kept as versions"
		}
		err = cmp.Or(err, printTextOrJSON(c, text, r))
		opts.AsOf = r.To
	}
	earlier, damage, unchecked := bucket.FindEarlier(c.Context, address, opts)
	if earlier != nil {
		warn(c, "%s: later deletions aren't listed", damage)
		opts.State = earlier
		opts.AsOf = time.Time{}
	}
	d, unread := bucket.OpenStore(c.Context, store, opts)
	if err := cmp.Or(err, unchecked, unread); err != nil {
		return err
	}
	entries, unread := aside.List(d, d.Dir())
	events, undated := findEvents(timeline, entries)
	slices.SortStableFunc(events, compareEvents)
	return errors.Join(printEvents(c, events), undated, unread, d.Close())
}

// findEvents returns the deletions with their times for --as-of. With an error, it still returns the older ones.
func findEvents(timeline *history.Timeline, entries []aside.Entry) (events []asideEvent, err error) {
	var all []asideEvent
	for _, e := range entries {
		times := []time.Time{e.Since}
		for _, span := range slices.Concat(e.Spans...) {
			times = append(times, span.First, span.Last)
		}
		for _, at := range times {
			all = append(all, asideEvent{Noticed: at.Local(), Topic: e.Topic, Reason: e.Reason, Directory: filepath.Base(e.Dir)})
		}
	}
	slices.SortStableFunc(all, func(a, b asideEvent) int { return a.Noticed.Compare(b.Noticed) })
	for _, e := range slices.Compact(all) {
		e.AsOf, err = timeline.Before(e.Noticed, e.isAfter)
		if err != nil {
			return events, err
		}
		events = append(events, e)
	}
	return events, nil
}

// compareEvents puts the older event first. A directory's name has only whole seconds, so within one, the states decide.
func compareEvents(a, b asideEvent) int {
	return cmp.Or(cmp.Compare(a.Noticed.Unix(), b.Noticed.Unix()), a.AsOf.Compare(b.AsOf))
}

// printEvents prints the events of a topic between the same two states as one.
func printEvents(c *cli.Context, events []asideEvent) error {
	var flags string
	if c.Bool("trust-state-times") {
		flags = " --trust-state-times"
	}
	seen := map[string]bool{}
	for _, e := range events {
		text := fmt.Sprintf("%s: %s, noticed %s; ", e.Topic, e.Reason, e.Noticed.Format(time.DateTime))
		advice := "no time opens the state before: see " + e.Directory
		if !e.AsOf.IsZero() {
			advice = "go back with --as-of " + e.AsOf.Format(asOfLayout) + flags
		}
		event := e.Topic + string(e.Reason) + advice
		if seen[event] {
			continue
		}
		seen[event] = true
		if err := printTextOrJSON(c, text+advice, e); err != nil {
			return err
		}
	}
	return nil
}

// isAfter reports whether a state is from before the deletion. Later purges of a topic join the directory of the first.
func (e asideEvent) isAfter(state *format.State) bool {
	isDir := func(d format.Dir) bool { return d.Name == e.Directory }
	hasDir := slices.ContainsFunc(state.Shards, func(s format.Shard) bool { return slices.ContainsFunc(s.Dirs, isDir) })
	return !hasDir || e.Reason == aside.DeletedEarly && state.Time.Before(e.Noticed)
}

func printTextOrJSON(c *cli.Context, text string, value any) error {
	if c.Bool("json") {
		return printJSON(c, value)
	}
	_, err := fmt.Fprintln(c.App.Writer, text)
	return err
}
