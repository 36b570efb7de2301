package login

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// verify returns an *Error unless a connection leads to a host.
func (t *TLS) verify(s tls.ConnectionState, host string) error {
	if t.allowed != nil && !slices.Contains(t.allowed, s.CipherSuite) { // crypto/tls always offers all suites of TLS 1.3
		return refusedf("it chose %s, which is not in ssl.cipher.suites: add it there", tls.CipherSuiteName(s.CipherSuite))
	}
	if !t.verifyChain {
		return nil
	}
	leaf := s.PeerCertificates[0]
	chains, err := leaf.Verify(x509.VerifyOptions{Roots: t.roots, Intermediates: newCertPool(s.PeerCertificates[1:])})
	if err == nil && t.verifyName {
		err = verifyName(chains[0], host)
	}
	if err == nil && t.revocations != nil {
		err = t.checkRevocation(chains[0])
	}
	if err != nil {
		return &Error{text: t.explainCertificate(s.PeerCertificates, err), AboutServer: true, Certificate: err}
	}
	return nil
}

// hasOnlyCommonName reports whether the name of a server is in CN. Java and OpenSSL look there if it lists no others.
func hasOnlyCommonName(leaf *x509.Certificate) bool {
	return len(leaf.DNSNames) == 0 && leaf.Subject.CommonName != ""
}

func verifyName(chain []*x509.Certificate, host string) error {
	leaf := *chain[0]
	// Verify has checked the limits of the CAs only for the listed names.
	limited := slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return len(c.PermittedDNSDomains)+len(c.ExcludedDNSDomains) > 0 })
	if hasOnlyCommonName(&leaf) && !limited {
		leaf.DNSNames = []string{leaf.Subject.CommonName}
	}
	return leaf.VerifyHostname(host)
}

// checkRevocation checks the server's own certificate, as librdkafka does. So its CA must have a current list.
func (t *TLS) checkRevocation(chain []*x509.Certificate) error {
	leaf, issuer := chain[0], chain[min(1, len(chain)-1)]
	err := fmt.Errorf("ssl.crl.location has no current list from its CA %q: get a new one", leaf.Issuer)
	for _, list := range t.revocations {
		if !bytes.Equal(list.RawIssuer, leaf.RawIssuer) || list.CheckSignatureFrom(issuer) != nil {
			continue
		}
		if slices.ContainsFunc(list.RevokedCertificateEntries, func(e x509.RevocationListEntry) bool { return e.SerialNumber.Cmp(leaf.SerialNumber) == 0 }) {
			return errors.New("its CA has revoked it: give the server a new one")
		}
		if list.NextUpdate.IsZero() || time.Now().Before(list.NextUpdate) {
			err = nil
		}
	}
	return err
}

// explainCertificate says why the certificates of a server were rejected. It never advises to skip a check.
func (t *TLS) explainCertificate(chain []*x509.Certificate, err error) string {
	top := chain[len(chain)-1]
	weak := slices.IndexFunc(chain, func(c *x509.Certificate) bool {
		name := c.SignatureAlgorithm.String()
		return !bytes.Equal(c.RawIssuer, c.RawSubject) && (strings.Contains(name, "SHA1") || strings.Contains(name, "MD5"))
	})
	if wrong, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Sprintf("its certificate is not for %s, but for %s: use such a name, with --connect-to if it leads elsewhere, or give the server a certificate for this one",
			wrong.Host, namesOf(wrong.Certificate, net.ParseIP(wrong.Host) != nil))
	}
	switch invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err); {
	case isInvalid && invalid.Reason == x509.Expired: // its own text has the current time
		return "the " + notCurrent(invalid.Cert)
	case isInvalid && invalid.Reason == x509.IncompatibleUsage:
		return fmt.Sprintf("its certificate %q is not for servers: give it one with the extended key usage serverAuth", chain[0].Subject)
	case !errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Sprintf("its certificate %q is invalid: %v", chain[0].Subject, err)
	case weak >= 0:
		return fmt.Sprintf("its certificate %q is signed with %s, which can be forged: have it signed with SHA-256", chain[weak].Subject, chain[weak].SignatureAlgorithm)
	case err.Error() != x509.UnknownAuthorityError{}.Error(): // a CA with that name is known, and only the text tells what is wrong
		return fmt.Sprintf("its certificate doesn't fit the trusted CA with its issuer's name (%v): check %s", err, t.trustKey)
	case len(t.unreadable) > 0:
		return fmt.Sprintf("it has a certificate from the unknown CA %q: add that to %s, which also has a certificate that can't be read (%v)", top.Issuer, t.trustKey, t.unreadable[0])
	}
	return fmt.Sprintf("it has a certificate from the unknown CA %q: add that to %s", top.Issuer, t.trustKey)
}

// namesOf returns the names that a certificate is valid for.
func namesOf(c *x509.Certificate, addressWanted bool) string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	list := fmt.Sprintf("%.300q", strings.Join(names, ", "))
	if addressWanted && net.ParseIP(c.Subject.CommonName) != nil {
		list += " (an IP address counts only as a subject alternative name)"
	}
	return list
}

// notCurrent describes a certificate that has expired, or isn't valid yet.
func notCurrent(c *x509.Certificate) string {
	return fmt.Sprintf("certificate %q is only valid from %s to %s: renew it, or check the clock", c.Subject, c.NotBefore.Format(time.RFC3339), c.NotAfter.Format(time.RFC3339))
}

func newCertPool(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, certificate := range certificates {
		pool.AddCert(certificate)
	}
	return pool
}
