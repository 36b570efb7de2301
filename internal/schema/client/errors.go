package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/base/retryafter"
	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/login/oauth"
	"klogfs/internal/kafka/tunnel"
	"klogfs/internal/schema"
)

// A failure says why a server gave no answer. Its text follows the URL of the server, and appears in decoded records. So
// it must not change while the problem lasts, and never quotes the body of a response.
type failure struct {
	text string
	// outage is true if other requests would fail too.
	outage bool
	// temporary is true if the request should be repeated. retryAfter is the wait that the server has asked for, or 0.
	temporary  bool
	retryAfter time.Duration
	// status is that of the response, or 0.
	status int
}

func (f *failure) Error() string { return f.text }

func failf(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf(format, args...)}
}

func outagef(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf(format, args...), outage: true}
}

var errNoRegistry = failf("doesn't answer like a schema registry: check the port and the path")

// isNotFound reports whether a registry has said that it lacks a schema, a subject or a version. Any web server can
// answer with the status 404, but only a registry adds an error code such as 40403.
func isNotFound(err error) bool {
	r, ok := errors.AsType[*sr.ResponseError](err)
	return errors.Is(err, schema.ErrNotFound) || ok && r.StatusCode == http.StatusNotFound && r.ErrorCode/100 == http.StatusNotFound
}

// isUnknownPath reports whether err is what a registry answers to a request that it doesn't implement.
func isUnknownPath(err error) bool {
	r, ok := errors.AsType[*sr.ResponseError](err)
	return ok && r.StatusCode == http.StatusNotFound && json.Valid(r.Raw)
}

// explain describes the error of a request.
func explain(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if r, ok := errors.AsType[*sr.ResponseError](err); ok {
		return explainStatus(r.StatusCode)
	}
	if refused, ok := errors.AsType[*login.Error](err); ok {
		if refused.Certificate == nil {
			return outagef("can't be used: %s", strings.ReplaceAll(refused.Error(), " ssl.", " "+prefix+"ssl."))
		}
		return explainCertificate(refused.Certificate)
	}
	if blocked, ok := errors.AsType[*tunnel.Error](err); ok {
		return outagef("is unreachable: %v", blocked)
	}
	op, isOp := errors.AsType[*net.OpError](err)
	errno, isErrno := errors.AsType[syscall.Errno](err)
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return failf("sent more than %d bytes for a schema", maxResponse)
	case errors.As(err, new(*net.DNSError)):
		return outagef("is unreachable: its host name can't be resolved")
	case errors.Is(err, context.DeadlineExceeded):
		return outagef("didn't answer in time")
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return outagef("doesn't use TLS: check the port, or use http://")
	case isOp && op.Op != "read" && op.Op != "write" && isErrno:
		return outagef("is unreachable: %v", errno)
	case isOp, errors.As(err, new(*url.Error)), errors.Is(err, io.ErrUnexpectedEOF):
		// A server that rejects the client's certificate sends an alert, but a reset can arrive first.
		const hint = "check the port, and whether it needs https:// or a client certificate (" + prefix + "ssl.keystore.location)"
		return &failure{text: "closed the connection: " + hint, outage: true, temporary: true}
	}
	return errNoRegistry
}

func explainStatus(status int) *failure {
	f := failf("answered with HTTP status %d", status)
	f.status = status
	f.temporary = retryafter.IsTemporary(status)
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		f.text += ": give a valid user and password in the URL or with --schema-registry-config, or set " + bearerSource
		// Each wrong password can count towards locking the account. Permissions can differ between subjects.
		f.outage = status == http.StatusUnauthorized
	case http.StatusNotFound:
		return errNoRegistry
	case http.StatusBadRequest:
		f.text += ": check whether it needs https://"
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		f.outage = true
	}
	return f
}

// explainToken describes why there is no token for the registry.
func explainToken(err error) *failure {
	f := outagef("gets no token: %v", err)
	busy, isBusy := errors.AsType[*oauth.BusyError](err)
	if isBusy {
		f.temporary = true
		f.retryAfter = time.Until(busy.Until)
	}
	return f
}

func explainCertificate(err error) *failure {
	switch invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err); {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return outagef("has a certificate from an unknown CA: set schema.registry.ssl.truststore.location in the file of --schema-registry-config")
	case errors.As(err, new(x509.HostnameError)):
		return outagef("has a certificate for another host: use a name that the certificate lists")
	case isInvalid && invalid.Reason == x509.Expired:
		return outagef("has a certificate that has expired or isn't valid yet: renew it, or check the clock")
	}
	return outagef("has an invalid certificate: %.200v", err)
}
