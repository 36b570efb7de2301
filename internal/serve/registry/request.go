package registry

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"klogfs/internal/schema"
)

// A request is that of a client, with the schemas that answer it.
type request struct {
	*http.Request
	query url.Values
	body  []byte
	contents
	// writer is nil if the registry only reads.
	writer *writer
	// isFinal is set if records that couldn't be read don't change a successful answer: an ID keeps its schema.
	isFinal bool
}

// A refusal is an error as a registry sends it. Its code is an HTTP status, or one with two more digits.
type refusal struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

// The codes of Confluent's API.
const (
	codeNoSubject      = 40401
	codeNoVersion      = 40402
	codeNoSchema       = 40403
	codeSubjectDeleted = 40404
	codeSubjectLive    = 40405
	codeVersionDeleted = 40406
	codeVersionLive    = 40407
	codeNoConfig       = 40408
	codeNoMode         = 40409
	codeInvalidSchema  = 42201
	codeInvalidVersion = 42202
	codeInvalidLevel   = 42203
	codeInvalidMode    = 42204
	codeNotPermitted   = 42205
	codeReferenced     = 42206
	codeInvalidSubject = 42208
	codeTooLarge       = 42209
	codeStoreError     = 50001
)

var (
	errLogin    = refuse(http.StatusUnauthorized, "wrong user or password: give those of klogfs's --users as basic.auth.user.info")
	errTooLarge = refuse(http.StatusRequestEntityTooLarge, "the request has more than %d MiB", mostBody>>20)
)

func refuse(code int, format string, args ...any) error {
	return &refusal{code, fmt.Sprintf(format, args...)}
}

// Error returns the message.
func (r *refusal) Error() string { return r.Message }

func (r *refusal) status() int {
	if r.Code > 999 {
		return r.Code / 100
	}
	return r.Code
}

func asRefusal(err error) *refusal {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r
	}
	return &refusal{codeStoreError, err.Error()}
}

// verdict returns the error for the client, given that of a handler. Clients believe "not found" and "latest", so they
// get neither from a topic that wasn't read to its end.
func (r *request) verdict(err error) error {
	if r.unread != nil && (err != nil || !r.isFinal) {
		return r.unread
	}
	if err == nil {
		return nil
	}
	if refused := asRefusal(err); r.hint != "" && refused.status() == http.StatusNotFound {
		return refuse(refused.Code, "%s; %s", refused.Message, r.hint)
	}
	return err
}

// readOnly is the advice for all that would change the registry.
const readOnly = "klogfs only reads schemas: to change them, serve a store with --registry-write, " +
	"or run a real registry on a store and give clients its URL"

// unknown answers the requests that have no route.
func (r *request) unknown() (any, error) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return nil, refuse(http.StatusNotFound, "klogfs's registry has no %.200q", r.URL.Path)
	}
	if r.writer != nil {
		return nil, refuse(codeNotPermitted, "klogfs's registry doesn't take %.20s %.200q", r.Method, r.URL.Path)
	}
	return nil, refuse(codeNotPermitted, readOnly)
}

// flag returns a boolean of the query. Python's client writes True.
func (r *request) flag(name string) bool { return strings.EqualFold(r.query.Get(name), "true") }

// qualify returns a subject. Unless its name has a context, it is in that of a URL that begins with /contexts/.NAME.
func (r *request) qualify(name string) schema.Version {
	context := strings.TrimPrefix(strings.Trim(r.PathValue("context"), ":"), ".")
	return schema.NewVersion(context, name, schema.Latest)
}

// subject returns the subject of the path, or the one for which that is an alias.
func (r *request) subject() schema.Version { return r.Alias(r.qualify(r.PathValue("subject"))) }

// errNoSubject says that a subject has no versions.
func errNoSubject(subject schema.Version) error {
	return refuse(codeNoSubject, "Subject '%.200s' not found.", subject.QualifiedSubject())
}

// hasPrefix reports whether a subject passes the query's subjectPrefix. Without one, those of all contexts do.
func (r *request) hasPrefix(subject schema.Version) bool {
	prefix := r.query.Get("subjectPrefix")
	rest, inAllContexts := strings.CutPrefix(prefix, ":*:")
	if inAllContexts || !r.query.Has("subjectPrefix") && r.PathValue("context") == "" {
		return strings.HasPrefix(subject.Subject, rest)
	}
	wanted := r.qualify(prefix)
	return subject.Context == wanted.Context && strings.HasPrefix(subject.Subject, wanted.Subject)
}

// page returns the part of a list that the query's offset and limit select. It is never nil, which JSON would show as null.
func page[E any](r *request, all []E) []E {
	offset, _ := strconv.Atoi(r.query.Get("offset")) // 0 without one
	all = all[min(max(offset, 0), len(all)):]
	if limit, err := strconv.Atoi(r.query.Get("limit")); err == nil && limit >= 0 {
		all = all[:min(limit, len(all))]
	}
	return append([]E{}, all...)
}
