package coordinator

// TransactionState is the value of a record of __transaction_state (TransactionLogValue).
type TransactionState struct {
	ProducerID int64 `json:"producerId"`
	Status     int8  `json:"transactionStatus"`
}

// PrepareCommit is the Status of a transaction that is committed, while the coordinator writes its markers.
const PrepareCommit = 2

// ParseTransactionState decodes a record of __transaction_state. It returns false for a tombstone, and if the record is
// invalid.
func ParseTransactionState(key, value []byte) (s TransactionState, ok bool) {
	typ, ok1 := prefix(key)
	version, ok2 := prefix(value)
	ok = ok1 && ok2 && unmarshal(recordKind{transactions, typ, true, version}, value[2:], &s)
	return s, ok
}
