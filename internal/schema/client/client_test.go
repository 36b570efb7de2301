package client

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/schema"
)

func TestFind(t *testing.T) {
	r := newRegistry(`"int"`)
	for i, context := range []string{"", ":.x:"} {
		r.SeedSchema(context+"a/b.proto", 1, 2, proto("// A"+context))
		r.SeedSchema(context+"c.proto", 1, 3, proto("// C"+context, "a/b.proto"))
		r.SeedSchema(context+"top", 1, 4+i, proto("// top"+context, "c.proto", "a/b.proto"))
	}
	url := serve(t, http.StripPrefix("/api", r.Handler())).URL + "/api/"
	guid := func(subject string) schema.ID {
		s, _ := r.GetSchema(subject, 1)
		id, _ := schema.ParseID(s.GUID)
		return id
	}
	guids := []schema.ID{guid("top"), guid(":.x:top")}
	admin, err := sr.NewClient(sr.URLs(url))
	if err != nil {
		t.Fatal(err)
	}
	for _, subject := range []string{"top", "c.proto", "a/b.proto"} {
		if _, err := admin.DeleteSubject(t.Context(), subject, sr.SoftDelete); err != nil {
			t.Fatal(err)
		}
	}
	top := func(context string) *schema.Schema {
		return &schema.Schema{Type: schema.Protobuf, Text: "// top" + context, References: []schema.Reference{
			{Name: "a/b.proto", Text: "// A" + context}, {Name: "c.proto", Text: "// C" + context},
		}}
	}
	for name, tt := range map[string]struct {
		path string
		id   schema.ID
		want *schema.Schema
	}{
		"Avro":              {"", one, &schema.Schema{Type: schema.Avro, Text: `"int"`}},
		"deleted":           {"", schema.ID{Number: 4}, top("")},
		"GUID":              {"", guids[0], top("")},
		"GUID in a context": {"", guids[1], top(":.x:")},
		"URL of a context":  {"contexts/.x", schema.ID{Number: 5}, top(":.x:")},
	} {
		got, err := mustNew(t, Config{URLs: url + tt.path}).Find(t.Context(), tt.id)
		if diff := cmp.Diff(tt.want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", name, err, diff)
		}
	}
}

func TestNotFound(t *testing.T) {
	r := newRegistry(`"int"`)
	c := mustNew(t, Config{URLs: serve(t, r.Handler()).URL})
	checkNotFound := func(id schema.ID, want string) {
		t.Helper()
		if _, err := c.Find(t.Context(), id); !errors.Is(err, schema.ErrNotFound) || err.Error() != want {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	two, guid := schema.ID{Number: 2}, schema.ID{GUID: [16]byte{1}}
	checkNotFound(two, "not found")
	checkNotFound(guid, "not found")
	r.SeedSchema("two", 1, 2, proto("// two", "one"))
	check(t, c, two, "// two")
	failPaths(r, "/subjects", respond(404, `{"error_code":40402}`))
	checkNotFound(two, `reference "one": version 1 of subject "one" not found`)
	failPaths(r, "/schemas/guids", respond(404, `{"error_code":404,"message":"HTTP 404 Not Found"}`))
	checkNotFound(guid, "not found")
}

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func TestFailures(t *testing.T) {
	other := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("another server got a request") }))
	for name, tt := range map[string]struct {
		handler http.HandlerFunc
		want    string
	}{
		"401":        {respond(401, "secret"), "answered with HTTP status 401: give a valid user and password in the URL or with --schema-registry-config, or set bearer.auth.credentials.source"},
		"500":        {respond(500, `{"error_code":50001,"message":"secret"}`), "answered with HTTP status 500"},
		"HTML 404":   {respond(404, "<html>"), errNoRegistry.text},
		"wrong path": {respond(404, `{"error_code":404}`), errNoRegistry.text},
		"HTML":       {respond(200, "<html>"), errNoRegistry.text},
		"other JSON": {respond(200, "{}"), errNoRegistry.text},
		"too large":  {respond(200, strings.Repeat(" ", maxResponse+1)), "sent more than 8388608 bytes for a schema"},
		"hang-up":    {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "closed the connection: check the port, and whether it needs https:// or a client certificate (schema.registry.ssl.keystore.location)"},
		"redirect":   {http.RedirectHandler(other.URL+"/?secret", http.StatusFound).ServeHTTP, `redirects to "` + other.URL + `": use that address if it is the registry`},
		"loop":       {http.RedirectHandler("/", http.StatusFound).ServeHTTP, "redirects too often: check the URL"},
	} {
		url := serve(t, tt.handler).URL
		_, err := mustNew(t, Config{URLs: strings.Replace(url, "//", "//ann:secret@", 1)}).Find(t.Context(), one)
		if want := "registry " + url + " " + tt.want; err == nil || err.Error() != want || errors.Is(err, schema.ErrNotFound) {
			t.Errorf("%s: got %v, want %s", name, err, want)
		}
	}
}

func TestSeveralURLs(t *testing.T) {
	var requests atomic.Int32
	broken := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { requests.Add(1); w.WriteHeader(500) }))
	good := serve(t, newRegistry(`"int"`).Handler())
	c := mustNew(t, Config{URLs: broken.URL + ", " + good.URL})
	check(t, c, one, `"int"`)
	check(t, c, schema.ID{Number: 2}, "error: not found")
	if n := requests.Load(); n != 1 {
		t.Errorf("the broken server got %d requests, want 1", n)
	}
	good.Close()
	c = mustNew(t, Config{URLs: c.String()})
	check(t, c, one, "error: registry "+broken.URL+" answered with HTTP status 500; registry "+good.URL+" is unreachable: connection refused")
}

func TestOutage(t *testing.T) {
	r := newRegistry(`"int"`)
	failPaths(r, "/schemas/ids/2", http.HandlerFunc(hang))
	c := mustNew(t, Config{URLs: serve(t, r.Handler()).URL})
	s := c.servers[0]
	s.timeout, s.delay = 10*time.Millisecond, time.Hour
	check(t, c, schema.ID{Number: 2}, "error: didn't answer in time")
	s.timeout = time.Minute
	check(t, c, one, "error: didn't answer in time") // The registry would answer.
	s.retryAt = s.retryAt.Add(-s.delay)
	check(t, c, one, `"int"`)
}

func TestCancelIsNoOutage(t *testing.T) {
	r := newRegistry(`"int"`)
	c := mustNew(t, Config{URLs: serve(t, r.Handler()).URL, CacheDir: t.TempDir()})
	check(t, c, one, `"int"`)
	ctx, cancel := context.WithCancel(t.Context())
	failPaths(r, "/schemas/ids/1", http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) { cancel(); hang(w, req) }))
	if _, err := c.Find(ctx, one); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	check(t, c, schema.ID{Number: 2}, "error: not found")
}
