package coordinator

import (
	"slices"
	"strings"
)

// TransactionState is the value of a record of __transaction_state (TransactionLogValue). Times are in milliseconds.
type TransactionState struct {
	ProducerID int64 `json:"producerId"`
	Epoch      int16 `json:"producerEpoch"`
	Timeout    int32 `json:"transactionTimeoutMs"`
	Status     int8  `json:"transactionStatus"`
	// Topics has the partitions of the transaction until it is complete.
	Topics  []TransactionTopic `json:"transactionPartitions"`
	Updated int64              `json:"transactionLastUpdateTimestampMs"`
	// Started is −1 before the first transaction.
	Started int64 `json:"transactionStartTimestampMs"`

	// Protocol is the version of the transaction protocol. The fields below exist only with EpochPerTransaction.
	Protocol int16 `json:"clientTransactionVersion,omitzero"`
	// PreviousProducerID is the producer of the last transaction.
	PreviousProducerID *int64 `json:"previousProducerId,omitzero"`
	// NextProducerID is set in a decided transaction that has used up the epochs of its producer ID.
	NextProducerID *int64 `json:"nextProducerId,omitzero"`
}

// EpochPerTransaction is the version of the protocol in which the end of a transaction raises the epoch (KIP-890).
const EpochPerTransaction = 2

// Decided returns the state with PrepareCommit or PrepareAbort, and the epoch for the markers.
func (s TransactionState) Decided(status int8, epoch int16) TransactionState {
	return TransactionState{ProducerID: s.ProducerID, Epoch: epoch, Timeout: s.Timeout, Status: status, Topics: s.Topics, Started: s.Started}
}

// Completed returns the state of a decided transaction after its markers.
func (s TransactionState) Completed() TransactionState {
	if s.Status == PrepareCommit {
		s.Status = CompleteCommit
	} else {
		s.Status = CompleteAbort
	}
	s.Topics = nil
	if s.NextProducerID != nil {
		s.PreviousProducerID = new(s.ProducerID)
		s.ProducerID = *s.NextProducerID
		s.Epoch = 0
		s.NextProducerID = nil
	}
	return s
}

// TransactionTopic has the partitions of one topic in a transaction.
type TransactionTopic struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitionIds"`
}

// The values of Status. In PrepareCommit and PrepareAbort, the transaction is decided, and the coordinator writes its markers.
const (
	Empty = iota
	Ongoing
	PrepareCommit
	PrepareAbort
	CompleteCommit
	CompleteAbort
)

// StatusName returns Kafka's name for the status.
func (s TransactionState) StatusName() string {
	if s.Status < 0 || int(s.Status) >= len(stateNames) {
		return "Unknown"
	}
	return stateNames[s.Status]
}

// IsStatusName reports whether a name is that of a status, in any case.
func IsStatusName(name string) bool {
	return slices.ContainsFunc(stateNames, func(known string) bool { return strings.EqualFold(known, name) })
}

// TransactionalIDKey returns the key for a transactional ID, which must not be longer than MaxGroupLength.
func TransactionalIDKey(id string) []byte { return appendName([]byte{0, 0}, id) }

// ParseTransactionalID decodes a key of __transaction_state.
func ParseTransactionalID(key []byte) (id string, ok bool) {
	if typ, ok := prefix(key); !ok || typ != 0 {
		return "", false
	}
	r := reader{b: key[2:]}
	id = r.string(&field{kind: kindString})
	return id, !r.bad
}

// Value encodes the state in version 0, which every broker reads, unless it needs the fields of version 1.
func (s TransactionState) Value() ([]byte, error) {
	if s.Topics == nil && s.Status != Empty {
		s.Topics = []TransactionTopic{} // a broker expects null only for Empty
	}
	if s.Protocol >= EpochPerTransaction {
		return marshal([]byte{0, 1}, recordKind{transactions, 0, true, 1}, s)
	}
	return marshal([]byte{0, 0}, recordKind{transactions, 0, true, 0}, s)
}

// ParseTransactionState decodes a record of __transaction_state. It returns false for a tombstone, and if the record is
// invalid.
func ParseTransactionState(key, value []byte) (s TransactionState, ok bool) {
	typ, ok1 := prefix(key)
	version, ok2 := prefix(value)
	ok = ok1 && ok2 && unmarshal(recordKind{transactions, typ, true, version}, value[2:], &s)
	return s, ok
}
