package restore

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
)

// A transaction is torn if the target has it committed in some partitions only.

// previewTorn refuses torn transactions before anything is copied. It looks at the partitions of all brokers, so that each broker
// of an existing cluster gets the same answer.
func (r *restore) previewTorn(ctx context.Context) error {
	if r.AcceptLoss {
		return nil
	}
	if err := r.previewAll(ctx, r.decided); err != nil {
		return err
	}
	return r.checkTorn(ctx)
}

// previewAll sets part.written, without writing.
func (b *input) previewAll(ctx context.Context, decided logcopy.Decided) error {
	return b.each(ctx, b.withRecords(), func(ctx context.Context, p *part) (err error) {
		p.written, err = p.log.Preview(ctx, decided)
		return err
	})
}

// withRecords returns the partitions of the topics that aren't internal.
func (b *input) withRecords() []*part {
	return slices.DeleteFunc(slices.Clone(b.parts), func(p *part) bool { return isInternal(p.Topic) })
}

// checkTorn returns an error that names the user's choices if a transaction may be torn. With Options.AcceptLoss, it only warns.
// It must also follow a copy, which reads batches that a preview leaves to the producer snapshots.
func (r *restore) checkTorn(ctx context.Context) error {
	reason := r.whyTorn()
	if reason == "" {
		return nil
	}
	if r.AcceptLoss {
		r.Warn(reason)
		return nil
	}
	const accept = "--accept-loss to restore it as it is"
	until, found, err := r.findWholeUntil(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("%s; nothing was restored: give %s, or an earlier --until; the search for that time has failed: %w",
			reason, accept, err)
	case !found:
		return fmt.Errorf("%s; nothing was restored: give %s; no time is known that gives whole transactions with --until", reason, accept)
	}
	return fmt.Errorf("%s; nothing was restored: give %s, or get whole transactions with --until %s",
		reason, accept, time.UnixMilli(until).Format(time.RFC3339Nano))
}

// checkTornOnce is checkTorn, but only warns in a round that goes on. Its first run has chosen the records, and may have sent some.
func (r *round) checkTornOnce(ctx context.Context) error {
	if !r.journal.Resumes {
		return r.checkTorn(ctx)
	}
	if reason := r.whyTorn(); reason != "" {
		r.Warn(reason)
	}
	return nil
}

// whyTorn returns the reason why a transaction may be torn, according to part.written, or "".
func (b *input) whyTorn() string {
	const doubt = "may be committed in some partitions only"
	var cutShort []string
	for _, p := range b.parts {
		if p.written.Torn {
			cutShort = append(cutShort, p.String())
		}
	}
	switch {
	case len(cutShort) > 0:
		return fmt.Sprintf("a transaction that was committed before --until is missing in %s: "+
			"a batch with a later timestamp precedes some of its records", usertext.Summary(cutShort))
	case b.hasUnfinishedCommit:
		return "the cluster hasn't finished a commit, so that transaction " + doubt
	case len(b.damagedStates) > 0:
		return "a transaction " + doubt + ", because of damage in " + usertext.Summary(b.damagedStates)
	case slices.ContainsFunc(b.parts, (*part).lacksMarker) && !b.isWhole():
		return "a transaction is open at the backup's end, and " + doubt
	}
	return ""
}

// lacksMarker reports whether the log doesn't tell how one of its transactions ends.
func (p *part) lacksMarker() bool { return p.written.Ended[logcopy.Unknown] > 0 }

// findWholeUntil returns a late time for Options.Until that gives whole transactions. It tries each time on the backup, because a
// cut before one transaction can tear another one.
func (r *restore) findWholeUntil(ctx context.Context) (until int64, found bool, _ error) {
	const mostTrials = 20
	const rounding = 100 * time.Millisecond // of the mirror's lag, from which each run computes complete
	next := r.Until
	if !r.complete.IsZero() { // only up to that time, the mirror has all partitions of a transaction
		whole := r.complete.Add(-forMarkers - 2*rounding).Truncate(rounding).UnixMilli()
		if next == nil || whole < *next {
			next = &whole
		}
	}
	for range mostTrials {
		isWhole, before, err := r.tryUntil(ctx, next)
		switch {
		case err != nil:
			return 0, false, err
		case isWhole && next != r.Until: // the user's own time has just failed
			return *next, true, nil
		case before <= 0, before == math.MaxInt64, next != nil && before > *next:
			return 0, false, nil
		}
		next = new(before - 1)
	}
	return 0, false, nil
}

// tryUntil previews a restore with another Options.Until, which may be nil. It reports whether all transactions are whole, and
// otherwise returns the timestamp before which the next cut should be, or math.MaxInt64.
func (r *restore) tryUntil(ctx context.Context, until *int64) (isWhole bool, before int64, err error) {
	opts := r.Options
	opts.Until = until
	opts.Warn = func(string) {} // the restore has warned of the same backup
	trial := newRestore(opts)
	trial.input, err = openBackup(ctx, opts)
	if err != nil {
		return false, 0, err
	}
	defer trial.close()
	if err := trial.cut(ctx); err != nil {
		return false, 0, err
	}
	var mu sync.Mutex
	nextCommit := int64(math.MaxInt64) // of the transactions that the cut aborts
	err = trial.previewAll(ctx, func(producer, timestamp int64) (bool, error) {
		isDecided, err := trial.decided(producer, timestamp)
		mu.Lock()
		defer mu.Unlock()
		if !isDecided {
			nextCommit = min(nextCommit, timestamp)
		}
		return isDecided, err
	})
	if err != nil {
		return false, 0, err
	}
	before = math.MaxInt64
	for _, p := range trial.withRecords() {
		before = min(before, p.written.OpenSince)
	}
	if until == nil || trial.whyTorn() != "" {
		return false, before, nil
	}
	isUnsure, err := trial.mayCutCommit(nextCommit)
	return !isUnsure, before, err
}

// mayCutCommit reports whether some markers of a commit may be before the cut, although it aborts that transaction elsewhere.
// nextCommit is the timestamp of the first commit marker after the cut that belongs to an aborted transaction.
func (b *input) mayCutCommit(nextCommit int64) (bool, error) {
	states := b.contents.Topics[naming.TransactionsTopic]
	if states == nil || len(states.Missing()) > 0 { // nothing tells when the coordinator has decided
		return nextCommit <= *b.until+forMarkers.Milliseconds(), nil
	}
	if !slices.ContainsFunc(b.parts, (*part).lacksMarker) {
		return false, nil
	}
	commits, err := b.committing()
	return slices.Contains(slices.Collect(maps.Values(commits)), stillCommitting), err
}
