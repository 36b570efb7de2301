package client

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"
)

// newKeystore returns a self-signed certificate, and the properties for a keystore with it.
func newKeystore(t *testing.T) (*x509.Certificate, string) {
	t.Helper()
	public, key, keyErr := ed25519.GenerateKey(nil)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}
	der, createErr := x509.CreateCertificate(rand.Reader, template, template, public, key)
	certificate, parseErr := x509.ParseCertificate(der)
	if err := errors.Join(keyErr, createErr, parseErr); err != nil {
		t.Fatal(err)
	}
	store, err := pkcs12.Modern.Encode(key, certificate, nil, "secret")
	if err != nil {
		t.Fatal(err)
	}
	return certificate, "schema.registry.ssl.keystore.password=secret\nschema.registry.ssl.keystore.location=" + writeFile(t, string(store)) + "\n"
}

func TestTLS(t *testing.T) {
	certificate, keystore := newKeystore(t)
	s := httptest.NewUnstartedServer(newRegistry(`"int"`).Handler())
	s.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool()}
	s.TLS.ClientCAs.AddCert(certificate)
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	s.StartTLS()
	defer s.Close()
	ca := writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})))
	trust := "schema.registry.ssl.truststore.location=" + ca + "\n"
	plain, otherHost := strings.ReplaceAll(trust+keystore, prefix, ""), strings.Replace(s.URL, "127.0.0.1", "localhost", 1)
	const unknownCA = "error: unknown CA: set schema.registry.ssl.truststore.location"
	for name, tt := range map[string]struct{ url, file, want string }{
		"prefix":           {s.URL, trust + keystore + "ssl.keystore.location=missing", `"int"`},
		"no prefix":        {s.URL, plain, `"int"`},
		"keys for brokers": {s.URL, plain + "security.protocol=SSL", unknownCA},
		"unknown CA":       {s.URL, keystore, unknownCA},
		"no certificate":   {s.URL, trust, "error: client certificate"},
		"other host":       {otherHost, trust + keystore, "error: has a certificate for another host"},
		"any host":         {otherHost, trust + keystore + "schema.registry.ssl.endpoint.identification.algorithm=", `"int"`},
		"needs TLS":        {strings.Replace(s.URL, "https", "http", 1), "", "error: needs https://"},
		"has no TLS":       {strings.Replace(serve(t, nil).URL, "http", "https", 1), "", "error: doesn't use TLS"},
	} {
		t.Run(name, func(t *testing.T) {
			check(t, mustNew(t, Config{URLs: tt.url, File: openFile(t, tt.file)}), one, tt.want)
		})
	}
}
