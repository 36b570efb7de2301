package login

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"klogfs/internal/kafka/tunnel"
	"klogfs/internal/test/fixture"
)

// testIdentity is a self-signed certificate for the host "broker", and its key.
type testIdentity struct {
	tls.Certificate
	keyDER          []byte
	keyPEM, certPEM string
}

func newTestIdentity(t *testing.T) testIdentity {
	t.Helper()
	public, key, keyErr := ed25519.GenerateKey(nil)
	template := &x509.Certificate{
		Subject: pkix.Name{ExtraNames: []pkix.AttributeTypeAndValue{
			{Type: []int{2, 5, 4, 3}, Value: "ann"}, {Type: []int{2, 5, 4, 10}, Value: "shop"},
		}},
		DNSNames: []string{"broker"},
		NotAfter: time.Now().Add(time.Hour),
	}
	der, certErr := x509.CreateCertificate(rand.Reader, template, template, public, key)
	keyDER, marshalErr := x509.MarshalPKCS8PrivateKey(key)
	keyPEM, certPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	pair, pairErr := tls.X509KeyPair(certPEM, keyPEM)
	if err := errors.Join(keyErr, certErr, marshalErr, pairErr); err != nil {
		t.Fatal(err)
	}
	return testIdentity{pair, keyDER, string(keyPEM), string(certPEM)}
}

// writeStores changes to a new directory and writes the identity there in all formats.
func (id testIdentity) writeStores(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	keyP12, keyErr := pkcs12.Modern.Encode(id.PrivateKey, id.Leaf, nil, "secret")
	trustP12, trustErr := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{id.Leaf}, "secret")
	chain := []keystore.Certificate{{Type: "X.509", Content: id.Leaf.Raw}}
	keys, trust := keystore.New(), keystore.New()
	var keyJKS, trustJKS bytes.Buffer
	if err := errors.Join(keyErr, trustErr,
		keys.SetPrivateKeyEntry("a", keystore.PrivateKeyEntry{PrivateKey: slices.Clone(id.keyDER), CertificateChain: chain}, []byte("key-secret")),
		trust.SetTrustedCertificateEntry("a", keystore.TrustedCertificateEntry{Certificate: chain[0]}),
		keys.Store(&keyJKS, []byte("secret")), trust.Store(&trustJKS, []byte("secret")),
	); err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{
		"key.p12": keyP12, "trust.p12": trustP12, "key.jks": keyJKS.Bytes(), "trust.jks": trustJKS.Bytes(),
		"key.pem": []byte(id.keyPEM), "cert.pem": []byte(id.certPEM), "both.pem": []byte(id.keyPEM + id.certPEM),
		"other.pem": []byte(newTestIdentity(t).keyPEM), "cert.der": id.Leaf.Raw, "key.der": id.keyDER, "text": []byte("text"),
	} {
		fixture.WriteFile(t, name, data)
	}
}

// handshake connects to a server that has the identity.
func (id testIdentity) handshake(t *testing.T, config *TLS, host string) error {
	t.Helper()
	return handshake(t, config, host, &tls.Config{Certificates: []tls.Certificate{id.Certificate}})
}

// handshake connects to a server, and waits for its first byte.
func handshake(t *testing.T, config *TLS, host string, server *tls.Config) error {
	t.Helper()
	listener, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			conn.Write([]byte{1})
			io.Copy(io.Discard, conn.(*tls.Conn).NetConn()) // closing with unread bytes could drop an alert
			conn.Close()
		}
	}()
	var through tunnel.Tunnel
	if err := through.AddRoute(host + "=" + listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	conn, err := config.dial(t.Context(), &through, "tcp", host+":1")
	if err == nil {
		defer conn.Close()
		_, err = conn.Read(make([]byte, 1))
	}
	return err
}

func readTLS(t *testing.T, text string) (*TLS, error) {
	t.Helper()
	p, err := parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return p.TLS()
}

func mustReadTLS(t *testing.T, text string) *TLS {
	t.Helper()
	config, err := readTLS(t, text)
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// checkTLSError checks the start of an error. All passwords in the tests contain "secret".
func checkTLSError(t *testing.T, text, want string) {
	t.Helper()
	_, err := readTLS(t, text)
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Fatalf("got %v, want %q", err, want)
	}
	if strings.Contains(strings.ToLower(err.Error()), "secret") || strings.Contains(err.Error(), "\n") {
		t.Errorf("%q contains a password or a line break", err)
	}
}

