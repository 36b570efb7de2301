package cluster

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// These errors are returned, together with Kafka's own, if a broker refuses a request.
var (
	// ErrTooFewReplicas is returned while a partition has fewer replicas in sync than min.insync.replicas.
	ErrTooFewReplicas = errors.New("too few replicas are in sync")
	// ErrTooLarge is returned for a record batch that is over the topic's limit.
	ErrTooLarge = errors.New("too large")
	// ErrInvalidRecord is returned for a record that the topic's configuration doesn't allow.
	ErrInvalidRecord = errors.New("invalid record")
	// ErrSequence is returned if the leader doesn't have the producer's previous batch.
	ErrSequence = errors.New("unexpected sequence number")
	// ErrInvalidTopic is returned for a name that no topic may have, and for a write to an internal topic.
	ErrInvalidTopic = errors.New("invalid topic")
	// ErrTopicExists is returned for a topic or partition that was created before.
	ErrTopicExists = errors.New("topic exists")
	// ErrInvalidConfig is returned for an invalid configuration, or number of partitions or replicas.
	ErrInvalidConfig = errors.New("invalid configuration")
	// ErrPolicy is returned if the configuration of the cluster or the topic forbids an operation.
	ErrPolicy = errors.New("not allowed")
	// ErrUnknownGroup is returned for a group that doesn't exist.
	ErrUnknownGroup = errors.New("unknown group")
	// ErrActiveGroup is returned for a change of a group's offsets while consumers use them.
	ErrActiveGroup = errors.New("the group has active members: stop its consumers first")
)

// refusals has the error of this package for some of Kafka's.
var refusals = map[error]error{
	kerr.NotEnoughReplicas: ErrTooFewReplicas, kerr.NotEnoughReplicasAfterAppend: ErrTooFewReplicas,
	kerr.MessageTooLarge: ErrTooLarge, kerr.RecordListTooLarge: ErrTooLarge,
	kerr.InvalidRecord: ErrInvalidRecord, kerr.InvalidTimestamp: ErrInvalidRecord,
	kerr.OutOfOrderSequenceNumber: ErrSequence, kerr.UnknownProducerID: ErrSequence, kerr.InvalidProducerEpoch: ErrSequence,
	kerr.InvalidTopicException: ErrInvalidTopic, kerr.TopicAlreadyExists: ErrTopicExists,
	kerr.InvalidConfig: ErrInvalidConfig, kerr.InvalidPartitions: ErrInvalidConfig, kerr.InvalidReplicationFactor: ErrInvalidConfig,
	kerr.PolicyViolation: ErrPolicy, kerr.TopicDeletionDisabled: ErrPolicy,
	kerr.UnsupportedForMessageFormat: ErrUnsupported, kerr.UnsupportedVersion: ErrUnsupported,
	kerr.GroupIDNotFound: ErrUnknownGroup,
	kerr.UnknownMemberID: ErrActiveGroup, kerr.NonEmptyGroup: ErrActiveGroup, kerr.GroupSubscribedToTopic: ErrActiveGroup,
	kerr.RebalanceInProgress: ErrActiveGroup, kerr.IllegalGeneration: ErrActiveGroup, kerr.StaleMemberEpoch: ErrActiveGroup,
}

// refusal is an error with a text of its own, which also is some other errors.
type refusal struct {
	text string
	is   []error
}

func (r *refusal) Error() string { return r.text }

// Unwrap returns the errors that this one is.
func (r *refusal) Unwrap() []error { return r.is }

// codeError returns the error for a code, or nil.
func codeError(code int16) error {
	err := kerr.ErrorForCode(code)
	switch kind := refusals[err]; {
	case errors.Is(err, kerr.OffsetNotAvailable): // Kafka's text doesn't say that this can last
		return &refusal{"OFFSET_NOT_AVAILABLE: the new leader doesn't yet know where the log ends: " +
			"if fewer replicas than min.insync.replicas are in sync, start the missing brokers", []error{err}}
	case kind == nil:
		return err
	case errors.Is(kind, ErrActiveGroup): // Kafka's text is about unknown members
		return kind
	default:
		return &refusal{err.Error(), []error{kind, err}}
	}
}

// withMessage returns an error whose text is the broker's own message, if it has sent one.
func withMessage(err error, message *string) error {
	known, ok := errors.AsType[*kerr.Error](err)
	if !ok || text(message) == "" {
		return err
	}
	return &refusal{fmt.Sprintf("%s: %s", known.Message, *message), []error{err}}
}
