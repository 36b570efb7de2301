package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
)

var (
	// ErrDenied is returned if an ACL is missing. The message names it.
	ErrDenied = errors.New("access denied")
	// ErrOtherCluster is returned if the ID of the cluster isn't the one that it had at Dial.
	ErrOtherCluster = errors.New("another cluster now has this address")
	// ErrUnknownTopic is the error of a topic that a broker doesn't have.
	ErrUnknownTopic error = kerr.UnknownTopicOrPartition
	// ErrOutOfRange is the error of a fetch of an offset that the leader doesn't have.
	ErrOutOfRange error = kerr.OffsetOutOfRange
	// ErrNoLeader means that no broker leads a partition.
	ErrNoLeader = errors.New("the partition has no leader")

	errTooOld = errors.New("the broker is too old: klogfs needs Kafka 3.1 or later")
)

// IsTemporary reports whether an error is usual while brokers stop, start or pass on partitions.
func IsTemporary(err error) bool {
	var network net.Error
	return kerr.IsRetriable(err) || errors.Is(err, kerr.FencedLeaderEpoch) || errors.Is(err, ErrNoLeader) ||
		errors.As(err, new(*connectionError)) && (errors.As(err, &network) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF))
}

// connectionError is returned if a request got no answer.
type connectionError struct {
	peer  string
	cause error
}

// Error leaves out the local port, so that a lasting problem keeps its message.
func (e *connectionError) Error() string {
	cause := e.cause
	if op := (*net.OpError)(nil); errors.As(cause, &op) {
		cause = op.Err
	}
	if errors.Is(cause, context.DeadlineExceeded) {
		return e.peer + " doesn't answer"
	}
	return fmt.Sprintf("can't reach %s: %v", e.peer, cause)
}

// Unwrap returns the cause.
func (e *connectionError) Unwrap() error { return e.cause }

// explain describes the error of a request that got no answer from a peer.
func (c *Client) explain(peer string, err error) error {
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return fmt.Errorf("%s doesn't accept the user %s with this password: correct them in the file of --command-config", peer, c.config.user)
	case errors.Is(err, errTooOld):
		return fmt.Errorf("%s: %w", peer, err)
	}
	return &connectionError{peer, err}
}

// explainDial is like explain, for the first request. Then the address or the configuration may be wrong.
func (c *Client) explainDial(address string, err error) error {
	err = c.explain(address, err)
	if op := (*net.OpError)(nil); errors.As(err, &op) && op.Op == "dial" {
		return fmt.Errorf("%w: check the address, and that the broker runs", err)
	}
	if errors.As(err, new(*connectionError)) {
		return fmt.Errorf("%w: check that this is a broker's port, and security.protocol in the file of --command-config", err)
	}
	return err
}

// topicError returns the error with a code, or nil. operation is what an ACL must allow on the topic.
func (c *Client) topicError(code int16, operation, topic string) error {
	if code != kerr.TopicAuthorizationFailed.Code {
		return kerr.ErrorForCode(code)
	}
	return c.denied(operation, "topic "+topic)
}

// clusterError is like topicError, for an operation on the cluster.
func (c *Client) clusterError(code int16, operation string) error {
	if code != kerr.ClusterAuthorizationFailed.Code {
		return kerr.ErrorForCode(code)
	}
	return c.denied(operation, "cluster")
}

func (c *Client) denied(operation, resource string) error {
	user := c.config.user
	if user == "" {
		user = "ANONYMOUS"
	}
	return fmt.Errorf("%w: add an ACL with kafka-acls.sh --add --allow-principal 'User:%s' --operation %s --%s", ErrDenied, user, operation, resource)
}
