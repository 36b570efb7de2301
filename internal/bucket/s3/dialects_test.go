package s3_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/s3"
	"klogfs/internal/test/s3test"
)

// Requests sign nothing that proxies rewrite, and do without what Google's service lacks.
func TestPlainRequests(t *testing.T) {
	server := s3test.Start(t).Behind(t, func(r *http.Request) (int, string) {
		_, signed, _ := strings.Cut(r.Header.Get("Authorization"), "SignedHeaders=")
		signed, _, _ = strings.Cut(signed, ",")
		stable := []string{"host", "content-length", "content-md5", "content-type", "if-none-match"}
		for name := range strings.SplitSeq(signed, ";") {
			if !strings.HasPrefix(name, "x-amz-") && !slices.Contains(stable, name) {
				t.Errorf("%s %s signs %s", r.Method, r.URL, name)
			}
		}
		query := r.URL.Query()
		switch {
		case query.Has("x-id"), query.Has("delete"), r.Header.Get("Accept-Encoding") != "identity":
			return http.StatusBadRequest, "InvalidArgument"
		case query.Has("object-lock"):
			return http.StatusNotFound, "ObjectLockConfigurationNotFound"
		case strings.HasSuffix(r.URL.Path, "/missing"):
			return http.StatusNotFound, "NoSuchKey"
		case strings.HasSuffix(r.URL.Path, "/held"):
			return http.StatusForbidden, "AccessDenied"
		}
		return 0, ""
	})
	store := server.Store(t, "p")
	must(t, store.Create(t.Context(), "k", []byte("abc"), time.Now()))
	if got, err := store.Read(t.Context(), "k", "", 1, 1); string(got) != "b" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	must(t, store.Delete(t.Context(), []string{"missing", "k"}))
	if got := describe(t, store.List(t.Context(), "", 10)); len(got) != 0 {
		t.Errorf("got %q", got)
	}
	wantError(t, store.Delete(t.Context(), []string{"held"}), objects.ErrDenied)
}

// Equal versions hide nothing. Versions without IDs are of no use, so the current objects stand for them.
func TestOddVersions(t *testing.T) {
	const end = "<IsTruncated>false</IsTruncated>"
	version := func(key, etag string, latest bool) string {
		return fmt.Sprintf("<Version><Key>p/%s</Key><VersionId>%s</VersionId><ETag>%[2]s</ETag><IsLatest>%v</IsLatest></Version>", key, etag, latest)
	}
	for name, c := range map[string]struct {
		listing string
		hidden  []bool
	}{
		"repeated":    {version("a", "x", true) + version("a", "x", false) + end, []bool{false, false}},
		"overwritten": {version("a", "x", true) + version("a", "y", false) + version("a", "x", false) + end, []bool{true, true, false}},
		"deleted":     {version("a", "x", true) + version("b", "x", false) + version("b", "x", false) + end, []bool{false, true, true}},
		"with KMS":    {version("a", "X", true) + version("a", "x", false) + end, []bool{false, false}},
		"unreadable":  {version("a", "denied", true) + version("a", "x", false) + end, []bool{true, false}},
		"no ETags":    {version("a", "", true) + version("a", "", false) + end, []bool{true, false}},
		"no IDs":      {"<IsTruncated>true</IsTruncated><Version><Key>p/a</Key><Generation>1</Generation></Version>", []bool{false}},
	} {
		server := &s3test.Server{Writer: anyKeys, URL: serve(t, func(w http.ResponseWriter, r *http.Request) {
			if id := r.URL.Query().Get("versionId"); id != "" {
				if id == "denied" {
					w.WriteHeader(http.StatusForbidden)
				}
				fmt.Fprint(w, strings.ToLower(id))
				return
			}
			listing := "<Contents><Key>p/a</Key></Contents>" + end
			if r.URL.Query().Has("versions") {
				listing = c.listing
			}
			fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", listing)
		})}
		var hidden []bool
		for info, err := range server.Store(t, "p").Versions(t.Context(), "") {
			must(t, err)
			hidden = append(hidden, info.Hidden)
		}
		if !slices.Equal(hidden, c.hidden) {
			t.Errorf("%s: got %v, want %v", name, hidden, c.hidden)
		}
	}
}

func TestAddressingStyle(t *testing.T) {
	const variable = "KLOGFS_S3_ADDRESSING_STYLE"
	server := s3test.Start(t).Behind(t, func(r *http.Request) (int, string) {
		if r.Host != s3test.BucketName+".s3.test" {
			return http.StatusForbidden, "SecondLevelDomainForbidden"
		}
		r.URL.Path = "/" + s3test.BucketName + r.URL.Path
		return 0, ""
	})
	s3test.Setenv(t, append(server.Env(), "AWS_ENDPOINT_URL_S3=http://s3.test")...)
	client := awshttp.NewBuildableClient().WithTransportOptions(func(transport *http.Transport) {
		transport.Proxy = nil
		transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, strings.TrimPrefix(server.URL, "http://"))
		}
	})
	try := func(style string) error {
		t.Setenv(variable, style)
		store, err := s3.Open(t.Context(), server.Address("p"), nil, config.WithHTTPClient(client))
		if err != nil {
			return err
		}
		defer store.Close()
		return listError(t, store)
	}
	must(t, try("virtual"))
	wantText(t, try(""), "set "+variable+"=virtual")
	wantText(t, try("path"), "set "+variable+"=virtual")
	wantText(t, try("host"), "virtual or path")
}

// A single writer stores an object once, even if the answer is lost.
func TestSingleWriterLosesAnswer(t *testing.T) {
	for _, key := range []string{format.StateKey(1), format.NewDataKey(1)} {
		server := s3test.Start(t)
		server.Bucket.KeepVersions(false)
		server.Bucket.IgnoreConditions()
		var dropped atomic.Bool
		server.SetHook(func(r s3test.Request) s3test.Fault {
			return s3test.Fault{DropAnswer: r.Kind == s3test.Put && !dropped.Swap(true)}
		})
		store := server.Store(t, "p")
		store.SetWriting(format.Storage{}, true)
		wantError(t, store.Create(t.Context(), key, []byte("x"), time.Time{}), objects.ErrExists)
		if got := describe(t, store.Versions(t.Context(), "")); len(got) != 1 {
			t.Errorf("got %q", got)
		}
	}
}

// Only a single writer does without a condition that the service refuses, or that a proxy drops. It tries that condition once.
func TestRefusedCondition(t *testing.T) {
	for code, status := range map[string]int{"NotImplemented": 501, "SignatureDoesNotMatch": 403, "AccessDenied": 400} {
		server := s3test.Start(t).Behind(t, func(r *http.Request) (int, string) {
			if r.Header.Get("If-None-Match") != "" {
				return status, code
			}
			return 0, ""
		})
		store := server.Store(t, "p")
		wantText(t, store.Create(t.Context(), "k", nil, time.Time{}), "give --single-writer")
		store.SetWriting(format.Storage{}, true)
		server.ResetCounts()
		for range 2 {
			must(t, store.Create(t.Context(), format.NewDataKey(1), nil, time.Time{}))
		}
		if got := server.Counts(); got.Requests != 3 {
			t.Errorf("%s: got %+v", code, got)
		}
	}
}
