package oauth

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
)

// busyOnce answers the first request with a status, or hangs up if that is 0. Later requests get a token.
type busyOnce struct{ status, requests int }

func (b *busyOnce) RoundTrip(*http.Request) (*http.Response, error) {
	b.requests++
	w := httptest.NewRecorder()
	switch {
	case b.requests > 1:
		fmt.Fprint(w, `{"access_token":"t"}`)
	case b.status == 0:
		return nil, io.EOF
	default:
		w.Header().Set("Retry-After", "10")
		w.WriteHeader(b.status)
	}
	return w.Result(), nil
}

// An issuer that answers with 408, 429 or 5xx, or hangs up, is asked again, but not before the time that it has named.
func TestBusyIssuer(t *testing.T) {
	for status, wait := range map[int]time.Duration{0: pause, 408: 10 * time.Second, 429: 10 * time.Second, 503: 10 * time.Second} {
		fixture.Synctest(t, func(t *testing.T) {
			server := &busyOnce{status: status}
			issuer := &Issuer{URL: &url.URL{}, Transport: server, Timeout: time.Hour, Form: url.Values{}, Rotated: &sync.Map{}}
			c := NewCache(issuer.Token, slog.New(slog.DiscardHandler))
			for range 2 {
				_, err := c.Get(t.Context())
				if !errors.Is(err, ErrUnavailable) || !errors.As(err, new(*BusyError)) || server.requests != 1 {
					t.Errorf("status %d: got %v after %d requests", status, err, server.requests)
				}
				time.Sleep(wait * 3 / 4) // in Synctest, this only moves the clock
			}
			token, err := c.Get(t.Context())
			if token.Value != "t" {
				t.Errorf("status %d: got %q, %v", status, token.Value, err)
			}
		})
	}
}
