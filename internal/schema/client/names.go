package client

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/base/lru"
	"klogfs/internal/schema"
)

const (
	// associationsAge is how long readers use the associations of a topic for further IDs.
	associationsAge = time.Second
	// associationsMemory is how many bytes of them are kept.
	associationsMemory = 1 << 20
)

// names is what a server needs to find the subjects of topics.
type names struct {
	// namespace is that of the requests for associations, or "" if none are sent.
	namespace string
	// cluster returns the ID of the cluster whose associations are preferred, or "".
	cluster func() string
	// associated has the last associations of each topic.
	associated lru.Cache[string, associations]

	log *slog.Logger
	// These are for the first request that is denied.
	associationsWarning, contextsWarning sync.Once
}

func newNames(s *settings, cluster func() string, log *slog.Logger) *names {
	n := &names{cluster: cluster, associated: lru.NewShared[string, associations](associationsMemory), log: log}
	if cluster == nil || s.clusterID != "" {
		n.cluster = func() string { return "" }
	}
	if !s.skipsAssociations {
		n.namespace = cmp.Or(s.clusterID, schema.AnyCluster)
	}
	return n
}

// associations are the subjects that a registry names for the keys and values of a topic.
type associations struct {
	byField map[string][]schema.Association
	cluster string
	// areDenied is set if the user may not ask for them.
	areDenied bool
	when      time.Time
}

func (a associations) of(o schema.Owner) schema.Associations {
	return schema.AssociationsFor(a.cluster, a.byField[o.Field()])
}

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
	found := associations{byField: map[string][]schema.Association{}, cluster: s.cluster(), when: time.Now()}
	if s.namespace == "" {
		return found, nil
	}
	type association struct{ Subject, AssociationType, ResourceNamespace string }
	path := "/associations/resources/" + url.PathEscape(s.namespace) + "/" + url.PathEscape(topic)
	query := sr.RawParams(url.Values{"resourceType": {"topic"}})
	list, err := optional(sr.WithParams(ctx, query), s, func(ctx context.Context) ([]association, error) {
		list, err := get[[]association](s, path)(ctx)
		found.areDenied = isDenied(err)
		return list, err
	})
	if err != nil {
		return associations{}, withStrategyAdvice(err)
	}
	size := len(topic)
	for _, a := range list {
		subject := schema.NewVersion("", a.Subject, schema.Latest)
		named := schema.Association{Cluster: cmp.Or(a.ResourceNamespace, schema.AnyCluster), Subject: subject}
		found.byField[a.AssociationType] = append(found.byField[a.AssociationType], named)
		size += len(a.AssociationType) + len(a.Subject) + len(a.ResourceNamespace)
	}
	s.associated.Add(topic, found, int64(size))
	return found, nil
}

const withoutAssociations = "if the registry has none, set " + strategyKey + "=TOPIC in --schema-registry-config"

// withStrategyAdvice completes the failure of a registry that may not know the request for associations.
func withStrategyAdvice(err error) error {
	f, ok := errors.AsType[*failure](err)
	if !ok || f.status != http.StatusInternalServerError {
		return err
	}
	advised := *f
	advised.text += " when asked for associations: " + withoutAssociations
	return &advised
}

func (s *server) warnOfDeniedAssociations() {
	s.log.Warn("keys stay plain text, but an association may name a subject for them: get the right to read associations, or " + withoutAssociations)
}

func isDenied(err error) bool {
	r, ok := errors.AsType[*sr.ResponseError](err)
	return ok && (r.StatusCode == http.StatusUnauthorized || r.StatusCode == http.StatusForbidden)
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
