package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"klogfs/internal/schema"
)

// FindFor is like Find, for the records of a topic. Each context of a registry assigns its own numbers, so it sends the
// subject of the topic's values, and that of its keys, as Confluent's deserializers do.
func (c *Client) FindFor(ctx context.Context, id schema.ID, topic string) (*schema.Schema, error) {
	if id.Number == 0 || id.Global {
		return c.Find(ctx, id)
	}
	var found *schema.Schema
	var last *lookup
	var answer string
	err := c.askAndWarn(ctx, func(s *server) (err error) {
		last = newLookup(s, id)
		found, err = last.pair(ctx, topic)
		answer = cmp.Or(last.firstText, answer)
		return err
	})
	if c.cache != nil && answer != "" {
		c.cache.checkOldCopy(id, answer)
	}
	name := topicID{id: id, topic: topic, answer: answer}
	switch {
	case c.cache == nil:
	case err == nil:
		name.cluster = last.cluster
		c.cache.putFor(name, found)
	case !errors.Is(ctx.Err(), context.Canceled):
		name.cluster = c.servers[0].cluster()
		if cached := c.cache.getFor(name); cached != nil {
			return cached, nil
		}
	}
	return found, err
}

// pair returns what the ID means for the values and the keys of a topic.
func (l *lookup) pair(ctx context.Context, topic string) (*schema.Schema, error) {
	associated, err := l.server.recentAssociations(ctx, topic)
	if err != nil {
		return nil, err
	}
	if len(associated.byField) > 0 {
		l.cluster = associated.cluster
	}
	find := func(o schema.Owner) schema.Meaning { return l.meaning(ctx, o) }
	values := schema.Owner{Topic: topic}
	forValues := values.Associated(associated.of(values), find)
	if errors.As(forValues.Err, new(*failure)) {
		return nil, forValues.Err
	}
	keys := schema.Owner{Topic: topic, Keys: true}
	forKeys := keys.Associated(associated.of(keys), find)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case statusOf(forKeys.Err) == http.StatusForbidden: // the values can still be decoded
		forKeys.Err = fmt.Errorf("for the subject of the keys, registry %s %w", l.server.url, forKeys.Err)
	case errors.As(forKeys.Err, new(*failure)):
		return nil, forKeys.Err
	}
	return schema.OwnedPair(forValues, forKeys)
}

// meaning returns what the ID means for the keys or values of a topic.
func (l *lookup) meaning(ctx context.Context, o schema.Owner) schema.Meaning {
	a, err := l.ask(ctx, o.Subject())
	if err != nil {
		a, err = l.askOtherwise(ctx, o, err)
	}
	if o.Named.Subject == "" {
		a, err = l.preferOwnContext(ctx, o, a, err)
	}
	if err != nil {
		return schema.Meaning{Err: err}
	}
	found, err := l.choose(ctx, a, o)
	if err == nil && o.Keys {
		found.Foreign, err = l.isForeign(ctx, a, o)
	}
	return schema.Meaning{Schema: found, Err: err, Ownership: a.ownership(o)}
}

// askOtherwise looks for the ID after the registry has failed for the owner's subject. If it gets no answer that is safe to
// use, it returns that cause.
func (l *lookup) askOtherwise(ctx context.Context, o schema.Owner, cause error) (*answer, error) {
	status := statusOf(cause)
	isMissing := errors.Is(cause, schema.ErrNotFound) || errors.Is(cause, errNoRegistry)
	switch {
	case !isMissing && status != http.StatusForbidden && status != http.StatusBadRequest && status != http.StatusUnprocessableEntity:
		return nil, cause
	case o.Named.Context != "": // the records may be older than the association
		return l.askIfOwn(ctx, o, cause)
	case status == http.StatusForbidden:
		return l.askWithoutRight(ctx, o, cause)
	}
	// If the URL names a context, the registry looks only in the given subject. Others don't take the parameter.
	a, err := l.ask(ctx, "")
	if err != nil {
		return nil, err
	}
	target, err := l.server.aliasOf(ctx, o.Subject())
	if err == nil && target.Context != "" && target.Context != a.context(o) {
		err = cause
	}
	return a, err
}

// askIfOwn returns the answer for TOPIC-key or TOPIC-value if that has the ID, and else a given error.
func (l *lookup) askIfOwn(ctx context.Context, o schema.Owner, otherwise error) (*answer, error) {
	a, err := l.ask(ctx, o.DefaultSubject())
	if errors.Is(err, schema.ErrNotFound) || err == nil && !a.ownership(o).IsOwn() {
		return nil, otherwise
	}
	return a, err
}

// isForeign reports whether all subjects of an answer were made for other data. The owner may have an alias for one of them.
func (l *lookup) isForeign(ctx context.Context, a *answer, o schema.Owner) (_ bool, err error) {
	ofOtherTopic := func(v schema.Version) bool { return o.Of(v) == schema.OtherTopic }
	if a.isForeign(o) && slices.ContainsFunc(a.versions, ofOtherTopic) {
		o.Named, err = l.server.aliasOf(ctx, o.Subject())
	}
	return a.isForeign(o), err
}

// statusOf returns the HTTP status of a failure, or 0.
func statusOf(err error) int {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.status
	}
	return 0
}
