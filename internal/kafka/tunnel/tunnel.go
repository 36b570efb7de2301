// Package tunnel connects to servers that can't be reached at their own addresses.
package tunnel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/proxy"
)

// dialTimeout limits the time to connect, including a proxy's part.
const dialTimeout = 10 * time.Second

// Tunnel is the way to some servers. A nil or zero Tunnel connects directly. Once it is set up, it is safe for
// concurrent use.
type Tunnel struct {
	proxy *url.URL
	// real has the replacements of HOST:PORT and of HOST. Either may lack the port, too.
	real map[string]endpoint
}

// endpoint is an address whose port may be empty.
type endpoint struct{ host, port string }

// SetProxy sets the SOCKS server. Its errors don't quote the URL, which may have a password.
func (t *Tunnel) SetProxy(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "socks5h" && u.Scheme != "socks5" || u.Hostname() == "" || strings.Trim(u.Path, "/")+u.RawQuery+u.Fragment != "" {
		return errors.New("must be socks5h://[USER:PASSWORD@]HOST[:PORT], with special characters of the password percent-encoded")
	}
	u.Host = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "1080"))
	t.proxy = u
	return nil
}

// AddRoute adds a rule ADVERTISED=REAL. It replaces an earlier one for the same address.
func (t *Tunnel) AddRoute(rule string) error {
	advertised, real, _ := strings.Cut(rule, "=")
	from, fromOK := parseEndpoint(advertised)
	to, toOK := parseEndpoint(real)
	if !fromOK || !toOK {
		return errors.New("must be ADVERTISED=REAL, each as HOST:PORT or HOST, for example broker1:9092=localhost:19092")
	}
	if t.real == nil {
		t.real = map[string]endpoint{}
	}
	t.real[from.key()] = to
	return nil
}

func parseEndpoint(text string) (e endpoint, ok bool) {
	text = strings.TrimSpace(text)
	var err error
	if e.host, e.port, err = net.SplitHostPort(text); err != nil {
		e = endpoint{host: strings.Trim(text, "[]")}
	} else if port, err := strconv.ParseUint(e.port, 10, 16); err != nil || port == 0 {
		return e, false
	}
	return e, net.ParseIP(e.host) != nil || e.host != "" && !strings.ContainsAny(e.host, ":/=@ \t")
}

func (e endpoint) key() string {
	return net.JoinHostPort(strings.TrimSuffix(strings.ToLower(e.host), "."), e.port)
}

// Complete takes over the settings of another tunnel that this one lacks.
func (t *Tunnel) Complete(other *Tunnel) {
	routes := map[string]endpoint{}
	maps.Copy(routes, other.real)
	maps.Copy(routes, t.real)
	t.proxy, t.real = cmp.Or(t.proxy, other.proxy), routes
}

// WithoutProxy returns a tunnel with only the routes.
func (t *Tunnel) WithoutProxy() *Tunnel {
	if t == nil {
		return nil
	}
	return &Tunnel{real: t.real}
}

// HasProxy reports whether connections go through a SOCKS server.
func (t *Tunnel) HasProxy() bool { return t != nil && t.proxy != nil }

// route returns the address to connect to instead of another.
func (t *Tunnel) route(address string) string {
	host, port, err := net.SplitHostPort(address)
	if t == nil || err != nil {
		return address
	}
	for _, from := range []endpoint{{host, port}, {host, ""}} {
		if to, ok := t.real[from.key()]; ok {
			return net.JoinHostPort(to.host, cmp.Or(to.port, port))
		}
	}
	return address
}

// Dial returns a TCP connection that leads to an address. Its errors are of the type *net.OpError with the Op dial.
func (t *Tunnel) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	real := t.route(address)
	if t.HasProxy() {
		conn, err = t.dialProxy(ctx, real)
	} else {
		conn, err = new(net.Dialer).DialContext(ctx, network, real)
	}
	switch {
	case err == nil:
		return conn, nil
	case real != address:
		err = &Error{fmt.Errorf("via %s: %w", real, cause(err))}
	case t.HasProxy():
		err = &Error{cause(err)}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: cause(err)}
}

// Error is the cause of a failed dial whose text names the tunnel.
type Error struct{ error }

// cause returns an error without its addresses. The local port would change the message of a lasting problem.
func cause(err error) error {
	for {
		op, ok := err.(*net.OpError) //nolint:errorlint // text that wraps one must stay
		if !ok {
			return err
		}
		err = op.Err
	}
}

// dialProxy returns the socket to the proxy, once that has connected it to an address. As in curl, socks5 means that
// the client resolves the name, and socks5h that the proxy does.
func (t *Tunnel) dialProxy(ctx context.Context, address string) (net.Conn, error) {
	if host, port, err := net.SplitHostPort(address); err == nil && t.proxy.Scheme == "socks5" {
		ips, err := net.DefaultResolver.LookupHost(ctx, host)
		if err != nil {
			return nil, fmt.Errorf("%w (with socks5h://, the proxy resolves names)", err)
		}
		ipv4 := slices.IndexFunc(ips, func(ip string) bool { return !strings.Contains(ip, ":") })
		address = net.JoinHostPort(ips[max(ipv4, 0)], port)
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", t.proxy.Host)
	if err != nil {
		return nil, fmt.Errorf("the proxy %s is unreachable: %w", t.proxy.Host, cause(err))
	}
	socks, err := proxy.FromURL(t.proxy, connected{conn})
	if err == nil {
		_, err = socks.(proxy.ContextDialer).DialContext(ctx, "tcp", address)
	}
	if err != nil {
		_ = conn.Close() // the library may have done so
		return nil, fmt.Errorf("the SOCKS proxy %s didn't connect: %s", t.proxy.Host, strings.TrimPrefix(cause(err).Error(), "unknown error "))
	}
	return conn, nil
}

// connected gives the SOCKS library a socket that is open already. Its own wrapper would hide the file descriptor.
type connected struct{ conn net.Conn }

// Dial implements proxy.Dialer.
func (c connected) Dial(_, _ string) (net.Conn, error) { return c.conn, nil }
