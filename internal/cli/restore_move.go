package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/base/usertext"
)

// restoreMoveFlags returns the flags of restore for moving to another cluster.
func restoreMoveFlags() []cli.Flag {
	return []cli.Flag{
		boolFlag("hold-back", "end each partition before its first open transaction"),
		boolFlag("catch-up", "send what the backup has gained; implies --hold-back"),
		boolFlag("final", "with --catch-up: end the move, and list what differs"),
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

// printMove says how old the backup is.
func printMove(w io.Writer, r *restore.RunningReport) {
	m := r.Move
	when := fmt.Sprintf("%s, %v ago", m.Time.Format(time.RFC3339), max(time.Since(m.Time), 0).Round(time.Second))
	switch {
	case r.Backup.Outage != "":
		printLine(w, "klogfs: %s", r.Backup.Outage)
	case m.Time.IsZero():
		printLine(w, "klogfs: the age of the backup is unknown")
	case m.IsMirror:
		printLine(w, "klogfs: the mirror was last up to date at %s", when)
	default:
		printLine(w, "klogfs: the backup was last written at %s", when)
	}
}

// printPassed says what it means for a catch-up if a restore has passed open transactions.
func printPassed(w io.Writer, r *restore.RunningReport) {
	if len(r.Passed) > 0 {
		printLine(w, "klogfs: restored records follow an open transaction in %s: if it commits, --catch-up sends it after them, "+
			"or fails if a key or a group would be wrong; a first restore with --hold-back keeps the order", usertext.Summary(r.Passed))
	}
}

// checkMove completes the checklist of --final. It returns an error if the applications must not start on the target.
func checkMove(ctx context.Context, c *cli.Context, r *restore.RunningReport, journal *replay.Journal) error {
	var err error
	if c.Bool("final") {
		err = checkFinal(ctx, c, r, journal)
	}
	if amid := r.AmidReordered(); len(amid) > 0 {
		return fmt.Errorf("these groups have no exact offset, because the first restore has passed an open transaction: %s: "+
			"let them read on in the old cluster, and catch up again; or %s", usertext.Escape(checklist.Words(amid)), journal.StartOver())
	}
	return err
}

func checkFinal(ctx context.Context, c *cli.Context, r *restore.RunningReport, journal *replay.Journal) error {
	isOver, err := r.Conclude(ctx, func() {
		if r.Move.InUse() {
			printLine(progressLineOf(c), "klogfs: checking that the old cluster gets no more records or commits")
		}
	})
	if err != nil {
		return err
	}
	journal.Moved = journal.Moved || isOver
	var reasons []string
	for _, item := range r.Checklist.Blocking() {
		reasons = append(reasons, usertext.Escape(item.Text))
	}
	switch {
	case len(reasons) == 0:
		return nil
	case isOver:
		return errors.New("the move is over, but " + strings.Join(reasons, "; "))
	}
	return errors.New("the move isn't exact, so don't start the applications yet: " + strings.Join(reasons, "; ") +
		"; when that has changed, run the command again")
}

// printMoved ends a --final that has succeeded.
func printMoved(w io.Writer, r *restore.RunningReport) {
	next := "start the applications on the new cluster"
	if !r.Move.InUse() {
		next = "only a backup that is in use shows later records and commits, so make sure that the old cluster has none; then " + next
	}
	upTo := r.Move.Time.Format(time.RFC3339)
	if n := len(r.Checklist.Warnings()); n > 0 {
		printLine(w, "klogfs: moved up to %s, with %s: go through the list above; %s", upTo, usertext.Count(n, "warning", "warnings"), next)
	} else {
		printLine(w, "klogfs: the move is exact up to %s: %s", upTo, next)
	}
}
