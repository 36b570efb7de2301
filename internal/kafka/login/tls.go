package login

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/login/keystore"
	"klogfs/internal/kafka/tunnel"
)

// These properties provide the trusted certificates, the client's private key and the client's
// certificate chain. Only one property of each list may be set.
var (
	trustProperties = []string{"ssl.truststore.location", "ssl.truststore.certificates", "ssl.ca.location", "ssl.ca.pem"}
	keyProperties   = []string{"ssl.keystore.location", "ssl.keystore.key", "ssl.key.location", "ssl.key.pem"}
	chainProperties = []string{"ssl.keystore.location", "ssl.keystore.certificate.chain", "ssl.certificate.location", "ssl.certificate.pem"}
	tlsProperties   = slices.Concat(trustProperties, keyProperties, chainProperties)
)

// FirstTLSKey returns a key that provides a certificate or a private key. It returns "" if no such key is set.
func (p Properties) FirstTLSKey() string { return p.First(tlsProperties...) }

// TLS says which servers a client trusts, and how it identifies itself.
type TLS struct {
	// limits has the versions, cipher suites and curves. allowed is nil unless suites of TLS 1.3 are limited, too.
	limits  *tls.Config
	allowed []uint16

	verifyChain, verifyName bool
	// roots is nil for those of the system. trustKey names the properties that set them, for messages.
	roots       *x509.CertPool
	trustKey    string
	unreadable  []error
	revocations []*x509.RevocationList

	chains []tls.Certificate
}

// TLS reads the certificates and keys that the properties name.
func (p Properties) TLS() (*TLS, error) {
	t := &TLS{limits: &tls.Config{}, trustKey: cmp.Or(p.First(trustProperties...), "ssl.truststore.location or ssl.ca.location")}
	for _, step := range []func(*TLS) error{p.checkTLSProperties, p.setRoots, p.setVerification, p.setRevocations, p.setLimits, p.setChains} {
		if err := step(t); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// checkTLSProperties rejects conflicting and unsupported properties.
func (p Properties) checkTLSProperties(*TLS) error {
	for _, keys := range [][]string{trustProperties, keyProperties, chainProperties} {
		for i, key := range keys {
			if other := p.First(keys[:i]...); p[key] != "" && other != "" {
				return fmt.Errorf("%s: conflicts with %s; remove one of them", key, other)
			}
		}
	}
	for _, key := range []string{"ssl.truststore.type", "ssl.keystore.type"} {
		if !slices.Contains([]string{"", "JKS", "PKCS12", "PEM"}, strings.ToUpper(p[key])) {
			return fmt.Errorf("%s: must be JKS, PKCS12 or PEM; convert the store with keytool -importkeystore", key)
		}
	}
	return nil
}

// setVerification sets how the certificates of servers are verified.
func (p Properties) setVerification(t *TLS) (err error) {
	if t.verifyChain, err = strconv.ParseBool(cmp.Or(p["enable.ssl.certificate.verification"], "true")); err != nil {
		return errors.New("enable.ssl.certificate.verification: must be true or false")
	}
	algorithm, isSet := p["ssl.endpoint.identification.algorithm"]
	if t.verifyName = !isSet || strings.EqualFold(algorithm, "https"); !t.verifyName && algorithm != "" && !strings.EqualFold(algorithm, "none") {
		return errors.New("ssl.endpoint.identification.algorithm: must be https, none or empty")
	}
	return nil
}

// For returns the configuration for connections to a host.
func (t *TLS) For(host string) *tls.Config {
	config := t.limits.Clone()
	config.ServerName = host
	// crypto/tls can neither skip only the name, nor find it in CN. So VerifyConnection does all.
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(s tls.ConnectionState) error { return t.verify(s, host) }
	config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) { return t.choose(request), nil }
	return config
}

// choose returns the first certificate from a CA that the server names. If no CA matches, it returns the client's first
// certificate, as OpenSSL does.
func (t *TLS) choose(request *tls.CertificateRequestInfo) *tls.Certificate {
	if len(t.chains) == 0 {
		return &tls.Certificate{}
	}
	fits := slices.IndexFunc(t.chains, func(c tls.Certificate) bool { return request.SupportsCertificate(&c) == nil })
	return &t.chains[max(fits, 0)]
}

// dial returns a connection that is verified for an address, wherever the tunnel leads.
func (t *TLS) dial(ctx context.Context, through *tunnel.Tunnel, network, address string) (*secureConn, error) {
	plain, err := through.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(address) // the tunnel has accepted it
	ctx, cancel := context.WithTimeout(ctx, timelimit.Of(10*time.Second))
	defer cancel()
	config, c := t.For(host), &secureConn{}
	config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		c.sent = t.choose(request)
		return c.sent, nil
	}
	c.Conn = tls.Client(plain, config)
	if err := c.HandshakeContext(ctx); err != nil {
		_ = plain.Close() // the handshake may have done so
		return nil, c.explain(err)
	}
	return c, nil
}

// Transport returns the way to an HTTP server. Unless the tunnel has a proxy, it takes one from the environment.
func (t *TLS) Transport(host string, through *tunnel.Tunnel) *http.Transport {
	transport := &http.Transport{DialContext: through.Dial, TLSClientConfig: t.For(host), MaxResponseHeaderBytes: 1 << 20}
	// The first hop may be a proxy, which has a name of its own.
	transport.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := t.dial(ctx, through, network, address)
		if err != nil {
			return nil, err
		}
		return conn.Conn, nil
	}
	if !through.HasProxy() {
		transport.Proxy = http.ProxyFromEnvironment
	}
	return transport
}

// secureConn explains the alerts of a server. With TLS 1.3, one about the client's certificate comes after the handshake.
type secureConn struct {
	*tls.Conn
	// sent is nil unless the server has asked for a certificate.
	sent     *tls.Certificate
	answered atomic.Bool
}

// Read implements net.Conn.
func (c *secureConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.answered.Store(true)
	}
	if err != nil && !c.answered.Load() {
		err = c.explain(err)
	}
	return n, err
}

func (c *secureConn) explain(err error) error {
	op, ok := errors.AsType[*net.OpError](err)
	switch {
	case !ok || op.Op != "remote error":
		return err
	case c.sent == nil:
		return refusedf("it refused the handshake (%v), probably because it has no TLS version or cipher suite in common with klogfs: "+
			"enable TLS 1.2 with ECDHE or TLS 1.3 there, and check ssl.enabled.protocols and ssl.cipher.suites", op.Err)
	case c.sent.Leaf == nil:
		return deniedf("it needs a client certificate (%v): set ssl.keystore.location, or ssl.certificate.location and ssl.key.location", op.Err)
	case !keystore.IsCurrent(c.sent.Leaf):
		return deniedf("it rejected the client, whose %s", notCurrent(c.sent.Leaf))
	}
	return deniedf("it rejected the client certificate %q (%v): check that its truststore has the CA %q", c.sent.Leaf.Subject, op.Err, c.sent.Leaf.Issuer)
}

func refusedf(format string, args ...any) *Error {
	return &Error{text: fmt.Sprintf(format, args...), AboutServer: true}
}

func deniedf(format string, args ...any) *Error {
	err := refusedf(format, args...)
	err.Denied = true
	return err
}
