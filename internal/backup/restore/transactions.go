package restore

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/txnstate"
)

// readTransactions reads what the coordinator of a store has left. If it was killed, a transaction may be committed in
// __transaction_state, and still lack its marker in some partitions.
func (b *input) readTransactions() {
	if !txnstate.IsUsed(b.medium.Disk(), b.store.LogDirs()) {
		return
	}
	next := txnstate.NextProducerID(b.medium.Disk(), b.store.LogDirs())
	b.cluster.NextProducerID = max(b.cluster.NextProducerID, next)
	if b.inUse {
		return // the states would be outdated at once
	}
	b.transactions, b.unmarked = map[string]coordinator.TransactionState{}, map[int64]logcopy.Outcome{}
	var damaged []string
	for _, log := range b.transactionLogs() {
		intact := true
		states, err := txnstate.ReadStates(log, func(error) { intact = false })
		if err != nil || !intact { // its states may be outdated
			damaged = append(damaged, log.Name())
			continue
		}
		maps.Copy(b.transactions, states)
	}
	warnOf(b.warn, damaged, "leaving out the transactional IDs in %s, because of damage")
	// A copy of a store that was in use has each log from another moment.
	_, err := b.store.RootFile(layout.CleanShutdownFile)
	staggered := err != nil && slices.ContainsFunc(b.store.LogDirs(), func(dir string) bool { return txnstate.IsCopy(b.medium.Disk(), dir) })
	for _, s := range b.transactions {
		switch s.Status {
		case coordinator.Ongoing, coordinator.PrepareAbort:
			if !staggered { // otherwise the outcome stays unknown, which checkTorn refuses
				b.unmarked[s.ProducerID] = logcopy.Aborted
			}
		case coordinator.PrepareCommit:
			if b.unmarked[s.ProducerID] = logcopy.Committed; b.until != nil && s.Updated > *b.until {
				b.unmarked[s.ProducerID] = logcopy.Aborted
			}
		}
	}
	if staggered {
		b.transactions = nil // their producers may have gone on
	}
}

// transactionRecords returns the records for each partition of __transaction_state. They let the producers of a store go on
// with the broker. All transactions are complete there, and a producer whose transaction was aborted is fenced.
//
// From other backups, each transactional.id gets a new producer ID. Its producer may have gone on after the backup's end.
// And if a store was adopted, its logs have markers of coordinator epochs that would fence the new coordinator.
func (r *restore) transactionRecords(now int64) (map[int32][]logcopy.Record, error) {
	t, records := r.topics[naming.TransactionsTopic], map[int32][]logcopy.Record{}
	if t == nil || t.adopted || r.until != nil {
		return records, nil
	}
	for _, id := range slices.Sorted(maps.Keys(r.transactions)) {
		s := r.transactions[id]
		switch s.Status {
		case coordinator.Ongoing:
			s = s.Decided(coordinator.CompleteAbort, s.Epoch+1)
		case coordinator.PrepareAbort, coordinator.PrepareCommit:
			s = s.Completed()
		}
		if s.Epoch == math.MaxInt16 { // the broker would hand it to a producer that aborts, and couldn't raise it again
			continue
		}
		s.Topics, s.Updated = nil, now // otherwise the IDs of an old backup would expire at once
		value, err := s.Value()
		if err != nil {
			return nil, fmt.Errorf("restore the transactional ID %q: %w", id, err)
		}
		number := coordinator.PartitionFor(id, t.partitions)
		records[number] = append(records[number], logcopy.Record{Key: coordinator.TransactionalIDKey(id), Value: value})
	}
	return records, nil
}
