package client

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"

	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// A script is a registry with an answer for each path and subject. An answer of digits is an HTTP status.
type script struct {
	mu       sync.Mutex
	answers  map[string]string
	requests int
}

func (s *script) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	answer, ok := s.answers[strings.TrimSpace(r.URL.Path+" "+r.URL.Query().Get("subject"))]
	var status int
	if _, err := fmt.Sscan(answer, &status); err == nil {
		respond(status, "")(w, r)
	} else if ok {
		respond(http.StatusOK, answer)(w, r)
	} else {
		respond(http.StatusNotFound, `{"error_code":40403}`)(w, r)
	}
}

const associationsOfT = "/associations/resources/-/t"

// inContexts has the ID 1 for the values of t in the context .eu, and for another topic in the default context. Its answers
// for an ID don't name the subject.
func inContexts(changes map[string]string) *script {
	s := &script{answers: map[string]string{
		"/schemas/ids/1":                  `{"schema":"default"}`,
		"/schemas/ids/1/versions":         `[{"subject":"other-value","version":1}]`,
		"/schemas/ids/1 t-key":            `{"schema":"default"}`,
		"/schemas/ids/1/versions t-key":   `[{"subject":"other-value","version":1}]`,
		"/schemas/ids/1 t-value":          `{"schema":"eu","references":[{"name":"r","subject":"r","version":1}]}`,
		"/schemas/ids/1/versions t-value": `[{"subject":":.eu:t-value","version":1}]`,
		"/subjects/r/versions/1":          `{"schema":"default-part"}`,
		"/subjects/:.eu:r/versions/1":     `{"schema":"eu-part"}`,
		"/schemas/ids/1 :.a:s":            `{"schema":"a","subject":":.a:s"}`,
		"/schemas/ids/1 :.b:s":            `{"schema":"b","subject":":.b:s"}`,
		"/subjects/:.a:s/versions/latest": `{"schema":"a","id":1}`,
	}}
	maps.Copy(s.answers, changes)
	return s
}

func associate(field string, subjects ...string) string {
	var list []string
	for _, subject := range subjects {
		list = append(list, fmt.Sprintf(`{"associationType":%q,"subject":%q}`, field, subject))
	}
	return "[" + strings.Join(list, ",") + "]"
}

// meanings describes what the ID 1 means for the values and the keys of a topic.
func meanings(t *testing.T, c *Client, topic string) string {
	pair, err := c.FindFor(t.Context(), one, topic)
	if err != nil {
		return fmt.Sprintf("unavailable: %t, %v", errors.Is(err, format.ErrUnavailable), err)
	}
	describe := func(s *schema.Schema, err error) string {
		if err != nil {
			return err.Error()
		}
		text := s.Text
		for _, r := range s.References {
			text += "+" + r.Text
		}
		if s.Foreign {
			text += " (foreign)"
		}
		return text
	}
	return describe(pair.For(false)) + " | " + describe(pair.For(true))
}

