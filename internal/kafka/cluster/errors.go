package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/login"
)

var (
	// ErrDenied is returned if an ACL is missing, or a login is rejected. The message tells which.
	ErrDenied = errors.New("access denied")
	// ErrOtherCluster is returned if the ID of the cluster isn't the one that it had at Dial.
	ErrOtherCluster = errors.New("another cluster now has this address")
	// ErrUnknownTopic is the error of a topic that a broker doesn't have.
	ErrUnknownTopic error = kerr.UnknownTopicOrPartition
	// ErrOutOfRange is the error of a fetch of an offset that the leader doesn't have.
	ErrOutOfRange error = kerr.OffsetOutOfRange
	// ErrNoLeader means that no broker leads a partition.
	ErrNoLeader = errors.New("the partition has no leader")
	// ErrThrottled is returned by a fetch that a broker has left empty. The next one waits as long as the broker asks.
	ErrThrottled = errors.New("a quota holds back records")

	errTooOld = errors.New("the broker is too old: klogfs needs Kafka 3.1 or later")
)

// IsTemporary reports whether an error is usual while brokers stop, start or pass on partitions.
func IsTemporary(err error) bool {
	var network net.Error
	return kerr.IsRetriable(err) || errors.Is(err, kerr.FencedLeaderEpoch) || errors.Is(err, ErrNoLeader) || errors.Is(err, ErrThrottled) ||
		errors.As(err, new(*connectionError)) && (errors.As(err, &network) || isHangUp(err))
}

// IsUnanswered reports whether a request has failed without an answer.
func IsUnanswered(err error) bool { return errors.As(err, new(*connectionError)) }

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
	if isHangUp(cause) {
		return e.peer + " closed the connection"
	}
	return fmt.Sprintf("can't reach %s: %v", e.peer, cause)
}

// Unwrap returns the cause.
func (e *connectionError) Unwrap() error { return e.cause }

// isHangUp reports whether the peer closed the connection. Which error that causes depends on timing.
func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// inConfigFile ends advice about client properties.
const inConfigFile = "in the --command-config file"

// explain describes the error of a request that got no answer from a peer.
func (c *Client) explain(peer string, err error) error {
	if invalid, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return explainCertificate(peer, invalid)
	}
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		text := fmt.Sprintf("%s rejected the %s login of user %q: check the user name and password %s", peer, c.config.SASL.Name(), c.config.User, inConfigFile)
		return &refusal{text, []error{ErrDenied}}
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return fmt.Errorf("%s doesn't offer the SASL mechanism %s: change sasl.mechanism %s", peer, c.config.SASL.Name(), inConfigFile)
	case errors.Is(err, kerr.IllegalSaslState):
		return fmt.Errorf("%s doesn't use SASL: check the port, or change security.protocol %s", peer, inConfigFile)
	case errors.Is(err, errTooOld):
		return fmt.Errorf("%s: %w", peer, err)
	}
	return &connectionError{peer, err}
}

// explainCertificate describes why the certificate of a peer was rejected.
func explainCertificate(peer string, err *tls.CertificateVerificationError) error {
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%s has a certificate from the unknown CA %q: set ssl.truststore.location or ssl.ca.location %s",
			peer, err.UnverifiedCertificates[0].Issuer, inConfigFile)
	case errors.As(err, new(x509.HostnameError)):
		return fmt.Errorf("%s: %w: use an address that the certificate lists, or set an empty ssl.endpoint.identification.algorithm %s",
			peer, err.Err, inConfigFile)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		// The original message contains the current time, but a lasting problem must keep its message.
		return fmt.Errorf("%s: the certificate %q is only valid from %s to %s: renew it, or check the clock",
			peer, invalid.Cert.Subject, invalid.Cert.NotBefore.Format(time.RFC3339), invalid.Cert.NotAfter.Format(time.RFC3339))
	}
	return fmt.Errorf("%s: %w", peer, err)
}

// explainDial is like explain, for the first request. Then the address or the configuration may be wrong.
func (c *Client) explainDial(address string, err error) error {
	err = c.explain(address, err)
	op, isOp := errors.AsType[*net.OpError](err)
	switch {
	case !errors.As(err, new(*connectionError)):
		return err
	case isOp && op.Op == "dial":
		return fmt.Errorf("%w: check the address, and that the broker runs", err)
	case isOp && op.Op == "remote error": // a TLS alert
		return fmt.Errorf("%s rejected the connection (%w): check the client certificate, ssl.keystore.location or ssl.certificate.location %s",
			address, op.Err, inConfigFile)
	case isHangUp(err):
		return fmt.Errorf("%w: if that is a broker's port, it may need %s %s", err, alternatives(c.config), inConfigFile)
	}
	return fmt.Errorf("%w: check that this is a broker's port, and security.protocol %s", err, inConfigFile)
}

// alternatives returns the properties to try if a broker closes a new connection without giving a reason.
func alternatives(c login.Config) string {
	switch {
	case c.TLS == nil && c.SASL == nil:
		return "security.protocol=SSL, SASL_SSL or SASL_PLAINTEXT"
	case c.TLS == nil:
		return "security.protocol=SASL_SSL or SSL"
	case c.SASL != nil:
		return "security.protocol=SASL_PLAINTEXT or PLAINTEXT"
	case len(c.TLS.Certificates) == 0: // the alert about a missing certificate can get lost
		return "ssl.keystore.location, or security.protocol=SASL_SSL, SASL_PLAINTEXT or PLAINTEXT"
	}
	return "security.protocol=SASL_SSL, SASL_PLAINTEXT or PLAINTEXT"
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
	user := c.config.User
	if user == "" {
		user = "ANONYMOUS"
	}
	return fmt.Errorf("%w: add an ACL with kafka-acls.sh --add --allow-principal '%s' --operation %s --%s", ErrDenied, strings.ReplaceAll("User:"+user, "'", `'\''`), operation, resource)
}
