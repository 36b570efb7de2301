package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/batch"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/serve/health"
	"klogfs/internal/serve/transactions"
	"klogfs/internal/source"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/txn"
)

// A closing is a reason for the server to close a connection.
type closing struct {
	// label names it in metrics.
	label, message string
	level          slog.Level
}

// closingLabels has the labels of all reasons, so that each counter exists before it first grows.
var closingLabels = map[string]bool{}

func newClosing(label, message string, level slog.Level) *closing {
	closingLabels[label] = true
	return &closing{label, message, level}
}

// Error returns the message.
func (c *closing) Error() string { return c.message }

var (
	errTooMany       = newClosing("connections", "too many connections: raise --max-connections", slog.LevelWarn)
	errNoMemory      = newClosing("memory", "others need the memory of its request: raise --request-memory", slog.LevelWarn)
	errTooLarge      = newClosing("size", "the request is too large", slog.LevelWarn)
	errIdle          = newClosing("idle", "no request within --idle-timeout", slog.LevelDebug)
	errStalled       = newClosing("stalled", "the client has stopped in the middle of a request or a response", slog.LevelInfo)
	errHalfClosed    = newClosing("stalled", "a slow response has 16 MiB or more, and the client has shut down writing", slog.LevelInfo)
	errMalformed     = newClosing("protocol", "malformed request", slog.LevelWarn)
	errHTTP          = newClosing("protocol", "the client speaks HTTP, but this port is for Kafka's protocol", slog.LevelWarn)
	errUnexpectedTLS = newClosing("tls", "the client speaks TLS: change its security.protocol, or give --tls-cert", slog.LevelWarn)
	errTLS           = newClosing("tls", "TLS handshake", slog.LevelWarn)
	errNoLogin       = newClosing("login", "the client doesn't log in: give it a security.protocol with SASL", slog.LevelWarn)
	errLogin         = newClosing("login", "login refused", slog.LevelWarn)
	errRefusedWrite  = newClosing("write", "records with acks=0 were refused", slog.LevelWarn)
	errSegment       = newClosing("segment", "a segment has changed or failed while it was sent", slog.LevelWarn)
	errBug           = newClosing("bug", "bug in klogfs", slog.LevelError)
)

// handshakeError explains an error of a TLS handshake. A client that just disconnects needs no message.
func handshakeError(err error) error {
	if first, plain := errors.AsType[tls.RecordHeaderError](err); plain && health.IsProbe(first.RecordHeader) {
		return err // it tries again with TLS
	} else if plain {
		return fmt.Errorf("%w: the client doesn't speak TLS: give it a security.protocol with SSL", errTLS)
	}
	if _, known := errors.AsType[*closing](err); known || errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) {
		return err
	}
	return fmt.Errorf("%w: %w", errTLS, err)
}

