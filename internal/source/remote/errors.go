package remote

import (
	"errors"
	"fmt"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore"
)

// storeErrors has the error of a store for some answers of a cluster.
var storeErrors = []struct{ answer, err error }{
	{cluster.ErrTooLarge, logstore.ErrTooLarge},
	{cluster.ErrInvalidRecord, logstore.ErrInvalidRecord},
	{cluster.ErrInvalidTopic, logstore.ErrInvalidTopic},
	{cluster.ErrInvalidConfig, logstore.ErrInvalidConfig},
	{cluster.ErrTopicExists, logstore.ErrTopicExists},
	{cluster.ErrUnknownGroup, logstore.ErrUnknownGroup},
	{cluster.ErrOutOfRange, logstore.ErrOffsetOutOfRange},
}

// storeError adds the error of a store to an answer of the cluster, if there is one with the same meaning.
func storeError(answer error) error {
	for _, e := range storeErrors {
		if errors.Is(answer, e.answer) {
			return fmt.Errorf("%w: %w", e.err, answer)
		}
	}
	if errors.Is(answer, cluster.ErrOtherCluster) {
		return fmt.Errorf("%w: mount it again to use that one", answer)
	}
	return answer
}
