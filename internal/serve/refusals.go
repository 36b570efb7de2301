package serve

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// A refusal is an error with a code and a message for the client.
type refusal struct {
	code    *kerr.Error
	message string
}

// Error returns the message.
func (r *refusal) Error() string { return r.message }

func refuse(code *kerr.Error, format string, args ...any) error {
	return &refusal{code, fmt.Sprintf(format, args...)}
}

// readOnly is the reason that clients get if the source has no writer. They give up at once if authorization fails, and
// would retry most other errors.
const readOnly = "klogfs only reads these topics: it writes to a store of its own, and only without --read-only"

// mayChange returns an error if clients can't write to a topic, or change it.
func (c *conn) mayChange(topic string) error {
	switch {
	case c.writer == nil:
		return &refusal{kerr.TopicAuthorizationFailed, readOnly}
	case coordinator.IsStateTopic(topic), topic == layout.MetadataTopic:
		return refuse(kerr.InvalidTopicException, "only klogfs itself changes the internal topic %s", topic)
	}
	return nil
}

// mayDelete returns an error with a code if clients can't delete anything.
func (c *conn) mayDelete(code *kerr.Error) error {
	if c.AllowDelete {
		return nil
	}
	return &refusal{code, "clients can delete only if klogfs was started with --allow-delete"}
}

// outcome returns the code and the message for the result of a change. It logs a refusal, because many clients show only
// its code, and many responses have no message.
func (c *conn) outcome(req kmsg.Request, err error) (int16, *string) {
	if err == nil {
		return 0, nil
	}
	code := c.code(err)
	if expected := code == kerr.TopicAlreadyExists.Code || code == kerr.UnknownTopicOrPartition.Code; !expected && !isFailure(code) {
		c.logRefusal(req.Key(), code, err)
	}
	const longest = 1000 // it may quote the client, and a string of the protocol has a limit
	message := err.Error()
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		message = known.Description
	}
	return code, new(strings.ToValidUTF8(message[:min(len(message), longest)], "\uFFFD"))
}

func (c *conn) logRefusal(key, code int16, err error) {
	// The log leaves out repetitions of a message, so each kind has its own.
	c.Log.Warn(kmsg.NameForKey(key)+" refused with "+kerr.TypedErrorForCode(code).Message, slog.String("client", c.client.Host),
		slog.String("client-id", c.client.ID), slog.Any("cause", err))
}

// topicToChange returns a topic that exists, and that clients may change.
func (c *conn) topicToChange(name string) (*source.StoredTopic, error) {
	if err := c.mayChange(name); err != nil {
		return nil, err
	}
	if t := c.source.Catalog(false).ByName[name]; t != nil {
		return t, nil
	}
	return nil, fmt.Errorf("%s: %w", name, logstore.ErrUnknownTopic)
}
