package login

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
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

// TLS returns the TLS configuration, and the subject of the client certificate if there
// is one.
func (p Properties) TLS() (*tls.Config, string, error) {
	if err := p.checkTLSProperties(); err != nil {
		return nil, "", err
	}
	roots, err := p.trustedCertificates()
	if err != nil {
		return nil, "", err
	}
	config := &tls.Config{RootCAs: roots}
	if err := cmp.Or(p.setVerification(config), p.setLimits(config)); err != nil {
		return nil, "", err
	}
	if p.First(keyProperties...) == "" && p.First(chainProperties...) == "" {
		return config, "", nil
	}
	certificate, err := p.clientCertificate()
	if err != nil {
		return nil, "", err
	}
	config.Certificates = []tls.Certificate{certificate}
	return config, certificateSubject(certificate.Leaf), nil
}

// checkTLSProperties rejects conflicting and unsupported properties.
func (p Properties) checkTLSProperties() error {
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
	if p["ssl.crl.location"] != "" {
		return errors.New("ssl.crl.location: revocation lists are not supported; remove it to connect without that check")
	}
	return nil
}

// setVerification sets how the certificates of servers are verified.
func (p Properties) setVerification(config *tls.Config) error {
	verify, err := strconv.ParseBool(cmp.Or(p["enable.ssl.certificate.verification"], "true"))
	if err != nil {
		return errors.New("enable.ssl.certificate.verification: must be true or false")
	}
	switch algorithm, isSet := p["ssl.endpoint.identification.algorithm"]; {
	case !verify:
		config.InsecureSkipVerify = true
	case !isSet || strings.EqualFold(algorithm, "https"):
	case algorithm == "" || strings.EqualFold(algorithm, "none"):
		// crypto/tls has no option that skips only the host name.
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(s.PeerCertificates, config.RootCAs) }
	default:
		return errors.New("ssl.endpoint.identification.algorithm: must be https, none or empty")
	}
	return nil
}

// verifyChain verifies the certificates of a server as crypto/tls does, but for any host name.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	if _, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: newCertPool(chain[1:])}); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}
