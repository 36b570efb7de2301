package remote

import (
	"errors"
	"fmt"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore"
)

// Errors that only a cluster has.
var (
	// ErrTimeout is returned if an operation hasn't succeeded within Options.Timeout.
	ErrTimeout = errors.New("timed out")
	// ErrTooFewReplicas is returned instead if a partition had fewer replicas in sync than min.insync.replicas.
	ErrTooFewReplicas = cluster.ErrTooFewReplicas
	// ErrDenied is returned if an ACL is missing, or the cluster rejects the login.
	ErrDenied = cluster.ErrDenied
	// ErrForbidden is returned if the cluster allows nobody to do something.
	ErrForbidden = cluster.ErrPolicy
	// ErrActiveGroup is returned for a change of a group's offsets while consumers use them.
	ErrActiveGroup = cluster.ErrActiveGroup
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
