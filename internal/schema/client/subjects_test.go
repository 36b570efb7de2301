package client

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/internal/schema"
)

// A registry has given one ID to four subjects, and answers with the last one. klogfs asks for the subjects of the ID, and
// prefers the topic's own. Otherwise the registry's answer counts, which is from the default context unless the URL ends in
// /contexts/.NAME.
func TestFindForPrefersOwnSubject(t *testing.T) {
	mux := http.NewServeMux()
	mux.Handle("/schemas/ids/7", respond(http.StatusOK, `{"schema":"login"}`))
	mux.Handle("/schemas/ids/7/versions", respond(http.StatusOK,
		`[{"subject":"logins-value","version":1},{"subject":"orders-value","version":2},{"subject":"orders-key","version":1},
		{"subject":"shop.orders-value","version":1}]`))
	mux.Handle("/subjects/logins-value/versions/1", respond(http.StatusOK, `{"schema":"login"}`))
	mux.Handle("/subjects/shop.orders-value/versions/1", respond(http.StatusOK, `{"schema":"purchase"}`))
	mux.Handle("/subjects/orders-value/versions/2", respond(http.StatusOK, `{"schema":"order"}`))
	mux.Handle("/subjects/orders-key/versions/1", respond(http.StatusOK, `{"schema":"number"}`))
	type fault struct {
		suffix string // of the paths that fail
		status int
	}
	var down atomic.Pointer[fault]
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f := down.Load(); strings.HasSuffix(r.URL.Path, f.suffix) {
			w.WriteHeader(f.status)
		} else {
			mux.ServeHTTP(w, r)
		}
	})).URL
	type choice struct {
		value, key string
		foreign    bool
	}
	cache := t.TempDir()
	for _, failing := range []fault{{"none", 0}, {"/versions", 503}, {"/versions", 500}, {"/2", 500}, {"", 404}, {"", 503}} {
		down.Store(&failing) // the cache has the choice, too
		c := mustNew(t, Config{URLs: url, CacheDir: cache})
		for topic, want := range map[string]choice{
			"orders": {"order", "number", false}, "clicks": {"login", "login", true}, "eu.shop.orders": {"purchase", "number", false},
		} {
			s, err := c.FindFor(t.Context(), schema.ID{Number: 7}, topic)
			if err != nil {
				t.Fatal(err)
			}
			if got := (choice{s.Text, s.ForKeys().Text, s.ForKeys().Foreign}); got != want {
				t.Errorf("topic %s with the fault %v: got %+v, want %+v", topic, failing, got, want)
			}
		}
	}
	down.Store(&fault{"/versions", 503})
	if s, err := mustNew(t, Config{URLs: url}).FindFor(t.Context(), schema.ID{Number: 7}, "orders"); err == nil {
		t.Errorf("without the subjects and a cache, got the schema %s", s.Text)
	}
}
