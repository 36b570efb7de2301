package client

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"klogfs/internal/kafka/login"
	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
)

var one = schema.ID{Number: 1}

// newRegistry returns a registry that has a schema with the ID 1.
func newRegistry(text string, options ...srfake.Option) *srfake.Registry {
	r := srfake.NewRegistry(options...)
	r.SeedSchema("one", 1, 1, sr.Schema{Schema: text})
	return r
}

// proto returns a Protobuf schema that imports version 1 of each subject.
func proto(text string, subjects ...string) sr.Schema {
	s := sr.Schema{Type: sr.TypeProtobuf, Schema: text}
	for _, subject := range subjects {
		s.References = append(s.References, sr.SchemaReference{Name: subject, Subject: subject, Version: 1})
	}
	return s
}

func serve(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		w.Write([]byte(body))
	}
}

// failPaths makes a registry answer the requests whose path has a prefix with h.
func failPaths(r *srfake.Registry, prefix string, h http.Handler) {
	r.Intercept(func(w http.ResponseWriter, req *http.Request) bool {
		matches := strings.HasPrefix(req.URL.Path, prefix)
		if matches {
			h.ServeHTTP(w, req)
		}
		return matches
	})
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	fixture.WriteFile(t, name, []byte(text))
	return name
}

func openFile(t *testing.T, text string) *login.File {
	t.Helper()
	f, err := login.Open(writeFile(t, text))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func mustNew(t *testing.T, cfg Config) *Client {
	t.Helper()
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range c.servers {
		s.firstPause = time.Microsecond
	}
	return c
}

// check checks the text of a schema, or a part of the error if want begins with "error: ". All passwords in the tests
// contain "secret".
func check(t *testing.T, c *Client, id schema.ID, want string) {
	t.Helper()
	got, err := c.Find(t.Context(), id)
	switch part, wantErr := strings.CutPrefix(want, "error: "); {
	case err == nil && got.Text != want:
		t.Errorf("got %q, want %q", got.Text, want)
	case err != nil && (!wantErr || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), "secret")):
		t.Errorf("got the error %q, want %q", err, want)
	}
}
