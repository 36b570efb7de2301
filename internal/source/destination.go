package source

import (
	"context"

	"klogfs/logstore/produce"
)

// A Destination is a topic that takes record batches. It may be a PreparedTarget, too. One goroutine may call Prepare and
// Choose, while a second one stores batches and a third one syncs. It can be used until its source is closed.
type Destination interface {
	// Choose is that of produce.Target.
	Choose(size int) (parts []produce.Log, keyless int, err error)
	// Sync makes all records durable that were stored before the call, unless another process keeps them.
	Sync() error
}

// A LineLog is a partition of a Destination that also takes lines as values. That is faster, because it would have to check
// batches.
type LineLog interface {
	// StoreLines returns how many bytes it has stored. Each line must have its newline, and at most MaxLine bytes.
	StoreLines(ctx context.Context, lines []byte) (int, error)
}

// MaxLine is the size of the longest line for a LineLog.
const MaxLine = 512 << 10
