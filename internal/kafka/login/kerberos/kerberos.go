// Package kerberos logs in with SASL/GSSAPI, with a keytab or the tickets that kinit has written to a file.
package kerberos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/twmb/franz-go/pkg/sasl"
	gssapi "github.com/twmb/franz-go/pkg/sasl/kerberos"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
)

// ErrUnavailable is returned if no KDC answers.
var ErrUnavailable = errors.New("can't reach a Kerberos KDC")

// Settings say how to log in.
type Settings struct {
	// Service is the first part of the brokers' principals.
	Service string
	// Config has the paths of krb5.conf, separated by colons.
	Config string
	// UseKeytab chooses between Keytab and Cache. With TryCache, the Cache stands in for a Keytab that can't be read.
	UseKeytab, TryCache bool
	// Each of these has a default.
	Keytab, Cache, Principal string
}

// Mechanism is the SASL mechanism GSSAPI. It is safe for concurrent use.
type Mechanism struct {
	settings Settings
	user     atomic.Pointer[string]
	// rejected is set if a broker has refused a ticket.
	rejected atomic.Bool

	mu    sync.Mutex
	login *login
}

// login has the tickets that were got with a secret.
type login struct {
	client  *client.Client
	secret  secret
	profile profile
	// hosts has the name in each broker's principal.
	hosts map[string]string
}

func (l *login) end() {
	if l.client != nil {
		l.client.Destroy() // ends the goroutine that renews the tickets
	}
	*l = login{}
}

// New returns a mechanism. It reads no file yet.
func New(s Settings) *Mechanism {
	m := &Mechanism{settings: s, login: &login{}}
	m.user.Store(new(""))
	runtime.AddCleanup(m, (*login).end, m.login)
	return m
}

// Name implements sasl.Mechanism.
func (*Mechanism) Name() string { return "GSSAPI" }

// User returns the short name of the principal, which brokers use in ACLs by default.
func (m *Mechanism) User() string { return *m.user.Load() }

// Rejected makes the next login get new tickets, and returns advice.
func (m *Mechanism) Rejected() string {
	m.rejected.Store(true)
	return fmt.Sprintf("check that the broker's keytab has the current key of %s/HOST, and the clocks", m.settings.Service)
}

// Authenticate implements sasl.Mechanism. gokrb5 takes no context, so a request to a KDC goes on when that ends.
func (m *Mechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	var session sasl.Session
	var message []byte
	done := make(chan error, 1)
	go func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		hadTickets, err := m.login.client != nil, ctx.Err()
		if err == nil {
			session, message, err = m.begin(ctx, address)
		}
		if err != nil && hadTickets && ctx.Err() == nil { // they may have expired, or their keys may have changed
			m.login.end()
			session, message, err = m.begin(ctx, address)
		}
		done <- err
	}()
	select {
	case err := <-done:
		return session, message, err
	case <-ctx.Done():
		return nil, nil, fmt.Errorf("%w in time: check kdc in %s", ErrUnavailable, m.settings.Config)
	}
}

// begin returns the first message for a broker. The caller must hold mu.
func (m *Mechanism) begin(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err == nil {
		err = m.logIn()
	}
	if err == nil {
		host, err = m.principalHost(ctx, host)
	}
	if err != nil {
		return nil, nil, err
	}
	return gssapi.Auth{Client: m.login.client, Service: m.settings.Service}.AsMechanism().Authenticate(ctx, host)
}

// logIn logs in, unless it has done so with the present content of the keytab or the ticket cache.
func (m *Mechanism) logIn() error {
	p, err := readProfile(m.settings.Config)
	if err != nil {
		return fmt.Errorf("can't read the Kerberos configuration: %w", err)
	}
	from, err := m.settings.readSecret(p)
	if err != nil || !m.rejected.Swap(false) && from == m.login.secret {
		return err
	}
	m.login.end()
	c, err := m.settings.newClient(p, from)
	if err != nil {
		return err
	}
	m.user.Store(&c.Credentials.CName().NameString[0])
	if err := c.Login(); err != nil {
		return m.explain(c.Credentials.CName().PrincipalNameString()+"@"+c.Credentials.Realm(), err)
	}
	*m.login = login{c, from, p, map[string]string{}}
	return nil
}

// principalHost gets a ticket for a broker, and returns the host name in it. If the KDC doesn't know the advertised
// name, it tries the one that DNS has for it, as Java and MIT Kerberos do.
func (m *Mechanism) principalHost(ctx context.Context, advertised string) (string, error) {
	l := m.login
	host := cmp.Or(l.hosts[advertised], strings.ToLower(advertised))
	_, _, err := l.client.GetServiceTicket(m.settings.Service + "/" + host)
	if err != nil && errorCode(err) == "KDC_ERR_S_PRINCIPAL_UNKNOWN" {
		if canonical := l.canonicalName(ctx, host); canonical != host {
			host = canonical
			_, _, err = l.client.GetServiceTicket(m.settings.Service + "/" + host)
		}
	}
	if err != nil {
		return "", m.explain(m.settings.Service+"/"+host, err)
	}
	l.hosts[advertised] = host
	return host, nil
}

// canonicalName returns the name that DNS has for an address or an alias, or else the same.
func (l *login) canonicalName(ctx context.Context, host string) string {
	var name string
	if net.ParseIP(host) != nil {
		if names, _ := net.DefaultResolver.LookupAddr(ctx, host); len(names) > 0 {
			name = names[0]
		}
	} else if !l.profile.isOff("dns_canonicalize_hostname") {
		name, _ = net.DefaultResolver.LookupCNAME(ctx, host)
	}
	return cmp.Or(strings.ToLower(strings.TrimSuffix(name, ".")), host)
}

// gokrb5 turns causes into text, so only that has the code of a KDC and the kind of an error.
var codeInError = lazy.Regexp(`(?:KDC|KRB)_\w*ERR_\w+|Networking_Error|Decrypting_Error|any defined KDCs`)

func errorCode(err error) string { return codeInError().FindString(err.Error()) }

// explain describes why a KDC gave no ticket for a principal.
func (m *Mechanism) explain(principal string, err error) error {
	principal = usertext.Escape(principal)
	switch code := errorCode(err); code {
	case "Networking_Error", "any defined KDCs":
		if _, missing := os.Stat(m.settings.Config); missing != nil && !strings.Contains(m.settings.Config, ":") {
			return fmt.Errorf("no KDC is known for %s, and its configuration is missing: %w", principal, missing)
		}
		return fmt.Errorf("%w for %s: check that kdc is set for its realm in %s, and answers", ErrUnavailable, principal, m.settings.Config)
	case "KDC_ERR_C_PRINCIPAL_UNKNOWN":
		return fmt.Errorf("the KDC doesn't know the principal %s", principal)
	case "KDC_ERR_S_PRINCIPAL_UNKNOWN":
		return fmt.Errorf("the KDC doesn't know the broker's principal %s: check sasl.kerberos.service.name, and the broker's host name", principal)
	case "KDC_ERR_PREAUTH_FAILED", "Decrypting_Error":
		return fmt.Errorf("the KDC has another key for %s: get a new keytab", principal)
	case "KRB_AP_ERR_SKEW":
		return errors.New("the clock differs too much from the KDC's: set it")
	case "KRB_AP_ERR_TKT_EXPIRED":
		return errors.New("the Kerberos ticket has expired: run kinit")
	case "":
		return fmt.Errorf("can't get a Kerberos ticket for %s: %w", principal, err)
	default:
		return fmt.Errorf("the KDC refused a ticket for %s: %s", principal, code)
	}
}
