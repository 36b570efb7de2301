package client

import (
	"net/http"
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
	c := mustNew(t, Config{URLs: serve(t, mux).URL})
	type choice struct {
		value, key string
		foreign    bool
	}
	for topic, want := range map[string]choice{"orders": {"order", "number", false}, "clicks": {"login", "login", true}} {
		s, err := c.FindFor(t.Context(), schema.ID{Number: 7}, topic)
		if err != nil {
			t.Fatal(err)
		}
		if got := (choice{s.Text, s.ForKeys().Text, s.ForKeys().Foreign}); got != want {
			t.Errorf("topic %s: got %+v, want %+v", topic, got, want)
		}
	}
}
