package tree

// End is the end of what can be read of a partition.
type End struct {
	TopicID   string `json:"topicId"`
	Partition int32  `json:"partition"`
	// Start is the log start offset, and Offset the end.
	Start  int64 `json:"start"`
	Offset int64 `json:"offset"`
	// Truncations has the new end of the log for each truncation that the store has seen, oldest first.
	Truncations []int64 `json:"truncations,omitempty"`
	// Error is the reason if Offset is unknown. If Temporary is set, another attempt may succeed.
	Error     string `json:"error,omitzero"`
	Temporary bool   `json:"temporary,omitzero"`
}

// FetchHeader describes the batches in a FetchFile.
type FetchHeader struct {
	// TopicID and the number of Truncations tell whether the batches are from the log that an End has described.
	TopicID     [16]byte
	Truncations int64
	// Next is the offset after the batches, and Size their size in bytes.
	Next, Size int64
	LogStart   int64
}
