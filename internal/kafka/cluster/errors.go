package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/tunnel"
	"klogfs/internal/kafka/wire"
)

var (
	// ErrDenied is returned if an ACL is missing, or a login is rejected. The message tells which.
	ErrDenied = errors.New("access denied")
	// ErrOtherCluster is returned if the ID of the cluster isn't the one that it had at Dial.
	ErrOtherCluster = errors.New("another cluster now has this address")
	// ErrRebootstrap is returned if a broker or a proxy tells the client to begin again at its seeds (KIP-1102).
	ErrRebootstrap error = kerr.RebootstrapRequired
	// ErrUnknownTopic is the error of a topic that a broker doesn't have.
	ErrUnknownTopic error = kerr.UnknownTopicOrPartition
	// ErrOutOfRange is the error of a fetch of an offset that the leader doesn't have.
	ErrOutOfRange error = kerr.OffsetOutOfRange
	// ErrNoLeader means that no broker leads a partition.
	ErrNoLeader = errors.New("the partition has no leader")
	// ErrThrottled is returned by the fetch of a Session that a broker has left empty. The next one waits as long as the broker asks.
	ErrThrottled = errors.New("a quota holds back records")

	errController = errors.New("this is the port of a controller: give that of a broker")
	errTooOld     = errors.New("the broker is too old: klogfs needs version 4 of Fetch and of Metadata, as in Kafka 0.11")
)

// LacksACL reports whether a request was denied although the login has worked. Only that is worth remembering.
func LacksACL(err error) bool { return errors.Is(err, ErrDenied) && !errors.As(err, new(*login.Error)) }

// IsUnanswered reports whether a request has failed without an answer.
func IsUnanswered(err error) bool { return errors.As(err, new(*connectionError)) }

// metadataError is the cause of a connectionError if the answer to Metadata has only an error code.
type metadataError struct{ error }

// Unwrap returns Kafka's error for the code.
func (e *metadataError) Unwrap() error { return e.error }

func isMetadataError(err error) bool { return errors.As(err, new(*metadataError)) }

// connectionError is returned if a request got no answer.
type connectionError struct {
	peer  string
	cause error
}

// Error leaves out the local port, so that a lasting problem keeps its message.
func (e *connectionError) Error() string {
	cause := e.cause
	if op := (*net.OpError)(nil); errors.As(cause, &op) {
		if cause = op.Err; op.Op == "dial" && errors.As(cause, new(*tunnel.Error)) {
			return fmt.Sprintf("can't reach %s: %v", e.peer, cause)
		}
	}
	if errors.Is(cause, wire.ErrTooManyLogins) {
		return fmt.Sprintf("%s: %v", e.peer, cause)
	}
	if isMetadataError(cause) {
		return fmt.Sprintf("%s gives no metadata: %v", e.peer, cause)
	}
	if errors.Is(cause, context.DeadlineExceeded) {
		return e.peer + " doesn't answer"
	}
	if wire.IsHangUp(cause) {
		return e.peer + " closed the connection"
	}
	return fmt.Sprintf("can't reach %s: %v", e.peer, cause)
}

// Unwrap returns the cause.
func (e *connectionError) Unwrap() error { return e.cause }

// inConfigFile ends advice about client properties.
const inConfigFile = "in the client's configuration file"

// explain describes the error of a request that got no answer from a peer.
func (c *Client) explain(peer string, err error) error {
	if failed, ok := errors.AsType[*login.Error](err); ok {
		return loginError(peer, failed)
	}
	if rejected, ok := errors.AsType[*wire.Rejection](err); ok {
		return loginError(peer, c.config.Rejected(peer, rejected.Reason))
	}
	switch {
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return fmt.Errorf("%s doesn't offer the SASL mechanism %s: change sasl.mechanism %s", peer, c.config.SASL().Name(), inConfigFile)
	case errors.Is(err, kerr.IllegalSaslState):
		return fmt.Errorf("%s doesn't use SASL: check the port, or change security.protocol %s", peer, inConfigFile)
	case errors.Is(err, ErrUnsupported):
		return err
	case errors.Is(err, errTooOld), errors.Is(err, errController):
		return fmt.Errorf("%s: %w", peer, err)
	}
	return &connectionError{peer, err}
}

// loginError describes a connection that has ended before its first request.
func loginError(peer string, err *login.Error) error {
	text, kinds := err.Error(), []error{err}
	if err.AboutServer {
		text = peer + ": " + text
	}
	if err.Denied {
		kinds = append(kinds, ErrDenied)
	}
	return &refusal{text, kinds}
}

// explainDial is like explain, for the first request. Then the address or the configuration may be wrong.
func (c *Client) explainDial(address string, err error) error {
	err = c.explain(address, err)
	op, isOp := errors.AsType[*net.OpError](err)
	switch {
	case !errors.As(err, new(*connectionError)), errors.As(err, new(*tunnel.Error)), errors.Is(err, wire.ErrTooManyLogins):
		return err
	case isMetadataError(err):
		return err
	case isOp && op.Op == "dial":
		return fmt.Errorf("%w: check the address, and that the broker runs", err)
	case wire.IsHangUp(err):
		return fmt.Errorf("%w: if that is a broker's port, it may need %s %s; klogfs serve also closes the connections of other users",
			err, c.config.Alternatives(), inConfigFile)
	}
	return fmt.Errorf("%w: check that this is a broker's port, and security.protocol %s", err, inConfigFile)
}

// topicError returns the error with a code, or nil. operation is what an ACL must allow on the topic.
func (c *Client) topicError(code int16, operation, topic string) error {
	if code != kerr.TopicAuthorizationFailed.Code {
		return codeError(code)
	}
	return c.deniedTopic(operation, topic)
}

// clusterError is like topicError, for an operation on the cluster.
func (c *Client) clusterError(code int16, operation string) error {
	if code != kerr.ClusterAuthorizationFailed.Code {
		return codeError(code)
	}
	return c.denied(operation, "cluster")
}

func (c *Client) deniedTopic(operation, topic string) error {
	return c.denied(operation, "topic "+usertext.ShellWord(topic))
}

func (c *Client) deniedGroup(operation, group string) error {
	return c.denied(operation, "group "+usertext.ShellWord(group))
}

// denied returns the error for a missing ACL. A name in resource must be quoted for a shell.
func (c *Client) denied(operation, resource string) error {
	return fmt.Errorf("%w: %s", ErrDenied, c.config.Grant(operation, resource))
}
