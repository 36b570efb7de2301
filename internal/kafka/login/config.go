package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/tunnel"
)

// Config says how a client connects to a cluster. The zero value means PLAINTEXT: no encryption and no authentication.
// Each new connection uses the certificates and passwords that the files have at that time.
type Config struct {
	// ClientID is client.id, or empty if that is not set.
	ClientID string
	// Timeout is request.timeout.ms, or 0 if that is not set.
	Timeout time.Duration
	// MaxRequestBytes is max.request.size, or 0 if that is not set.
	MaxRequestBytes int
	// Warnings has lines about keys that have no effect, and about certificates.
	Warnings string
	// Tunnel is the way to the brokers, the registry and the issuer of tokens.
	Tunnel *tunnel.Tunnel

	file    *File
	renewed *Renewed[*credentials]
}

// credentials are what may change while a client runs. Without TLS or SASL, their fields are nil.
type credentials struct {
	properties Properties
	tls        *TLS
	sasl       mechanism
	rejections rejections
}

// kind returns what must stay the same. So a file that is half written never turns off TLS.
func (c *credentials) kind() string {
	if c.sasl == nil {
		return fmt.Sprint(c.tls != nil)
	}
	return fmt.Sprint(c.tls != nil, c.sasl.Name())
}

// Options add to a file.
type Options struct {
	// Tunnel gets what the file says about the way to the servers, unless it has that already. It may be nil.
	Tunnel *tunnel.Tunnel
	// Log gets warnings about renewals. The default discards them.
	Log *slog.Logger

	// rotated outlasts the renewals.
	rotated *sync.Map
}

// Config reads the certificates and keys that the file refers to. It ignores properties that only tune a client. Its
// errors never contain a password.
func (f *File) Config(opts Options) (c Config, err error) {
	opts.Tunnel, opts.Log = cmp.Or(opts.Tunnel, &tunnel.Tunnel{}), cmp.Or(opts.Log, slog.New(slog.DiscardHandler))
	c.file, c.Tunnel, opts.rotated = f, opts.Tunnel, &sync.Map{}
	var kind string
	c.renewed, err = NewRenewed(f, isForBrokers, func(p Properties) (*credentials, error) {
		fresh, warnings, err := newCredentials(p, opts)
		switch {
		case err != nil:
			return nil, err
		case f != nil && strings.HasSuffix(f.protocol, "SSL") && fresh.tls == nil:
			return nil, errors.New("security.protocol: turns TLS off, although the address begins with " + f.protocol + "://; correct one of them")
		case kind == "":
			kind, c.Warnings = fresh.kind(), strings.Join(append(p.warnings(), warnings...), "\n")
			return fresh, c.apply(p)
		case kind != fresh.kind():
			return nil, errors.New("security.protocol and sasl.mechanism can't change while klogfs runs: start it again")
		}
		return fresh, nil
	}, opts.Log)
	return c, err
}

// apply sets what is read only once.
func (c *Config) apply(p Properties) (err error) {
	var own tunnel.Tunnel
	if address := p[proxyKey]; address != "" {
		if err := own.SetProxy(address); err != nil {
			return fmt.Errorf("%s: %w", proxyKey, err)
		}
	}
	for _, rule := range usertext.SplitList(p[routesKey]) {
		if err := own.AddRoute(rule); err != nil {
			return fmt.Errorf("%s: %w", routesKey, err)
		}
	}
	c.Tunnel.Complete(&own)
	c.ClientID = p["client.id"]
	if c.MaxRequestBytes, err = p.maxRequestBytes(); err != nil {
		return err
	}
	c.Timeout, err = p.duration("request.timeout.ms", time.Millisecond, 0)
	return err
}

// maxRequestBytes returns max.request.size, which librdkafka calls message.max.bytes, or 0.
func (p Properties) maxRequestBytes() (int, error) {
	const least = 1000 // as in librdkafka
	key := p.First("max.request.size", "message.max.bytes")
	if key == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(p[key], 10, 32)
	if err != nil || n < least {
		return 0, fmt.Errorf("%s: must be a number of bytes from %d to %d", key, least, math.MaxInt32)
	}
	return int(n), nil
}

