package client

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/internal/schema"
)

// A registry has given one ID to three subjects, and answers with the last one.
func TestFindForPrefersOwnSubject(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("/schemas/ids/7", respond(http.StatusOK, `{"schema":"login"}`))
	mux.Handle("/schemas/ids/7/versions", respond(http.StatusOK,
		`[{"subject":"logins-value","version":1},{"subject":"orders-value","version":2},{"subject":"orders-key","version":1}]`))
	mux.Handle("/subjects/orders-value/versions/2", respond(http.StatusOK, `{"schema":"order"}`))
	mux.Handle("/subjects/orders-key/versions/1", respond(http.StatusOK, `{"schema":"number"}`))
	var down atomic.Value // the end of the paths that fail
	down.Store("none")
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, down.Load().(string)) {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			mux.ServeHTTP(w, r)
		}
	})).URL
	type choice struct {
		value, key string
		foreign    bool
	}
	cache := t.TempDir()
	for _, failing := range []string{"none", "/versions", ""} { // the cache has the choice, too
		down.Store(failing)
		c := mustNew(t, Config{URLs: url, CacheDir: cache})
		for topic, want := range map[string]choice{"orders": {"order", "number", false}, "clicks": {"login", "login", true}} {
			s, err := c.FindFor(t.Context(), schema.ID{Number: 7}, topic)
			if err != nil {
				t.Fatal(err)
			}
			if got := (choice{s.Text, s.ForKeys().Text, s.ForKeys().Foreign}); got != want {
				t.Errorf("topic %s while %q fails: got %+v, want %+v", topic, failing, got, want)
			}
		}
	}
	down.Store("/versions")
	if s, err := mustNew(t, Config{URLs: url}).FindFor(t.Context(), schema.ID{Number: 7}, "orders"); err == nil {
		t.Errorf("without the subjects and a cache, got the schema %s", s.Text)
	}
}
