package s3_test

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/s3"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/s3test"
)

var anyKeys = aws.Credentials{AccessKeyID: "any", SecretAccessKey: s3test.Secret}

// wantText checks that an error has a text, and no secret.
func wantText(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), s3test.Secret) {
		t.Errorf("got %v, want %q", err, text)
	}
	t.Log(err)
}

func openAndList(t *testing.T, address string) error {
	store, err := s3.Open(t.Context(), address, nil)
	if err != nil {
		return err
	}
	defer store.Close()
	return listError(t, store)
}

func TestAddresses(t *testing.T) {
	s3test.Setenv(t, s3test.Start(t).Env()...)
	for address, want := range map[string]string{"s3://bb": "s3://bb", "S3://bb/": "s3://bb", "s3:/bb//a/./c/": "s3://bb/a/c"} {
		if store, err := s3.Open(t.Context(), address, nil); err != nil || store.Name() != want {
			t.Errorf("%s: got %v, %v", address, store, err)
		}
	}
	for address, want := range map[string]string{
		"s3://":                                "no valid name",
		"s3://a b/c":                           "no valid name",
		"s3://bb/../c":                         "invalid prefix",
		"s3://bb/" + strings.Repeat("x", 1000): "too long",
		"s3://localhost:9000/bb":               "AWS_ENDPOINT_URL",
		"s3://key:" + s3test.Secret + "/x@bb":  "AWS_SECRET_ACCESS_KEY",
		"s3://bb/c?secret=" + s3test.Secret:    "AWS_SECRET_ACCESS_KEY",
	} {
		wantText(t, openAndList(t, address), want)
	}
}

func TestBadSettings(t *testing.T) {
	server := s3test.Start(t)
	host := strings.TrimPrefix(server.URL, "http://")
	process := filepath.Join(t.TempDir(), "config")
	fixture.WriteFile(t, process, []byte("[default]\ncredential_process = echo "+s3test.Secret+"\n"))
	const endpoint = "AWS_ENDPOINT_URL_S3="
	for settings, want := range map[string]string{
		"AWS_ACCESS_KEY_ID=":                            "found no AWS credentials",
		"AWS_ACCESS_KEY_ID= AWS_CONFIG_FILE=" + process: "credential_process",
		"AWS_ACCESS_KEY_ID=other":                       "doesn't know the access key (from AWS_ACCESS_KEY_ID)",
		"AWS_PROFILE=other":                             "AWS_PROFILE",
		"AWS_REGION=a/b":                                "AWS_REGION",

		endpoint + host: "like https://HOST:PORT",
		endpoint + "http://me:" + s3test.Secret + "@" + host:    "has a user or password",
		endpoint + "http://me:1/" + s3test.Secret + "@" + host:  "like https://HOST:PORT",
		endpoint + "http://me:%" + s3test.Secret + "@" + host:   "like https://HOST:PORT",
		endpoint + "https://" + host:                            "doesn't speak TLS",
		endpoint + "http://" + kafkatest.ReserveAddr(t):         "connection refused",
		endpoint + "http://" + host + "?token=" + s3test.Secret: "like https://HOST:PORT",
	} {
		t.Run(want, func(t *testing.T) {
			s3test.Setenv(t, server.Env()...)
			s3test.Setenv(t, strings.Fields(settings)...)
			wantText(t, openAndList(t, server.Address("p")), want)
		})
	}
}

// These are the answers that Amazon documents.
func TestRefusals(t *testing.T) {
	server := s3test.Start(t)
	store := server.Store(t, "p")
	for want, fault := range map[string]s3test.Fault{
		"set AWS_REGION=eu-west-1":  {Status: 301, Code: "PermanentRedirect", Header: http.Header{"X-Amz-Bucket-Region": {"eu-west-1"}}},
		"set AWS_REGION=eu-north-1": {Status: 400, Code: "AuthorizationHeaderMalformed", Message: "the region 'us-east-1' is wrong; expecting 'eu-north-1'"},
		"allow s3:ListBucket":       {Status: 403, Header: http.Header{"X-Amz-Bucket-Region": {"eu-west-1"}}},
		"allow kms:Decrypt":         {Status: 403, Message: "User: x is not authorized to perform: kms:Decrypt on resource: y"},
		"have expired":              {Status: 400, Code: "ExpiredToken"},
		"AWS_SESSION_TOKEN":         {Status: 400, Code: "InvalidToken"},
		"[hidden]":                  {Status: 400, Code: "Odd", Message: "your key is " + s3test.Secret},
		"has no bucket backups":     {Status: 404, Code: "NoSuchBucket"},
	} {
		server.SetHook(func(s3test.Request) s3test.Fault { return fault })
		err := listError(t, store)
		wantText(t, err, want)
		if errors.Is(err, objects.ErrNotFound) || errors.Is(err, objects.ErrUnavailable) {
			t.Errorf("%v is of a wrong kind", err)
		}
	}
}

func TestClock(t *testing.T) {
	server := s3test.Start(t)
	store := server.Store(t, "p")
	server.Bucket.Advance(-10 * time.Minute)
	must(t, listError(t, store))
	if off := store.Now().Sub(server.Bucket.Now()); off.Abs() > time.Minute {
		t.Errorf("the client's estimate is %v off", off)
	}
	server.Bucket.Advance(3 * time.Hour)
	wantText(t, listError(t, store), "behind the bucket's")
}

// A profile can have all settings, and its keys can change while klogfs runs.
func TestProfile(t *testing.T) {
	server := s3test.Start(t)
	file := filepath.Join(t.TempDir(), "config")
	write := func(key string) {
		fixture.WriteFile(t, file, []byte("[profile p]\nendpoint_url = "+server.URL+"\naws_access_key_id = "+key+"\naws_secret_access_key = "+s3test.Secret))
	}
	write("old")
	s3test.Setenv(t, server.Env()...)
	s3test.Setenv(t, "AWS_PROFILE=p", "AWS_CONFIG_FILE="+file, "AWS_ACCESS_KEY_ID=", "AWS_REGION=", "AWS_ENDPOINT_URL=", "AWS_ENDPOINT_URL_S3=")
	store, err := s3.Open(t.Context(), server.Address("p"), nil)
	must(t, err)
	defer store.Close()
	if store.Endpoint() != server.URL {
		t.Fatalf("got the endpoint %q", store.Endpoint())
	}
	wantText(t, listError(t, store), "(from "+file+")")
	write(server.Writer.AccessKeyID)
	must(t, listError(t, store))
}

func TestTLS(t *testing.T) {
	server := s3test.Start(t)
	secure := httptest.NewUnstartedServer(server.Proxy)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.EnableHTTP2 = true
	secure.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	secure.StartTLS()
	defer secure.Close()
	server.URL = secure.URL
	s3test.Setenv(t, server.Env()...)
	wantText(t, openAndList(t, server.Address("p")), "AWS_CA_BUNDLE")

	bundle := filepath.Join(t.TempDir(), "ca.pem")
	fixture.WriteFile(t, bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}))
	t.Setenv("AWS_CA_BUNDLE", bundle)
	testStore(t, server.Store(t, "p"), false)
}
