package s3_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/s3"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// busyStore returns a client whose first requests are refused, and its log.
func busyStore(t *testing.T, timeout time.Duration, failures int) (*s3.Client, *fixture.Buffer) {
	server := s3test.Start(t)
	server.Bucket.Overwrite("p/k", []byte("x"))
	server.SetHook(func(r s3test.Request) s3test.Fault {
		if r.Number > failures {
			return s3test.Fault{}
		}
		return s3test.Fault{Status: http.StatusServiceUnavailable}
	})
	store := server.Store(t, "p")
	store.WaitWith(&s3.Waiter{Timeout: timeout})
	log := new(fixture.Buffer)
	store.SetLog(slog.New(slog.NewTextHandler(log, nil)))
	return store, log
}

// A reader outlasts more failures than other clients do, and says so once.
func TestWaitOutlastsOutage(t *testing.T) {
	t.Parallel()
	store, log := busyStore(t, time.Hour, 5)
	got, err := store.Read(t.Context(), "k", "", 0, 1)
	if string(got) != "x" || err != nil || strings.Count(log.String(), "waiting for the bucket") != 1 {
		t.Errorf("got %q, %v: %s", got, err, log)
	}
}

// A wait ends with its context or its timeout, and a request without waiting fails by itself.
func TestWaitEnds(t *testing.T) {
	t.Parallel()
	store, _ := busyStore(t, time.Hour, 1e9)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := store.Read(ctx, "k", "", 0, 1)
	wantError(t, err, context.DeadlineExceeded)
	_, err = store.Read(s3.WithoutWaiting(t.Context()), "k", "", 0, 1)
	wantError(t, err, objects.ErrUnavailable)

	store, _ = busyStore(t, 100*time.Millisecond, 1e9)
	err = listError(t, store)
	wantError(t, err, objects.ErrUnavailable)
	wantText(t, err, "--timeout")
}

// A range that is cut off is no short object, even if the answer has no Content-Length.
func TestCutRangeWithoutLength(t *testing.T) {
	var requests atomic.Int64
	server := &s3test.Server{URL: serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Range", "bytes 0-1/9")
		w.WriteHeader(http.StatusPartialContent)
		http.NewResponseController(w).Flush()
		fmt.Fprint(w, "ab"[:requests.Add(1)])
	}), Writer: anyKeys}
	if got, err := server.Store(t, "p").Read(t.Context(), "k", "", 0, 2); string(got) != "ab" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
