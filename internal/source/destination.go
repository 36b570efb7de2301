package source

import (
	"context"
	"fmt"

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

// A DestinationOpener is a Source that takes record batches although it is no Store, as a mount does.
type DestinationOpener interface {
	OpenDestination(ctx context.Context, topic string) (Destination, error)
}

// OpenDestination returns a topic to produce to, or ErrUnknownTopic. Its batches get the codec of Options.Compression,
// unless the topic demands another one. If the source was opened with ReadOnly, batches can be encoded, but not stored.
func OpenDestination(ctx context.Context, s Source, topic string) (Destination, error) {
	switch s := s.(type) {
	case DestinationOpener:
		return s.OpenDestination(ctx, topic)
	case Store:
		log, err := s.TopicLog(ctx, topic)
		if err != nil {
			return nil, err
		}
		if to, ok := log.(Destination); ok {
			return to, nil
		}
	}
	return nil, fmt.Errorf("%s takes no record batches", s.Info().Name)
}
