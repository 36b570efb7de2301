package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/base/retryafter"
	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
)

// temporaryFaults are the answers after which a request is repeated.
var temporaryFaults = map[string]http.HandlerFunc{
	"408":     respond(408, ""),
	"429":     respond(429, `{"error_code":42901}`),
	"500":     respond(500, `{"error_code":40403}`),
	"503":     respond(503, "<html>"),
	"599":     respond(599, ""),
	"hang-up": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"half a body": func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		w.Write([]byte("{"))
	},
}

// Each request is repeated by itself, so a schema with references is found even if two of three requests fail.
func TestTemporaryFaults(t *testing.T) {
	for name, fault := range temporaryFaults {
		r := newRegistry(`"int"`)
		r.SeedSchema("t-value", 1, 2, proto("// two", "one"))
		var requests atomic.Int32
		r.Intercept(func(w http.ResponseWriter, req *http.Request) bool {
			fails := requests.Add(1)%3 != 0
			if fails {
				fault(w, req)
			}
			return fails
		})
		c := mustNew(t, Config{URLs: serve(t, r.Handler()).URL})
		s, err := c.FindFor(t.Context(), schema.ID{Number: 2}, "other")
		if err != nil || len(s.References) != 1 || !s.ForKeys().Foreign {
			t.Errorf("%s: got %+v, %v", name, s, err)
		}
		latest, err := c.Latest(t.Context(), "t-value", "t")
		if err != nil || latest.ID != 2 {
			t.Errorf("%s: got the latest version %+v, %v", name, latest, err)
		}
	}
}

// A fault that lasts says nothing about the schema or its subjects, whichever request gets it.
func TestLastingFaults(t *testing.T) {
	for name, fault := range temporaryFaults {
		for _, path := range []string{"/schemas/ids/2", "/schemas/ids/2/versions", "/subjects"} {
			r := newRegistry(`"int"`)
			r.SeedSchema("t-value", 1, 2, proto("// two", "one"))
			failPaths(r, path, fault)
			c := mustNew(t, Config{URLs: serve(t, r.Handler()).URL, CacheDir: t.TempDir()})
			_, err := c.FindFor(t.Context(), schema.ID{Number: 2}, "t")
			if !errors.Is(err, format.ErrUnavailable) || errors.Is(err, schema.ErrNotFound) {
				t.Errorf("%s for %s: got %v", name, path, err)
			}
		}
	}
}

// busyClient returns a client without a network, whose first requests get a 429. It notes the time of each request.
func busyClient(t *testing.T, refusals int, retryAfter string) (c *Client, times *[]time.Duration) {
	t.Helper()
	c = mustNew(t, Config{URLs: "http://registry.invalid"})
	c.servers[0].firstPause = firstPause
	var mu sync.Mutex
	times = new([]time.Duration)
	begun := time.Now()
	answer := func(*http.Request) (*http.Response, error) {
		mu.Lock()
		defer mu.Unlock()
		*times = append(*times, time.Since(begun))
		w := httptest.NewRecorder()
		if len(*times) <= refusals {
			w.Header().Set("Retry-After", retryAfter)
			w.WriteHeader(http.StatusTooManyRequests)
		}
		fmt.Fprint(w, `{"schema":"\"int\""}`)
		return w.Result(), nil
	}
	transport := c.servers[0].http.Transport.(loggedIn).settings.Get().transports[0]
	transport.RegisterProtocol("http", roundTripper(answer))
	return c, times
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// The pauses grow, unless Retry-After asks for longer ones. The attempts and their whole time are limited.
func TestPauses(t *testing.T) {
	const ms, s = time.Millisecond, time.Second
	for retryAfter, want := range map[string][]time.Duration{
		"":      {0, 100 * ms, 300 * ms, 700 * ms, 1500 * ms, 3100 * ms, 5100 * ms, 7100 * ms},
		"12":    {0, 12 * s, 24 * s, 36 * s},
		"86400": {0, retryafter.Max},
	} {
		fixture.Synctest(t, func(t *testing.T) {
			c, times := busyClient(t, 100, retryAfter)
			check(t, c, one, "error: answered with HTTP status 429")
			if !slices.Equal(*times, want) {
				t.Errorf("Retry-After %q: requests at %v, want %v", retryAfter, *times, want)
			}
		})
	}
}

// All callers share a pause. After it, one of them finds out whether the registry answers again.
func TestSharedPause(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c, times := busyClient(t, 2, "3")
		var callers sync.WaitGroup
		for i := range int32(3) {
			callers.Go(func() { check(t, c, schema.ID{Number: i + 1}, `"int"`) })
			time.Sleep(time.Second) // in Synctest, this only moves the clock
		}
		callers.Wait()
		const s = time.Second
		want := []time.Duration{0, 3 * s, 6 * s, 6 * s, 6 * s}
		if !slices.Equal(*times, want) {
			t.Errorf("requests at %v, want %v", *times, want)
		}
	})
}

// A caller can give up during a pause, also while it waits for its turn. That doesn't fail later ones.
func TestInterruptedPause(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c, _ := busyClient(t, 1, "20")
		begun := time.Now()
		var callers sync.WaitGroup
		for _, limit := range []time.Duration{5 * time.Second, time.Second} {
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				_, err := c.Find(ctx, one)
				if !errors.Is(err, format.ErrUnavailable) || time.Since(begun) > limit+time.Second {
					t.Errorf("got %v after %v", err, time.Since(begun))
				}
			})
			time.Sleep(time.Second) // in Synctest, this only moves the clock
		}
		callers.Wait()
		check(t, c, one, `"int"`)
	})
}