func TestTLSStores(t *testing.T) {
	id := newTestIdentity(t)
	id.writeStores(t)
	stores := func(trust, key string) string {
		return "ssl.truststore.password=secret\nssl.keystore.password=secret\nssl.key.password=key-secret\n" +
			"ssl.truststore.location=" + trust + "\nssl.keystore.location=" + key
	}
	continued := strings.NewReplacer("-\n", "- \\\n  ", "\n", "\\\n").Replace
	escaped := strings.NewReplacer("\n", `\n`).Replace
	for name, text := range map[string]string{
		"JKS":                  stores("trust.jks", "key.jks"),
		"JKS without password": stores("trust.jks", "key.jks") + "\nssl.truststore.password=",
		"one JKS file":         stores("key.jks", "key.jks"),
		"PKCS12 with type JKS": stores("trust.p12", "key.p12") + "\nssl.keystore.type=jks",
		"one PKCS12 file":      stores("key.p12", "key.p12"),
		"PEM files":            stores("cert.pem", "both.pem"),
		"kcat files":           "ssl.ca.location=cert.pem\nssl.certificate.location=cert.pem\nssl.key.location=key.pem",
		"DER":                  "ssl.ca.location=cert.der\nssl.certificate.location=cert.der\nssl.key.location=key.der",
		"one PEM file":         "ssl.ca.location=both.pem\nssl.certificate.location=both.pem",
		"kcat directory":       "ssl.ca.location=.\nssl.keystore.location=key.p12\nssl.keystore.password=secret",
		"PEM values": "ssl.truststore.certificates=" + continued(id.certPEM+id.certPEM) +
			"\nssl.keystore.certificate.chain=" + continued(id.certPEM) + "\nssl.keystore.key=" + escaped(id.keyPEM),
		"kcat values": "ssl.ca.pem=" + escaped(id.certPEM) +
			"\nssl.certificate.pem=" + escaped(id.certPEM) + "\nssl.key.pem=" + escaped(id.keyPEM),
	} {
		t.Run(name, func(t *testing.T) {
			config := mustReadTLS(t, text)
			if subject := config.Subject(); subject != "O=shop,CN=ann" || !config.chains[0].Leaf.Equal(id.Leaf) {
				t.Errorf("got the wrong certificate or user: %q", subject)
			}
			if err := id.handshake(t, config, "broker"); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestTLSVerification(t *testing.T) {
	trusted, unknown := newTestIdentity(t), newTestIdentity(t)
	trusted.writeStores(t)
	for text, want := range map[string]struct{ otherHost, unknownCA bool }{
		"enable.ssl.certificate.verification=true":    {false, false},
		"enable.ssl.certificate.verification=false":   {true, true},
		"ssl.endpoint.identification.algorithm=HTTPS": {false, false},
		"ssl.endpoint.identification.algorithm=":      {true, false},
		"ssl.endpoint.identification.algorithm=none":  {true, false},
	} {
		config := mustReadTLS(t, "ssl.truststore.location=cert.pem\n"+text)
		if err := trusted.handshake(t, config, "other"); (err == nil) != want.otherHost {
			t.Errorf("%s: got %v for another host name", text, err)
		}
		if err := unknown.handshake(t, config, "broker"); (err == nil) != want.unknownCA {
			t.Errorf("%s: got %v for an unknown CA", text, err)
		}
	}
}

// TestTLSLimits checks the keys that restrict TLS. Cipher suites have Java's names, and versions before 1.2 are never used.
// Java's classes and providers are refused.
func TestTLSLimits(t *testing.T) {
	const v12, v13 = tls.VersionTLS12, tls.VersionTLS13
	for text, want := range map[string][2]uint16{
		"":                     {0, 0},
		"ssl.protocol=TLSv1.2": {0, v12},
		"ssl.protocol=TLSv1.2\nssl.enabled.protocols=TLSv1.3":       {v13, v13},
		"ssl.enabled.protocols=TLSv1.2, TLSv1.1,TLSv1":              {v12, v12},
		"ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384": {v12, v12},
		"ssl.cipher.suites=TLS_AES_256_GCM_SHA384,UNKNOWN":          {v13, v13},
	} {
		if config := mustReadTLS(t, text); [2]uint16{config.limits.MinVersion, config.limits.MaxVersion} != want {
			t.Errorf("%q: versions %x to %x, want %x", text, config.limits.MinVersion, config.limits.MaxVersion, want)
		}
	}
	config := mustReadTLS(t, "ssl.cipher.suites=TLS_AES_256_GCM_SHA384\nenable.ssl.certificate.verification=false")
	for suite, allowed := range map[uint16]bool{tls.TLS_AES_256_GCM_SHA384: true, tls.TLS_AES_128_GCM_SHA256: false} {
		if err := config.verify(tls.ConnectionState{CipherSuite: suite}, ""); (err == nil) != allowed {
			t.Errorf("%s: %v", tls.CipherSuiteName(suite), err)
		}
	}
	checkTLSError(t, "ssl.enabled.protocols=TLSv1.1", "ssl.enabled.protocols: must have TLSv1.2")
	config = mustReadTLS(t, "ssl.cipher.suites=ECDHE-RSA-AES256-GCM-SHA384:ECDHE-ECDSA-CHACHA20-POLY1305:AES128-SHA:!aNULL\nssl.curves.list=X448:prime256v1")
	want := []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256}
	if got := config.limits; !slices.Equal(slices.Sorted(slices.Values(got.CipherSuites)), want) || got.MaxVersion != 0 || !slices.Equal(got.CurvePreferences, []tls.CurveID{tls.CurveP256}) {
		t.Errorf("OpenSSL's names give %+v", got)
	}
	mustReadTLS(t, "ssl.cipher.suites=HIGH:!aNULL:!MD5\nssl.provider=SunJSSE\nssl.providers=default,legacy")
	for list, want := range map[string]int{"ECDHE+AESGCM:ECDHE+CHACHA20": 6, "ECDHE:!SHA1:-aRSA:@SECLEVEL=2": 3} {
		if got := mustReadTLS(t, "ssl.cipher.suites="+list).limits.CipherSuites; len(got) != want {
			t.Errorf("%s has the suites %x, want %d", list, got, want)
		}
	}
	checkTLSError(t, "ssl.cipher.suites=DHE:RC4", "ssl.cipher.suites: has no suite")
	checkTLSError(t, "ssl.engine.factory.class=a.B", "ssl.engine.factory.class: not supported")
}

func TestTLSErrors(t *testing.T) {
	newTestIdentity(t).writeStores(t)
	for name, tt := range map[string]struct{ text, want string }{
		"missing file":      {"ssl.ca.location=missing", "no such file"},
		"unknown format":    {"ssl.ca.location=text", "not in JKS"},
		"no CA":             {"ssl.ca.location=key.pem", "contains no certificate"},
		"two CAs":           {"ssl.ca.pem=a\nssl.ca.location=b", "conflicts with ssl.ca.location"},
		"type":              {"ssl.keystore.type=PKCS11", "must be JKS"},
		"revocation":        {"ssl.crl.location=cert.pem", "contains no revocation list"},
		"algorithm":         {"ssl.endpoint.identification.algorithm=a", "must be https"},
		"verification":      {"enable.ssl.certificate.verification=a", "must be true"},
		"JKS truststore":    {"ssl.truststore.location=trust.jks\nssl.truststore.password=secret2", "wrong password"},
		"PKCS12 truststore": {"ssl.truststore.location=trust.p12", "wrong password"},
		"JKS keystore":      {"ssl.keystore.location=key.jks\nssl.keystore.password=secret2", "wrong password or"},
		"PKCS12 keystore":   {"ssl.keystore.location=key.p12\nssl.keystore.password=secret2", "wrong password or"},
		"key password":      {"ssl.keystore.location=key.jks\nssl.keystore.password=secret", "wrong or missing password for the private key; check ssl.key.password"},
		"no key in JKS":     {"ssl.keystore.location=trust.jks\nssl.keystore.password=secret", "contains no private key"},
		"only key":          {"ssl.key.location=key.pem", "needs a certificate"},
		"only certificate":  {"ssl.certificate.location=cert.pem", "needs a private key"},
		"cut key":           {"ssl.key.pem=-----BEGIN ENCRYPTED PRIVATE KEY-----\nssl.certificate.location=cert.pem", "has damaged or incomplete PEM"},
	} {
		key, _, _ := strings.Cut(tt.text, "=")
		t.Run(name, func(t *testing.T) { checkTLSError(t, tt.text, key+": "+tt.want) })
	}
	checkTLSError(t, "ssl.key.location=other.pem\nssl.certificate.location=cert.pem",
		"ssl.certificate.location: has no certificate that matches the private key in ssl.key.location")
}
