package s3

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"klogfs/internal/base/retryafter"
	"klogfs/internal/bucket/objects"
)

// proxyError is the error of a request that was sent through a proxy.
type proxyError struct {
	// host is the proxy's, without its login. variable is the setting that names it.
	host, variable string
	err            error
}

func (e *proxyError) Error() string { return e.err.Error() }
func (e *proxyError) Unwrap() error { return e.err }

// proxyStatus is the HTTP status with which a proxy has refused a request.
type proxyStatus int

func (s proxyStatus) Error() string { return fmt.Sprint(int(s), " ", http.StatusText(int(s))) }

// checkTunnel is http.Transport.OnProxyConnectResponse. Without it, the error would have only the proxy's own words.
func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, response *http.Response) error {
	if response.StatusCode != http.StatusOK {
		return proxyStatus(response.StatusCode)
	}
	return nil
}

// roundTrip sends a request. If that fails on its way through a proxy, the error is a *proxyError.
func (t *transport) roundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	isAnswered := err == nil && response.StatusCode != http.StatusProxyAuthRequired
	if isAnswered || t.next.Proxy == nil {
		return response, err
	}
	proxy, _ := t.next.Proxy(request) // RoundTrip has returned the same error
	if proxy == nil {
		return response, err
	}
	if err == nil { // without TLS, there is no tunnel to refuse
		_ = response.Body.Close() // it wasn't read
		err = proxyStatus(response.StatusCode)
	}
	return nil, &proxyError{host: proxy.Host, variable: strings.ToUpper(request.URL.Scheme) + "_PROXY", err: err}
}

// explainProxy explains a failure of the proxy itself. It returns nil if the service may have caused the error, too.
func (c *Client) explainProxy(e *proxyError, cause string) *failure {
	proxy := "the proxy " + c.quote(e.host)
	status, isRefusal := errors.AsType[proxyStatus](e)
	op, _ := errors.AsType[*net.OpError](e)
	switch {
	case status == http.StatusProxyAuthRequired:
		return &failure{text: fmt.Sprintf("%s answered %v: give a valid login in %s, as in http://USER:PASSWORD@HOST:PORT", proxy, status, e.variable)}
	case isRefusal:
		f := &failure{text: fmt.Sprintf("%s answered %v for %s: check the proxy, %s and NO_PROXY", proxy, status, c.service(), e.variable)}
		if retryafter.IsTemporary(int(status)) {
			f.kind = objects.ErrUnavailable
		}
		return f
	case op != nil && op.Op == "proxyconnect":
		return &failure{kind: objects.ErrUnavailable, text: fmt.Sprintf("can't reach %s: %s: check the proxy, and %s", proxy, cause, e.variable)}
	}
	return nil
}