// Keys and values each get the schema of their subject's context, or an error. They never get that of another context.
func TestFindForSendsSubjects(t *testing.T) {
	type changes = map[string]string
	const usual = "eu+eu-part | default (foreign)"
	for name, tt := range map[string]struct {
		changes changes
		want    string // its start
	}{
		"contexts":                  {nil, usual},
		"associations need a login": {changes{associationsOfT: "401"}, usual},
		"associations are denied":   {changes{associationsOfT: "403"}, usual},
		"associations are unknown":  {changes{associationsOfT: "405"}, usual},
		"associations fail":         {changes{associationsOfT: "503"}, "unavailable: true"},
		"keys are associated":       {changes{associationsOfT: associate("key", ":.a:s", ":.a:s")}, "eu+eu-part | a"},
		"older than an association": {changes{associationsOfT: associate("value", ":.c:s")}, usual},
		"not in the association":    {changes{associationsOfT: associate("key", ":.c:s")}, "eu+eu-part | not found"},
		"one association has it":    {changes{associationsOfT: associate("value", ":.a:s", ":.c:s")}, "a | "},
		"two associations have it":  {changes{associationsOfT: associate("value", ":.a:s", ":.b:s")}, "the values of t have several associations"},
		"keys have an alias":        {changes{"/config/t-key": `{"alias":"other-value"}`}, "eu+eu-part | default."},
		"alias into a context":      {changes{"/schemas/ids/1 t-key": "400", "/config/t-key": `{"alias":":.c:s"}`}, "unavailable: true"},
		"subjects are refused":      {changes{"/schemas/ids/1 t-key": "422"}, usual},
		"keys are denied":           {changes{"/schemas/ids/1 t-key": "403"}, "eu+eu-part | for the subject of the keys"},
		"associations crash":        {changes{associationsOfT: "500"}, "unavailable: true"},
		"the parameter is unknown":  {changes{"/schemas/ids/1 t-value": "404"}, "default | default (foreign)"},
		"keys fail":                 {changes{"/schemas/ids/1 t-key": "500"}, "unavailable: true"},
		"only the record's subject is allowed": {
			changes{"/schemas/ids/1 t-value": "403", "/schemas/ids/1/versions": `[{"subject":"shop.Order","version":1}]`}, "default | default.",
		},
	} {
		c := mustNew(t, Config{URLs: serve(t, inContexts(tt.changes)).URL})
		if got := meanings(t, c, "t") + "."; !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// A registry whose URL names a context finds an ID only in the given subject, so klogfs asks again without one.
func TestFindForWithoutSubject(t *testing.T) {
	c := mustNew(t, Config{URLs: serve(t, inContexts(nil)).URL})
	if got, want := meanings(t, c, "other"), "default | default (foreign)"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A copy serves only its topic. One for the bare number is left to OldCopy.
func TestCacheKeepsContextsApart(t *testing.T) {
	server := serve(t, inContexts(nil))
	cfg := Config{URLs: server.URL, CacheDir: t.TempDir()}
	check(t, mustNew(t, cfg), one, "default")
	want := meanings(t, mustNew(t, cfg), "t")
	server.Close()
	if got := meanings(t, mustNew(t, cfg), "t"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := meanings(t, mustNew(t, cfg), "other"); !strings.HasPrefix(got, "unavailable: true") {
		t.Errorf("another topic got %s", got)
	}
}

// An ID takes three requests, and keys and values share those for references.
func TestRequestsOfALookup(t *testing.T) {
	const answer = `{"schema":"s","subject":"t-value","references":[{"name":"r","subject":"r","version":1}]}`
	registry := inContexts(map[string]string{
		"/schemas/ids/1 t-value": answer, "/schemas/ids/1 t-key": answer, "/schemas/ids/1/versions t-value": `[{"subject":"t-value","version":1}]`,
	})
	meanings(t, mustNew(t, Config{URLs: serve(t, registry).URL}), "t")
	registry.mu.Lock()
	defer registry.mu.Unlock()
	const associations, id, reference = 1, 3, 1
	if registry.requests != associations+id+reference {
		t.Errorf("got %d requests", registry.requests)
	}
}

// A subject counts as missing, which makes keys plain text, only if nothing names another one.
func TestLatestFollowsNames(t *testing.T) {
	const missing = "ID 0, "
	for name, tt := range map[string]struct{ subject, path, answer, want string }{
		"association":      {"t-key", associationsOfT, associate("key", ":.a:s"), "ID 1, "},
		"chosen by name":   {schema.Verbatim + "t-key", associationsOfT, associate("key", ":.a:s"), missing + "."},
		"for the values":   {"t-key", associationsOfT, associate("value", ":.a:s"), missing + "."},
		"no associations":  {"t-key", associationsOfT, "404", missing + "."},
		"two associations": {"t-key", associationsOfT, associate("key", ":.a:s", ":.b:s"), "or name one with --key-schema"},
		"without versions": {"t-key", associationsOfT, associate("key", "gone"), `an association names the subject "gone"`},
		"alias":            {"t-key", "/config/t-key", `{"alias":"gone"}`, `an alias names the subject "gone"`},
		"outage":           {"t-key", associationsOfT, "502", "status 502"},
		"outage of config": {"t-key", "/config/t-key", "500", "status 500"},
	} {
		c := mustNew(t, Config{URLs: serve(t, inContexts(map[string]string{tt.path: tt.answer})).URL})
		found, err := c.Latest(t.Context(), tt.subject, "t")
		got := fmt.Sprintf("ID %d, %s.", found.ID, found.Error)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestAssociationsOfOneCluster(t *testing.T) {
	registry := inContexts(map[string]string{
		associationsOfT: associate("value", ":.a:s", ":.b:s"), "/associations/resources/west/t": associate("value", ":.b:s"),
	})
	c := mustNew(t, Config{URLs: serve(t, registry).URL, File: openFile(t, schema.ClusterIDKey+"=west")})
	if got := meanings(t, c, "t"); !strings.HasPrefix(got, "b | ") {
		t.Errorf("got %s", got)
	}
}
