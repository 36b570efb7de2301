package txnstate

import (
	"cmp"
	"fmt"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/partition"
)

// ReadStates returns the newest state of each transactional ID in a partition of __transaction_state. It calls damaged for
// what it can't read, and goes on.
func ReadStates(log *partition.Log, damaged func(error)) (map[string]coordinator.TransactionState, error) {
	values := map[string][]byte{} // decoding all of them would take far longer
	c := partition.Cursor{Log: log, Offset: log.LogStartOffset(), End: log.EndOffset(), Damaged: damaged}
	defer c.Close()
	for c.Next(func(r *batch.Record) {
		if r.Value == nil {
			delete(values, string(r.Key))
		} else {
			values[string(r.Key)] = append(values[string(r.Key)][:0], r.Value...)
		}
	}) {
	}
	states := make(map[string]coordinator.TransactionState, len(values))
	for key, value := range values {
		id, isID := coordinator.ParseTransactionalID([]byte(key))
		if s, ok := coordinator.ParseTransactionState([]byte(key), value); ok && isID && s.ProducerID >= 0 {
			states[id] = s
		} else {
			damaged(fmt.Errorf("%s: the record with the key %.100q is not the state of a transaction", log.Name(), key))
		}
	}
	return states, cmp.Or(c.Err, log.Offline())
}