// codes has Kafka's codes for the errors of a source. The first match counts.
var codes = []struct {
	err  error
	code *kerr.Error
}{
	{partition.ErrOffsetOutOfRange, kerr.OffsetOutOfRange},
	{layout.ErrDeleted, kerr.UnknownTopicOrPartition},
	{layout.ErrClosed, kerr.NotLeaderForPartition},
	{logstore.ErrUnknownTopic, kerr.UnknownTopicOrPartition},
	{status.ErrIncomplete, kerr.TopicAuthorizationFailed}, // after other codes, consumers try again for ever

	{txn.ErrOutOfOrderSequence, kerr.OutOfOrderSequenceNumber},
	{txn.ErrProducerFenced, kerr.InvalidProducerEpoch},
	{txn.ErrInvalidTxnState, kerr.InvalidTxnState},
	{config.ErrInvalidTimestamp, kerr.InvalidTimestamp},
	{config.ErrInvalidRecord, kerr.InvalidRecord},
	{txn.ErrInvalidBatch, kerr.InvalidRecord},
	{produce.ErrTooLarge, kerr.MessageTooLarge},
	{coordinator.ErrNoRoom, kerr.InvalidCommitOffsetSize},

	{logstore.ErrTopicExists, kerr.TopicAlreadyExists},
	{layout.ErrInvalidTopic, kerr.InvalidTopicException},
	{layout.ErrNameTooLong, kerr.InvalidTopicException},
	{config.ErrInvalidConfig, kerr.InvalidConfig},
	{partition.ErrNotDeletable, kerr.PolicyViolation},
	{groups.ErrInvalidGroup, kerr.InvalidGroupID},
	{groups.ErrUnknownGroup, kerr.GroupIDNotFound},
	{groups.ErrNotConsumerGroup, kerr.GroupIDNotFound},
	{source.ErrActiveGroup, kerr.NonEmptyGroup},

	{transactions.ErrInvalidID, kerr.InvalidRequest},
	{transactions.ErrInvalidTimeout, kerr.InvalidTransactionTimeout},
	{transactions.ErrTooMany, kerr.TransactionalIDAuthorizationFailed},
	{transactions.ErrUnknownProducer, kerr.InvalidProducerIDMapping},
	{transactions.ErrFenced, kerr.InvalidProducerEpoch},
	{transactions.ErrInvalidState, kerr.InvalidTxnState},

	{partition.ErrOffline, kerr.KafkaStorageError},
}

// code returns Kafka's code for an error. A client learns nothing but that code, so it logs an error that the source hasn't.
func (c *conn) code(err error) int16 {
	if err == nil {
		return 0
	}
	if known, ok := err.(*kerr.Error); ok { //nolint:errorlint // this package never wraps them
		return known.Code
	}
	if refused, ok := errors.AsType[*refusal](err); ok {
		return refused.code.Code
	}
	for _, known := range codes {
		if errors.Is(err, known.err) {
			return known.code.Code
		}
	}
	if errors.Is(err, context.Canceled) && c.ctx.Err() != nil { // no client gets this code
		return kerr.NotLeaderForPartition.Code
	}
	if batch.IsCorruption(err) {
		return kerr.CorruptMessage.Code
	}
	c.Log.Error("request failed", slog.String("client", c.client.Host), slog.Any("cause", err))
	if errors.Is(err, format.ErrDamaged) {
		return kerr.CorruptMessage.Code
	}
	if _, ofDisk := errors.AsType[syscall.Errno](err); ofDisk || isOutage(err) { // clients try again, for example until the disk has room
		return kerr.KafkaStorageError.Code
	}
	return kerr.UnknownServerError.Code
}

// isOutage reports whether a bucket can't be read now. Credentials can be renewed, too.
func isOutage(err error) bool {
	return errors.Is(err, objects.ErrUnavailable) || errors.Is(err, objects.ErrDenied)
}

// isFailure reports whether a code says that the server has failed, and not the client.
func isFailure(code int16) bool {
	return code == kerr.UnknownServerError.Code || code == kerr.KafkaStorageError.Code || code == kerr.NotLeaderForPartition.Code
}

// groupCode is like code, for an error of reading or storing commits. Clients expect other codes there.
func (c *conn) groupCode(err error) int16 {
	code := kerr.UnknownServerError
	switch {
	case err == nil:
		return 0
	case errors.Is(err, groups.ErrInvalidGroup):
		return kerr.InvalidGroupID.Code
	case errors.Is(err, groups.ErrNotConsumerGroup):
		return kerr.GroupIDNotFound.Code
	case errors.Is(err, produce.ErrTooLarge), errors.Is(err, coordinator.ErrNoRoom):
		code = kerr.InvalidCommitOffsetSize
	case isOutage(err):
		code = kerr.CoordinatorLoadInProgress // clients try again
	}
	c.Log.Error("offsets of groups can't be read or stored", slog.String("client", c.client.Host), slog.Any("cause", err))
	return code.Code
}
