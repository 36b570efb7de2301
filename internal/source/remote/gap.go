package remote

import (
	"context"
	"errors"
	"fmt"

	"klogfs/internal/kafka/cluster"
)

// errNoRecords returns the error for an empty answer before the end of a log.
func errNoRecords(r cluster.Replica) error {
	return fmt.Errorf("%s sent no records: %w", r.Broker, cluster.ErrAgain)
}

// confirmGap returns nil if the log has no batch from an offset up to its end, after a fetch of it has returned none.
//
// The cleaner of older brokers can leave such a gap. But a leader gives the same answer if tiered storage is slow or
// over its quota, or if it can't yet tell where in a segment its high watermark is. So the offset must be on the
// leader's disk, the leader must know of no later record, and it must send an earlier batch but again none for the offset.
func (p *Partition) confirmGap(ctx context.Context, r cluster.Replica, offset, logStart int64) error {
	if !p.topic.freshSettings(ctx).Compact {
		return errNoRecords(r)
	}
	localStart, _, err := p.s.client.ListOffset(ctx, r, cluster.EarliestLocal)
	if err != nil {
		return err
	}
	newest, err := p.newestByTime(ctx, r, logStart)
	if err != nil {
		return err
	}
	if offset < localStart || offset <= newest {
		return errNoRecords(r)
	}
	if newest >= 0 {
		f, err := p.s.fetchFrom(ctx, r, newest, 1, awaitExisting)
		if err != nil || len(f.Batches) == 0 {
			return errUnconfirmedGap(r, err)
		}
	}
	if f, err := p.s.fetchFrom(ctx, r, offset, 1, answerAtOnce); err != nil || len(f.Batches) > 0 || f.End <= offset {
		return errUnconfirmedGap(r, err)
	}
	return nil
}

// errUnconfirmedGap returns the error of confirmGap for a fetch, whose own error may be nil.
func errUnconfirmedGap(r cluster.Replica, cause error) error {
	if cause == nil || errors.Is(cause, cluster.ErrOutOfRange) { // the log start has moved
		return errNoRecords(r)
	}
	return cause
}

// newestByTime returns the offset of the record with the largest timestamp. If that was deleted, it returns the offset
// of the first record, or −1 if there is none.
func (p *Partition) newestByTime(ctx context.Context, r cluster.Replica, logStart int64) (int64, error) {
	offset, _, err := p.s.client.ListOffset(ctx, r, cluster.MaxTimestamp)
	if err == nil && offset < logStart {
		offset, _, err = p.s.client.ListOffset(ctx, r, 0)
	}
	return offset, err
}
