package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/schema"
)

const (
	// anyCluster is the namespace that selects the associations of all clusters.
	anyCluster = "-"
	// associationsAge is how long readers use the associations of a topic for further IDs.
	associationsAge = time.Second
	// associationsMemory is how many bytes of them are kept.
	associationsMemory = 1 << 20
)

// associations are the subjects that a registry names for the keys and values of a topic.
type associations struct {
	byField map[string][]schema.Version
	when    time.Time
}

func (a associations) of(o schema.Owner) []schema.Version { return a.byField[o.Field()] }

// recentAssociations is like askAssociations, but may return the last answer.
func (s *server) recentAssociations(ctx context.Context, topic string) (associations, error) {
	known, ok := s.associated.Get(topic)
	if ok && time.Since(known.when) < associationsAge {
		return known, nil
	}
	return s.askAssociations(ctx, topic)
}

// askAssociations returns those of a topic. A registry that doesn't know the request, or refuses it, has none.
func (s *server) askAssociations(ctx context.Context, topic string) (associations, error) {
	type association struct{ Subject, AssociationType string }
	path := "/associations/resources/" + url.PathEscape(s.namespace) + "/" + url.PathEscape(topic)
	query := sr.RawParams(url.Values{"resourceType": {"topic"}})
	list, err := optional(sr.WithParams(ctx, query), s, get[[]association](s, path))
	if err != nil {
		return associations{}, err
	}
	found := associations{byField: map[string][]schema.Version{}, when: time.Now()}
	size := len(topic)
	for _, a := range list {
		subjects := append(found.byField[a.AssociationType], schema.NewVersion("", a.Subject, schema.Latest))
		found.byField[a.AssociationType] = subjects
		size += len(a.AssociationType) + len(a.Subject)
	}
	for field, subjects := range found.byField {
		found.byField[field] = schema.SortSubjects(subjects)
	}
	s.associated.Add(topic, found, int64(size))
	return found, nil
}

// aliasOf returns the subject for which another one stands, or zero. A registry follows aliases by itself, so this only
// explains its answers.
func (s *server) aliasOf(ctx context.Context, subject string) (schema.Version, error) {
	config, err := optional(ctx, s, get[struct{ Alias string }](s, "/config/"+url.PathEscape(subject)))
	if config.Alias == "" {
		return schema.Version{}, err
	}
	return schema.NewVersion(schema.NewVersion("", subject, 0).Context, config.Alias, schema.Latest), nil
}

// get returns a function that asks for the JSON at a path.
func get[T any](s *server, path string) func(context.Context) (T, error) {
	return func(ctx context.Context) (found T, err error) {
		err = s.api.Do(ctx, http.MethodGet, path, nil, &found)
		return found, err
	}
}

// withSubject returns a context whose requests name a subject, unless it is "".
func withSubject(ctx context.Context, subject string, more ...sr.Param) context.Context {
	return sr.WithParams(ctx, append(more, sr.Subject(subject))...)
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
	case http.StatusUnauthorized: // if the credentials are wrong, the request for the schema fails
		return true
	case http.StatusNotImplemented:
		return true
	}
	return !f.outage && !f.temporary
}
