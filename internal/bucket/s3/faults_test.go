package s3_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/s3"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// failOnce makes the next request fail.
func failOnce(server *s3test.Server, fault s3test.Fault) {
	var done atomic.Bool
	server.SetHook(func(s3test.Request) s3test.Fault {
		if done.Swap(true) {
			return s3test.Fault{}
		}
		return fault
	})
}

func TestPassingFaults(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789"), 10_000)
	for name, fault := range map[string]s3test.Fault{
		"503":          {Status: http.StatusServiceUnavailable},
		"409":          {Status: http.StatusConflict},
		"timeout":      {Status: http.StatusBadRequest, Code: "RequestTimeout"},
		"rotated keys": {Status: http.StatusBadRequest, Code: "ExpiredToken"},
		"throttled":    {Status: http.StatusBadRequest, Code: "ThrottlingException"},
		"KMS":          {Status: http.StatusBadRequest, Code: "KMS.ThrottlingException"},
		"reset":        {Reset: true},
		"cut body":     {CutBody: true},
		"ignored":      {IgnoreRange: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := s3test.Start(t)
			store := server.Store(t, "p")
			if !fault.CutBody { // the answer has none
				failOnce(server, fault)
			}
			must(t, store.Create(t.Context(), "k", content, time.Time{}))
			for _, position := range []int{3, len(content) - 2, len(content) + 1} {
				failOnce(server, fault)
				want := content[min(position, len(content)):min(position+90_000, len(content))]
				if got, err := store.Read(t.Context(), "k", "", int64(position), 90_000); !bytes.Equal(got, want) || err != nil {
					t.Errorf("at %d: got %d bytes, %v", position, len(got), err)
				}
			}
			failOnce(server, fault)
			if got := describe(t, store.List(t.Context(), "", 10)); len(got) != 1 {
				t.Errorf("got %q", got)
			}
			failOnce(server, fault)
			if got := describe(t, store.Versions(t.Context(), "")); len(got) != 1 {
				t.Errorf("got %q", got)
			}
			failOnce(server, fault)
			must(t, store.Delete(t.Context(), []string{"k"}))
		})
	}
}

// An answer about locks that is cut off must not count as a bucket without them.
func TestCutLockConfiguration(t *testing.T) {
	server := s3test.Start(t)
	server.Bucket.KeepVersions(true)
	failOnce(server, s3test.Fault{CutBody: true})
	if locks, err := server.Store(t, "p").Locks(t.Context()); !locks || err != nil {
		t.Errorf("got %v, %v", locks, err)
	}
}

func TestLostAnswer(t *testing.T) {
	server := s3test.Start(t)
	failOnce(server, s3test.Fault{DropAnswer: true})
	wantError(t, server.Store(t, "p").Create(t.Context(), "k", []byte("x"), time.Time{}), objects.ErrExists)
}

func TestStalls(t *testing.T) {
	for name, fault := range map[string]s3test.Fault{"answer": {Hang: true}, "body": {StallBody: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := s3test.Start(t)
			server.Bucket.Overwrite("p/k", make([]byte, 100))
			store := server.Store(t, "p")
			ctx, cancel := context.WithCancel(t.Context())
			server.SetHook(func(s3test.Request) s3test.Fault {
				cancel()
				return fault
			})
			_, err := store.Read(ctx, "k", "", 0, 100)
			wantError(t, err, context.Canceled)

			store = server.Store(t, "p")
			store.SetStallLimit(100 * time.Millisecond)
			_, err = store.Read(t.Context(), "k", "", 0, 100)
			wantError(t, err, objects.ErrUnavailable)
			wantText(t, err, "no answer in time")
		})
	}
}

// The limit is for a pause, not for the whole request.
func TestSlowBody(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	const size = 60
	server := &s3test.Server{URL: serve(t, func(w http.ResponseWriter, _ *http.Request) {
		for range size {
			w.Write([]byte("x"))
			http.NewResponseController(w).Flush()
			time.Sleep(50 * time.Millisecond)
		}
	}), Writer: anyKeys}
	store := server.Store(t, "p")
	store.SetStallLimit(2 * time.Second)
	if got, err := store.Read(t.Context(), "k", "", 0, objects.Whole); len(got) != size || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func TestConnectionsAreKept(t *testing.T) {
	const parallel = 32
	var clients sync.Map
	var arrived sync.WaitGroup
	server := &s3test.Server{URL: serve(t, func(w http.ResponseWriter, r *http.Request) {
		clients.Store(r.RemoteAddr, true)
		arrived.Done()
		arrived.Wait()
		w.Write([]byte("x"))
	}), Writer: anyKeys}
	store := server.Store(t, "p")
	for range 3 {
		arrived.Add(parallel)
		var readers sync.WaitGroup
		for range parallel {
			readers.Go(func() { store.Read(t.Context(), "k", "", 0, objects.Whole) })
		}
		readers.Wait()
	}
	n := 0
	for range clients.Range {
		n++
	}
	if n >= 2*parallel {
		t.Errorf("got %d connections", n)
	}
}

func TestOddServices(t *testing.T) {
	open := func(status int, header, body string) *s3.Client {
		server := &s3test.Server{URL: serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/xml")
			if name, value, ok := strings.Cut(header, ": "); ok {
				w.Header().Set(name, value)
			}
			w.WriteHeader(status)
			fmt.Fprint(w, body)
		}), Writer: anyKeys}
		return server.Store(t, "p")
	}
	const listing = "<ListBucketResult><IsTruncated>%v</IsTruncated><Contents><Key>p/b</Key></Contents><Contents><Key>p/%s</Key></Contents></ListBucketResult>"
	wantText(t, listError(t, open(200, "", fmt.Sprintf(listing, false, "a"))), "in order")
	wantText(t, listError(t, open(200, "", fmt.Sprintf(listing, true, "c"))), "where the listing goes on")
	wantText(t, listError(t, open(200, "Content-Type: text/html", "<html><body>Welcome</body></html>")), "AWS_ENDPOINT_URL")
	_, err := open(206, "Content-Range: bytes 0-1/9", "ab").Read(t.Context(), "k", "", 5, 2)
	wantText(t, err, "instead of the bytes from 5 on")
	_, err = open(404, "Content-Type: text/html", "<html>no such page</html>").Read(t.Context(), "k", "", 5, 2)
	wantText(t, err, "AWS_ENDPOINT_URL")
	err = open(200, "", "<DeleteResult><Error><Key>p/k</Key><Code>AccessDenied</Code></Error></DeleteResult>").Delete(t.Context(), []string{"k"})
	wantText(t, err, "allow s3:DeleteObject")
}

// Services without versions and locks may lack their requests.
func TestUnsupportedRequests(t *testing.T) {
	server := s3test.Start(t)
	server.Bucket.Overwrite("p/k", nil)
	store := server.Store(t, "p")
	failOnce(server, s3test.Fault{Status: http.StatusNotImplemented})
	if locks, err := store.Locks(t.Context()); locks || err != nil {
		t.Errorf("got %v, %v", locks, err)
	}
	failOnce(server, s3test.Fault{Status: http.StatusNotImplemented})
	if got := describe(t, store.Versions(t.Context(), "")); len(got) != 1 {
		t.Errorf("got %q", got)
	}
}

func listError(t *testing.T, store objects.Store) error {
	for _, err := range store.List(t.Context(), "", 10) {
		if err != nil {
			return err
		}
	}
	return nil
}