// ReadsCommitted reports whether isolation.level is read_committed or missing. The client's users must honor it.
func (f *File) ReadsCommitted() (bool, error) {
	level, err := f.Value("isolation.level")
	if level = strings.ToLower(level); err == nil && level != "" && level != "read_committed" && level != "read_uncommitted" {
		err = f.wrap(errors.New("isolation.level: must be read_committed or read_uncommitted"))
	}
	return level != "read_uncommitted", err
}

func newCredentials(p Properties, opts Options) (_ *credentials, warnings []string, err error) {
	var useTLS, useSASL bool
	protocol := strings.ToUpper(p["security.protocol"])
	switch protocol {
	case "", "PLAINTEXT":
	case "SSL", "SASL_PLAINTEXT", "SASL_SSL":
		useTLS, useSASL = strings.HasSuffix(protocol, "SSL"), strings.HasPrefix(protocol, "SASL")
	default:
		return nil, nil, errors.New("security.protocol: must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
	}
	if key := p.First(saslProperties...); key != "" && !useSASL {
		warnings = append(warnings, key+": has no effect; remove it, or set security.protocol to SASL_SSL or SASL_PLAINTEXT")
	}
	if key := p.FirstTLSKey(); key != "" && !useTLS {
		warnings = append(warnings, key+": has no effect; remove it, or set security.protocol to SSL or SASL_SSL")
	}
	if len(warnings) > 0 && p["security.protocol"] == "" { // the connection would be less secure than the user expects
		return nil, nil, errors.New(warnings[0])
	}
	c := &credentials{properties: p}
	if useTLS {
		if c.tls, err = p.TLS(); err != nil {
			return nil, nil, err
		}
		warnings = append(warnings, c.tls.warnings()...)
	}
	if useSASL && p.First("sasl.mechanism", "sasl.mechanisms", jaasKey, "sasl.kerberos.service.name", "sasl.kerberos.keytab") == "" {
		warnings = append(warnings, "sasl.mechanism: not set, so the default applies: GSSAPI, which is Kerberos")
	}
	if useSASL {
		c.sasl, err = p.mechanism(opts)
	}
	return c, warnings, err
}

func (c Config) current() *credentials {
	if c.renewed == nil {
		return &credentials{}
	}
	return c.renewed.Get()
}

// ID returns the name that the client gives to brokers.
func (c Config) ID() string { return cmp.Or(c.ClientID, "klogfs") }

// Dial connects to a broker. With TLS, the connection has the method NetConn.
func (c Config) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	secure := c.current().tls
	if secure == nil {
		return c.Tunnel.Dial(ctx, network, address)
	}
	conn, err := secure.dial(ctx, c.Tunnel, network, address)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// User returns the SASL user, or else the subject of the client certificate, or else "".
func (c Config) User() string {
	switch now := c.current(); {
	case now.sasl != nil:
		return now.sasl.User()
	case now.tls != nil:
		return now.tls.Subject()
	}
	return ""
}

// Alternatives returns the properties to try if a broker closes a new connection without giving a reason.
func (c Config) Alternatives() string {
	switch now := c.current(); {
	case now.tls == nil && now.sasl == nil:
		return "security.protocol=SSL, SASL_SSL or SASL_PLAINTEXT"
	case now.tls == nil:
		return "security.protocol=SASL_SSL or SSL"
	case now.sasl != nil:
		return "security.protocol=SASL_PLAINTEXT or PLAINTEXT"
	case len(now.tls.chains) == 0: // the alert about a certificate can get lost
		return "ssl.keystore.location, or security.protocol=SASL_SSL, SASL_PLAINTEXT or PLAINTEXT"
	}
	return "a client certificate that it trusts, or security.protocol=SASL_SSL, SASL_PLAINTEXT or PLAINTEXT"
}

// An Error says why a connection has ended before its first request, and what to do. Its text stays the same while the
// problem lasts, and never has a secret.
type Error struct {
	text string
	// Denied is set if the client has no valid credentials, and Temporary if it may get them at the next attempt.
	Denied, Temporary bool
	// AboutServer is set if the text calls the server "it".
	AboutServer bool
	// Certificate is set if a server's certificate was rejected.
	Certificate error
}

// Error implements error.
func (e *Error) Error() string { return e.text }
