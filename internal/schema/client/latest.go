package client

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/schema"
)

// Latest looks for the latest version of a subject, as schema.Lookup describes it. It never uses the cache, because that
// may be outdated.
func (c *Client) Latest(ctx context.Context, subject, topic string) (schema.Lookup, error) {
	var found schema.Lookup
	err := c.askAny(ctx, func(s *server) (err error) {
		if o, ok := schema.OwnerOf(subject, topic); ok {
			found, err = s.latestFor(ctx, o)
		} else {
			found, err = s.latest(ctx, strings.TrimPrefix(subject, schema.Verbatim), topic)
		}
		return err
	})
	return found, err
}

// latestFor looks for the latest version for the keys or values of a topic.
func (s *server) latestFor(ctx context.Context, o schema.Owner) (schema.Lookup, error) {
	all, err := s.askAssociations(ctx, o.Topic)
	if err != nil {
		return schema.Lookup{}, err
	}
	found, err := o.Latest(all.of(o), func(subject string) (schema.Lookup, error) { return s.latest(ctx, subject, o.Topic) })
	if all.areDenied && o.Keys && err == nil && found.ID == 0 && found.Error == "" {
		s.associationsWarning.Do(s.warnOfDeniedAssociations)
	}
	return found, err
}

func (s *server) latest(ctx context.Context, subject, topic string) (schema.Lookup, error) {
	found, err := request(ctx, s, func(ctx context.Context) (sr.SubjectSchema, error) {
		return s.api.SchemaByVersion(ctx, subject, schema.Latest)
	})
	switch {
	case errors.Is(err, schema.ErrNotFound):
		return s.explainMissing(ctx, subject, topic)
	case err != nil:
		return schema.Lookup{}, err
	case found.ID <= 0:
		return schema.Lookup{}, errNoRegistry
	}
	return schema.Lookup{ID: int32(found.ID), Text: found.Schema.Schema}, nil
}

// explainMissing returns the result for a subject without versions. If it is an alias, keys must not become plain text.
func (s *server) explainMissing(ctx context.Context, subject, topic string) (schema.Lookup, error) {
	target, err := s.aliasOf(ctx, subject)
	if err != nil {
		return schema.Lookup{}, err
	}
	if target.Subject != "" {
		return schema.Dangling("an alias", target), nil
	}
	others, _ := optional(ctx, s, s.api.Subjects) // they are only a hint
	return schema.Missing(subject, topic, others), nil
}
