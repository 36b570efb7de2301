package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/schema"
)

// FindFor is like Find, for the records of a topic. A registry may have given the ID to the schemas of two subjects, and
// answers with either. So FindFor prefers the topic's own subjects.
func (c *Client) FindFor(ctx context.Context, id schema.ID, topic string) (*schema.Schema, error) {
	byID, answered, err := c.find(ctx, id)
	if err != nil || id.Number == 0 || id.Global {
		return byID, err
	}
	var chosen [2]*schema.Schema // nil if the registry doesn't tell
	if answered {
		chosen, err = c.servers[c.first.Load()].choose(ctx, id, topic, byID)
	}
	for i, field := range []string{"-value", "-key"} {
		switch name := (choiceID{id, topic + field, byID.Sum()}); {
		case c.cache == nil:
		case chosen[i] == nil:
			chosen[i] = c.cache.get(name)
		default:
			c.cache.put(name, chosen[i])
		}
	}
	if err != nil && slices.Contains(chosen[:], nil) {
		return nil, schema.Unavailable(fmt.Errorf("its subjects are unknown: registry %s %w", c, err))
	}
	found := *cmp.Or(chosen[0], byID)
	if forKeys := cmp.Or(chosen[1], byID); !forKeys.Equal(&found) {
		found.Key = forKeys
	}
	return &found, nil
}

// choose returns the schemas for the values and for the keys of a topic, or nil for one that the server doesn't tell.
func (s *server) choose(ctx context.Context, id schema.ID, topic string, byID *schema.Schema) (chosen [2]*schema.Schema, err error) {
	found, err := optional(ctx, s, func(ctx context.Context) ([]sr.SubjectVersion, error) {
		return s.api.SchemaVersionsByID(sr.WithParams(ctx, sr.ShowDeleted), int(id.Number))
	})
	if err != nil || len(found) == 0 {
		return chosen, err
	}
	var versions []schema.Version
	for _, v := range found {
		versions = append(versions, schema.NewVersion("", v.Subject, v.Version))
	}
	for i, keys := range []bool{false, true} {
		ownership := func(v schema.Version) schema.Ownership { return schema.OwnershipOf(v.Subject, topic, keys) }
		own := slices.MinFunc(versions, func(a, b schema.Version) int { return schema.CompareSubjects(a.Subject, b.Subject, topic, keys) })
		if chosen[i] = byID; len(versions) > 1 && ownership(own) < schema.Shared {
			if chosen[i], err = s.schemaOf(ctx, own, byID); err != nil {
				return [2]*schema.Schema{}, err
			}
		}
		if keys && !slices.ContainsFunc(versions, func(v schema.Version) bool { return !ownership(v).IsForeign() }) {
			chosen[i] = new(*cmp.Or(chosen[i], byID))
			chosen[i].Foreign = true
		}
	}
	return chosen, nil
}

// schemaOf returns the schema of a version, which is often byID, or nil if the server doesn't tell.
func (s *server) schemaOf(ctx context.Context, v schema.Version, byID *schema.Schema) (*schema.Schema, error) {
	found, err := optional(ctx, s, s.versionGetter(v))
	if err != nil || found.Schema.Schema == "" {
		return nil, err
	}
	if found.Schema.Schema == byID.Text {
		return byID, nil
	}
	root, err := convert(found, v.Context)
	if err != nil {
		return nil, err
	}
	return root.Resolve(func(v schema.Version) (registered, error) { return s.byVersion(ctx, v) })
}

// optional sends a request that not all registries know, and not all users may send. It returns the zero value for such a
// refusal, and an error only if a later request may get an answer.
func optional[T any](ctx context.Context, s *server, send func(context.Context) (T, error)) (T, error) {
	return request(ctx, s, func(ctx context.Context) (none T, _ error) {
		found, err := send(ctx)
		if err != nil && isRefusal(explain(err)) {
			return none, nil
		}
		return found, err
	})
}

func isRefusal(f *failure) bool {
	switch f.status {
	case http.StatusUnauthorized: // the same credentials have just worked for the ID
		return true
	case http.StatusNotImplemented:
		return true
	}
	return !f.outage && !f.temporary
}

// Latest looks for the latest version of a subject. It never uses the cache, because that may be outdated.
func (c *Client) Latest(ctx context.Context, subject, topic string) (schema.Lookup, error) {
	if v := schema.NewVersion("", subject, 0); v.Context != "" { // Find would look for its ID in another context
		return schema.Lookup{}, fmt.Errorf("give only its name, and end the registry's URL in /contexts/.%.100s", v.Context)
	}
	var found schema.Lookup
	err := c.askAny(ctx, func(s *server) (err error) {
		found, err = s.latest(ctx, subject, topic)
		return err
	})
	return found, err
}

func (s *server) latest(ctx context.Context, subject, topic string) (schema.Lookup, error) {
	found, err := request(ctx, s, func(ctx context.Context) (sr.SubjectSchema, error) {
		return s.api.SchemaByVersion(ctx, subject, schema.Latest)
	})
	switch {
	case errors.Is(err, schema.ErrNotFound):
		others, _ := optional(ctx, s, s.api.Subjects) // they are only a hint
		return schema.Missing(subject, topic, others), nil
	case err != nil:
		return schema.Lookup{}, err
	case found.ID <= 0:
		return schema.Lookup{}, errNoRegistry
	}
	return schema.Lookup{ID: int32(found.ID)}, nil
}
