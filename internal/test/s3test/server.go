package s3test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"klogfs/internal/bucket/s3"
)

const (
	writerKey = "writer"
	readerKey = "reader"
	// Secret is the secret key of the server in Go, and of MinIO's administrator.
	Secret = "made-up-secret-key"
	region = "us-east-1"
)

// Server is a service with the bucket BucketName, behind a proxy on loopback.
type Server struct {
	*Proxy
	// URL is the proxy's.
	URL string
	// Bucket has the objects of a server in Go, with their prefixes, and its clock. It is nil for MinIO.
	Bucket *Bucket
	// Writer and Reader have only the permissions that the manual gives to them.
	Writer, Reader aws.Credentials
}

// Start starts a server in Go, whose bucket has no versions until Bucket.KeepVersions is called.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{Bucket: NewBucket()}
	s.Writer = aws.Credentials{AccessKeyID: writerKey, SecretAccessKey: Secret}
	s.Reader = aws.Credentials{AccessKeyID: readerKey, SecretAccessKey: Secret}
	s.listen(tb, &Proxy{next: service{s.Bucket}})
	return s
}

func (s *Server) listen(tb testing.TB, proxy *Proxy) {
	server := httptest.NewServer(proxy)
	tb.Cleanup(func() {
		server.CloseClientConnections() // ends the requests that hang
		server.Close()
	})
	s.Proxy = proxy
	s.URL = server.URL
}

// Behind returns the server as it looks behind a front end. That may change a request, or refuse it with a status and a code.
func (s *Server) Behind(tb testing.TB, front func(*http.Request) (status int, code string)) *Server {
	outer := *s
	outer.listen(tb, &Proxy{next: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status, code := front(r); status != 0 {
			refuse(w, status, code, "")
			return
		}
		s.ServeHTTP(w, r)
	})})
	return &outer
}

// Address returns the address of a prefix in the bucket.
func (s *Server) Address(prefix string) string { return "s3://" + BucketName + "/" + prefix }

// Env returns the variables for a writer. They override all AWS settings of the machine that matter.
func (s *Server) Env() []string { return s.EnvOf(s.Writer) }

// ReaderEnv is like Env, with credentials that can only read.
func (s *Server) ReaderEnv() []string { return s.EnvOf(s.Reader) }

// EnvOf is like Env, with any credentials.
func (s *Server) EnvOf(keys aws.Credentials) []string {
	return []string{
		"AWS_ENDPOINT_URL=" + s.URL,
		"AWS_ACCESS_KEY_ID=" + keys.AccessKeyID,
		"AWS_SECRET_ACCESS_KEY=" + keys.SecretAccessKey,
		"AWS_SESSION_TOKEN=" + keys.SessionToken,
		"AWS_REGION=" + region,
		"AWS_EC2_METADATA_DISABLED=true",
		"AWS_CONFIG_FILE=" + os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
		"AWS_ENDPOINT_URL_S3=" + s.URL,
		"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=false",
		"AWS_PROFILE=",
		"AWS_DEFAULT_PROFILE=",
		"AWS_CA_BUNDLE=",
		"AWS_WEB_IDENTITY_TOKEN_FILE=",
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=",
		"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=",
	}
}

// Setenv sets variables like those of Env in this process, until the test ends.
func Setenv(tb testing.TB, env ...string) {
	tb.Helper()
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		tb.Setenv(name, value)
	}
}

// Store returns a writer's client for a prefix in the bucket.
func (s *Server) Store(tb testing.TB, prefix string) *s3.Client {
	tb.Helper()
	return s.StoreOf(tb, s.Address(prefix), s.Writer)
}

// StoreOf returns a client for any address and credentials.
func (s *Server) StoreOf(tb testing.TB, address string, keys aws.Credentials) *s3.Client {
	tb.Helper()
	client, err := s3.Open(tb.Context(), address, nil, config.WithBaseEndpoint(s.URL), config.WithRegion(region),
		config.WithCredentialsProvider(credentials.StaticCredentialsProvider{Value: keys}))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(client.Close)
	return client
}
