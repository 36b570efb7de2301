package coordinator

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

// Value encodes the state in version 0, which every broker reads.
func (s TransactionState) Value() ([]byte, error) {
	if s.Topics == nil && s.Status != Empty {
		s.Topics = []TransactionTopic{} // a broker expects null only for Empty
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
