package login

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
)

// testKey is the key of all certificates here, except those of other CAs. The oldest cipher suites need RSA.
var testKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// issue returns a certificate with a name, which is signed by a CA or by itself. Unless change says otherwise, it is valid.
func issue(t *testing.T, name string, ca *tls.Certificate, change func(*x509.Certificate)) tls.Certificate {
	t.Helper()
	key, err := testKey()
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(7), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	parent := template
	if ca == nil {
		template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign
	} else {
		parent = ca.Leaf
	}
	if change != nil {
		change(template)
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

func toPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// withKey returns a certificate and its key as PEM.
func withKey(c tls.Certificate) string {
	return toPEM("CERTIFICATE", c.Leaf.Raw) + toPEM("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(c.PrivateKey.(*rsa.PrivateKey)))
}

func trusting(t *testing.T, ca tls.Certificate) string {
	return "ssl.ca.location=" + writeConfig(t, toPEM("CERTIFICATE", ca.Leaf.Raw)) + "\n"
}

// checkHandshake checks that err contains want, or is nil if want is empty. The error must not advise skipping a check.
func checkHandshake(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "ssl.endpoint") || strings.Contains(err.Error(), "enable.ssl")) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func expire(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }

func TestServerCertificates(t *testing.T) {
	ca, other := issue(t, "ca", nil, nil), issue(t, "other", nil, nil)
	limited := issue(t, "limited", nil, func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.org"} })
	bundle := toPEM("CERTIFICATE", []byte("unreadable")) + toPEM("CERTIFICATE", ca.Leaf.Raw) + toPEM("CERTIFICATE", limited.Leaf.Raw)
	config := mustReadTLS(t, "ssl.ca.location="+writeConfig(t, bundle))
	for name, tt := range map[string]struct {
		server     tls.Certificate
		host, want string
	}{
		"only CN":         {issue(t, "Broker", &ca, nil), "broker", ""},
		"wildcard in CN":  {issue(t, "*.example.com", &ca, nil), "b.example.com", ""},
		"CN and address":  {issue(t, "broker", &ca, func(c *x509.Certificate) { c.IPAddresses = []net.IP{{10, 0, 0, 1}} }), "broker", ""},
		"another CN":      {issue(t, "broker", &ca, nil), "other", `not for other, but for "broker"`},
		"CN beside names": {issue(t, "broker", &ca, func(c *x509.Certificate) { c.DNSNames = []string{"b"} }), "broker", `but for "b"`},
		"address in CN":   {issue(t, "10.0.0.1", &ca, nil), "10.0.0.1", "counts only as a subject alternative name"},
		"CA with limits":  {issue(t, "broker", &limited, nil), "broker", "not for broker"},
		"unknown CA":      {issue(t, "broker", &other, nil), "broker", `unknown CA "CN=other": add that to ssl.ca.location, which also has a certificate that can't be read`},
		"expired":         {issue(t, "broker", &ca, expire), "broker", `certificate "CN=broker" is only valid from`},
		"SHA-1":           {issue(t, "broker", &ca, func(c *x509.Certificate) { c.SignatureAlgorithm = x509.SHA1WithRSA }), "broker", "signed with SHA1-RSA"},
		"for clients": {
			issue(t, "broker", &ca, func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }), "broker", "serverAuth",
		},
	} {
		t.Run(name, func(t *testing.T) {
			checkHandshake(t, handshake(t, config, tt.host, &tls.Config{Certificates: []tls.Certificate{tt.server}}), tt.want)
		})
	}
}

func TestCipherSuitesOfServer(t *testing.T) {
	ca := issue(t, "ca", nil, nil)
	for suite, want := range map[uint16]string{tls.TLS_RSA_WITH_AES_256_GCM_SHA384: "", tls.TLS_RSA_WITH_3DES_EDE_CBC_SHA: "no TLS version or cipher suite in common"} {
		server := &tls.Config{Certificates: []tls.Certificate{issue(t, "broker", &ca, nil)}, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}}
		checkHandshake(t, handshake(t, mustReadTLS(t, trusting(t, ca)), "broker", server), want)
	}
}

func TestClientCertificates(t *testing.T) {
	ca, other := issue(t, "ca", nil, nil), issue(t, "other", nil, nil)
	good, stranger, expired := withKey(issue(t, "ann", &ca, nil)), withKey(issue(t, "bob", &other, nil)), withKey(issue(t, "ann", &ca, expire))
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		server := &tls.Config{
			Certificates: []tls.Certificate{issue(t, "broker", &ca, nil)}, MaxVersion: version,
			ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: newCertPool([]*x509.Certificate{ca.Leaf}),
		}
		for keys, want := range map[string]string{
			"": "needs a client certificate", stranger: `has the CA "CN=other"`, expired: "is only valid from", expired + stranger + good: "",
		} {
			text := trusting(t, ca)
			if keys != "" {
				text += "ssl.keystore.location=" + writeConfig(t, keys)
			}
			checkHandshake(t, handshake(t, mustReadTLS(t, text), "broker", server), want)
		}
	}
}

func TestRevocation(t *testing.T) {
	ca := issue(t, "ca", nil, nil)
	server := &tls.Config{Certificates: []tls.Certificate{issue(t, "broker", &ca, nil)}}
	for _, tt := range []struct {
		serial int64
		left   time.Duration
		want   string
	}{{8, time.Hour, ""}, {7, time.Hour, "has revoked it"}, {8, -time.Minute, "has no current list"}} {
		past := time.Now().Add(-time.Hour)
		der, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
			Number: big.NewInt(1), ThisUpdate: past, NextUpdate: time.Now().Add(tt.left),
			RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(tt.serial), RevocationTime: past}},
		}, ca.Leaf, ca.PrivateKey.(*rsa.PrivateKey))
		if err != nil {
			t.Fatal(err)
		}
		checkHandshake(t, handshake(t, mustReadTLS(t, trusting(t, ca)+"ssl.crl.location="+writeConfig(t, toPEM("X509 CRL", der))), "broker", server), tt.want)
	}
}

func TestRenewedCertificate(t *testing.T) {
	ca := issue(t, "ca", nil, nil)
	keys := writeConfig(t, withKey(issue(t, "old", &ca, expire)))
	c := mustReadConfig(t, "security.protocol=SSL\nssl.keystore.location="+keys)
	if !strings.Contains(c.Warnings, `"CN=old" is only valid`) {
		t.Errorf("got the warnings %q", c.Warnings)
	}
	renewed := withKey(issue(t, "renewed", &ca, nil))
	for _, step := range [][2]string{{renewed[:len(renewed)/2], "CN=old"}, {renewed, "CN=renewed"}} {
		if fixture.WriteFile(t, keys, []byte(step[0])); c.User() != step[1] {
			t.Errorf("got %s, want %s", c.User(), step[1])
		}
	}
}
