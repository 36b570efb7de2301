package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/kafka/login"
	"klogfs/internal/schema"
)

const (
	// maxResponse is the most bytes of a response. JSON needs more bytes than the schema in it.
	maxResponse = 2 * schema.MaxSize
	// maxRedirects is the most redirects of one request.
	maxRedirects = 5
)

// A server is one address of a registry.
type server struct {
	url  string // without user and password
	api  *sr.Client
	http *http.Client
	*pacer
	*names
	// triesOnce is set if requests aren't repeated, because another server may answer.
	triesOnce bool
}

// newServer returns the server with one of the URLs of some settings.
func newServer(s *login.Renewed[*settings], index int) (*server, error) {
	address := public(s.Get().urls[index])
	client := &http.Client{Transport: loggedIn{s, index}, CheckRedirect: checkRedirect}
	api, err := sr.NewClient(sr.URLs(address), sr.UserAgent("klogfs"), sr.HTTPClient(client))
	return &server{url: address, api: api, http: client, pacer: newPacer()}, err
}

// checkRedirect keeps passwords, tokens and client certificates from other servers.
func checkRedirect(r *http.Request, via []*http.Request) error {
	if first := via[0].URL; r.URL.Scheme != first.Scheme || r.URL.Host != first.Host {
		return failf("redirects to %.100q: use that address if it is the registry", r.URL.Scheme+"://"+r.URL.Host)
	}
	if len(via) > maxRedirects {
		return failf("redirects too often: check the URL")
	}
	return nil
}

type registered = schema.Registered[schema.Version]

func (s *server) byID(ctx context.Context, id schema.ID) (registered, error) {
	if id.Number == 0 {
		return s.byGUID(ctx, id.String())
	}
	if id.Global && compatiblePath().MatchString(s.url) {
		return s.byGlobalID(ctx, id.Number)
	}
	found, err := request(ctx, s, get[contract](s, fmt.Sprint("/schemas/ids/", id.Number)))
	if err != nil {
		return registered{}, err
	}
	return convert(found, "")
}

// contract is a schema with all of its rules. The library drops those for the whole payload.
type contract struct {
	sr.Schema
	// Subject is one that has the schema. Only some registries add it to the answer for an ID.
	Subject string          `json:"subject"`
	RuleSet json.RawMessage `json:"ruleSet"`
}

// versionGetter returns a function that asks for a version, which may be deleted.
func (s *server) versionGetter(v schema.Version) func(context.Context) (contract, error) {
	send := get[contract](s, fmt.Sprintf("/subjects/%s/versions/%d", url.PathEscape(v.QualifiedSubject()), v.Number))
	return func(ctx context.Context) (contract, error) { return send(sr.WithParams(ctx, sr.ShowDeleted)) }
}

func (s *server) byGUID(ctx context.Context, guid string) (registered, error) {
	found, err := request(ctx, s, func(ctx context.Context) (contract, error) {
		found, err := get[contract](s, "/schemas/guids/"+guid)(ctx)
		if isUnknownPath(err) { // The registry is older than GUIDs.
			err = schema.ErrNotFound
		}
		return found, err
	})
	if err != nil {
		return registered{}, err
	}
	if len(found.References) == 0 {
		return convert(found, "")
	}
	// A GUID is valid in all contexts, but references are relative to the one that has the schema.
	ids, err := request(ctx, s, func(ctx context.Context) ([]sr.ContextID, error) { return s.api.SchemaIDsByGUID(ctx, guid) })
	if err != nil && !errors.Is(err, schema.ErrNotFound) {
		return registered{}, err
	}
	if len(ids) == 0 {
		return convert(found, "")
	}
	first := slices.MinFunc(ids, func(a, b sr.ContextID) int { return strings.Compare(a.Context, b.Context) })
	return convert(found, strings.TrimPrefix(first.Context, "."))
}

func (s *server) byVersion(ctx context.Context, v schema.Version) (registered, error) {
	found, err := request(ctx, s, s.versionGetter(v))
	switch {
	case errors.Is(err, schema.ErrNotFound):
		return registered{}, v.NotFound()
	case err != nil:
		return registered{}, err
	}
	return convert(found, v.Context)
}

// convert returns a schema whose references are relative to a context.
func convert(s contract, context string) (registered, error) {
	if s.Schema.Schema == "" {
		return registered{}, errNoRegistry
	}
	r := registered{Type: schema.Type(s.Type.String()), Text: s.Schema.Schema, Encrypted: schema.Encrypts(s.RuleSet)}
	for _, ref := range s.References {
		r.Links = append(r.Links, schema.Link[schema.Version]{Name: ref.Name, To: schema.NewVersion(context, ref.Subject, ref.Version)})
	}
	return r, nil
}

// request calls send, and again after a temporary failure. It returns schema.ErrNotFound, a *failure, or the error of ctx.
func request[T any](ctx context.Context, s *server, send func(context.Context) (T, error)) (result T, err error) {
	pace := s.repeat
	if s.triesOnce {
		pace = s.once
	}
	f := pace(ctx, func(ctx context.Context) *failure {
		result, err = send(ctx)
		if err == nil || isNotFound(err) {
			return nil
		}
		return explain(err)
	})
	switch {
	case f != nil && ctx.Err() != nil:
		return result, ctx.Err()
	case f != nil:
		return result, f
	case err != nil:
		return result, schema.ErrNotFound
	}
	return result, nil
}
