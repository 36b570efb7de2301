package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/restore"
	"klogfs/internal/restore/replay"
)

// restoreMoveFlags returns the flags of restore for moving to another cluster.
func restoreMoveFlags() []cli.Flag {
	return []cli.Flag{
		boolFlag("hold-back", "end each partition before its first open transaction"),
		boolFlag("catch-up", "send what the backup has gained; implies --hold-back"),
		boolFlag("final", "with --catch-up: fail unless the move is exact"),
		boolFlag("accept-loss", "only warn if unsent records are gone"),
	}
}

// setMoveOptions parses restoreMoveFlags.
func setMoveOptions(c *cli.Context, opts *restore.RunningOptions) error {
	opts.CatchUp = c.Bool("catch-up")
	opts.HoldBack = c.Bool("hold-back")
	opts.Final = c.Bool("final")
	opts.AcceptLoss = c.Bool("accept-loss")
	switch {
	case c.Bool("final") && !opts.CatchUp:
		return usage("--final needs --catch-up")
	case c.Bool("final") && c.IsSet("as-of"):
		return usage("--final needs the newest state, so it excludes --as-of")
	case c.IsSet("until") && (opts.CatchUp || opts.HoldBack):
		return usage("--until fixes the end of a restore, so it excludes --catch-up and --hold-back")
	}
	return nil
}

// reasonToWait says why a restore waits for a running mirror.
func reasonToWait(c *cli.Context) string {
	if c.Bool("catch-up") || c.Bool("hold-back") {
		return "until it has all that its cluster has now"
	}
	return "so that transactions are whole"
}

// printMove says how old the backup is, and what keeps the target from being its equal.
func printMove(w io.Writer, r *restore.RunningReport) {
	m := r.Move
	when := fmt.Sprintf("%s, %v ago", m.Time.Format(time.RFC3339), max(time.Since(m.Time), 0).Round(time.Second))
	switch {
	case m.Time.IsZero():
		printLine(w, "klogfs: the age of the backup is unknown")
	case m.IsMirror:
		printLine(w, "klogfs: the mirror was last up to date at %s", when)
	default:
		printLine(w, "klogfs: the backup was last written at %s", when)
	}
	for _, line := range unfinishedMove(r) {
		printLine(w, "klogfs: %s", line)
	}
}

// unfinishedMove describes what a later catch-up may still bring.
func unfinishedMove(r *restore.RunningReport) (lines []string) {
	m := r.Move
	if m.Held.Transactions > 0 {
		lines = append(lines, fmt.Sprintf("held back %s for %s in %s", usertext.Count(m.Held.Records, "record", "records"),
			usertext.Count(m.Held.Transactions, "open transaction", "open transactions"), usertext.Summary(m.HeldIn)))
	}
	if m.PendingCommits > 0 {
		offsets := usertext.Count(m.PendingCommits, "offset of a group", "offsets of groups")
		lines = append(lines, fmt.Sprintf("held back %s in open transactions", offsets))
	}
	if len(r.Ahead) > 0 {
		lines = append(lines, "these groups are ahead of the restored records, and would read some twice: "+summarizeGroups(r.Ahead))
	}
	return append(lines, m.Doubts...)
}

func summarizeGroups(groups []string) string {
	words := make([]string, len(groups))
	for i, group := range groups {
		words[i] = usertext.ShellWord(group)
	}
	return usertext.Summary(words)
}

// printPassed says what it means for a catch-up if a restore has passed open transactions.
func printPassed(w io.Writer, r *restore.RunningReport) {
	if len(r.Passed) > 0 {
		printLine(w, "klogfs: restored records follow an open transaction in %s: if it commits, --catch-up sends it after them, "+
			"or fails if a key or a group would be wrong; a first restore with --hold-back keeps the order", usertext.Summary(r.Passed))
	}
}

// checkMove returns an error if a group can't get an exact offset, and otherwise that of checkFinal.
func checkMove(ctx context.Context, c *cli.Context, r *restore.RunningReport, journal *replay.Journal) error {
	if amid := r.AmidReordered(); len(amid) > 0 {
		return fmt.Errorf("these groups have no exact offset, because the first restore has passed an open transaction: %s: "+
			"let them read on in the old cluster, and catch up again; or %s", usertext.Escape(summarizeGroups(amid)), journal.StartOver())
	}
	if !c.Bool("final") {
		return nil
	}
	if len(r.Outdated) > 0 && !c.Bool("accept-loss") {
		return fmt.Errorf("the move isn't exact, because the target has offsets of these groups that the backup no longer has: %s: "+
			"delete them with klogfs groups --delete-offsets, or keep them with --accept-loss", usertext.Escape(summarizeGroups(r.Outdated)))
	}
	if err := checkFinal(ctx, progressLineOf(c), r); err != nil {
		return err
	}
	journal.Moved = true
	return checkShareGroups(r.Move)
}

// checkFinal returns an error if applications wouldn't go on at exactly their next records.
func checkFinal(ctx context.Context, w io.Writer, r *restore.RunningReport) (err error) {
	reasons := unfinishedMove(r)
	for _, item := range r.Checklist.Blocking() {
		reasons = append(reasons, item.Text)
	}
	if len(r.Move.Active) > 0 {
		reasons = append(reasons, "these groups have members in the old cluster: "+summarizeGroups(r.Move.Active)+staleMembersAdvice(r.Move))
	}
	if len(r.Left) > 0 {
		reasons = append(reasons, "these groups were left alone: "+summarizeGroups(slices.Collect(maps.Keys(r.Left))))
	}
	if len(reasons) == 0 {
		if r.Move.InUse() {
			printLine(w, "klogfs: checking that the old cluster gets no more records or commits")
		}
		reasons, err = r.Move.Confirm(ctx)
	}
	if err != nil {
		return fmt.Errorf("check that the applications have stopped: %w; run the command again", err)
	}
	if len(reasons) == 0 {
		return nil
	}
	return errors.New("the move isn't exact, so don't start the applications yet: " + usertext.Escape(strings.Join(reasons, "; ")) +
		"; when they have stopped on both clusters and their transactions have ended, run the command again")
}

// staleMembersAdvice says how to get past the saved members of a store, which leave only while it has a listener.
func staleMembersAdvice(m *restore.MoveReport) string {
	if !m.IsStore {
		return ""
	}
	return " (if the store is mounted without --listen, unmount it)"
}

// finishRestore ends a run that has sent all its records.
func finishRestore(ctx context.Context, c *cli.Context, r *restore.RunningReport, journal *replay.Journal) error {
	inexact := checkMove(ctx, c, r, journal)
	if err := cmp.Or(journal.Finish(), skippedDamage(&r.Backup), inexact); err != nil || !c.Bool("final") {
		return err
	}
	except := ""
	if c.Bool("accept-loss") {
		except = ", except for the accepted losses"
	}
	next := "start the applications on the new cluster"
	if !r.Move.InUse() {
		next = "only a backup that is in use shows later records and commits, so make sure that the old cluster has none; then " + next
	}
	printLine(progressLineOf(c), "klogfs: the move is exact up to %s%s: %s", r.Move.Time.Format(time.RFC3339), except, next)
	return nil
}

// checkShareGroups returns an error if share groups read the moved topics. No later run changes that.
func checkShareGroups(m *restore.MoveReport) error {
	if len(m.ShareGroups) == 0 {
		return nil
	}
	return fmt.Errorf("the move is exact except for these share groups, whose state can't be restored: %s: "+
		"set their offsets with kafka-share-groups.sh --reset-offsets before you start them", usertext.Escape(summarizeGroups(m.ShareGroups)))
}
