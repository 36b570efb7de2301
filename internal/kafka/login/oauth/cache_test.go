package oauth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/logintest"
)

func TestCache(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		var log fixture.Buffer
		var failure error
		requests := 0
		c := NewCache(func(context.Context) (Token, error) {
			requests++
			return Token{Value: fmt.Sprint(requests), Expiry: time.Now().Add(100 * time.Second)}, failure
		}, slog.New(slog.NewTextHandler(&log, nil)))
		after := func(seconds time.Duration, want string, wantRequests int) {
			t.Helper()
			time.Sleep(seconds * time.Second) // in Synctest, this only moves the clock
			var all sync.WaitGroup
			for range 10 {
				all.Go(func() {
					if token, err := c.Get(t.Context()); token.Value != want || (err == nil) != (want != "") {
						t.Errorf("got the token %q and %v, want %q", token.Value, err, want)
					}
				})
			}
			if all.Wait(); requests != wantRequests {
				t.Errorf("got %d requests, want %d", requests, wantRequests)
			}
		}
		after(0, "1", 1)
		after(79, "1", 1)
		after(2, "2", 2)
		failure = errors.New("outage")
		after(81, "2", 3)
		if !strings.Contains(log.String(), "outage") {
			t.Errorf("the log doesn't have the failure: %s", log.String())
		}
		after(20, "", 4)
		failure = nil
		after(1, "5", 5)
		c.Reject()
		after(0, "5", 5)
		after(1, "6", 6)
	})
}

// TestRotatedRefreshToken checks that the issuer's newest refresh token is used, until the user gives another one.
func TestRotatedRefreshToken(t *testing.T) {
	server := logintest.NewIssuer(t)
	u, _ := url.Parse(server.TokenURL)
	given := ""
	i := &Issuer{URL: u, Transport: http.DefaultTransport, Timeout: time.Hour, Form: url.Values{}, Rotated: &sync.Map{}}
	i.Fresh = map[string]func() (string, error){"refresh_token": func() (string, error) { return given, nil }}
	for n, step := range [][2]string{{"a", "a"}, {"a", "refresh-1"}, {"a", "refresh-2"}, {"b", "b"}} {
		given = step[0]
		if _, err := i.Token(t.Context()); err != nil || server.Requests()[n].Form.Get("refresh_token") != step[1] {
			t.Errorf("request %d: got %+v, %v", n, server.Requests(), err)
		}
	}
}

// TestGetSoon checks that a slow source neither holds up a caller who can use the old token, nor is stopped by one who can't.
func TestGetSoon(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		requests := 0
		c := NewCache(func(ctx context.Context) (Token, error) {
			requests++
			return Token{Value: fmt.Sprint(requests), Expiry: time.Now().Add(100 * time.Second)}, timelimit.Sleep(ctx, 5*time.Second)
		}, slog.New(slog.DiscardHandler))
		for _, step := range []struct {
			want string
			then time.Duration
		}{{"", 5}, {"1", 80}, {"1", 5}, {"2", 0}} {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			if token, err := c.GetSoon(ctx); token.Value != step.want {
				t.Errorf("got %q, %v, want %q", token.Value, err, step.want)
			}
			cancel()
			time.Sleep(step.then * time.Second) // in Synctest, this only moves the clock
		}
	})
}
