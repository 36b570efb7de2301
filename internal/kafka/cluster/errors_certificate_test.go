package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// The mirror logs a problem again whenever its message changes.
func TestExpiredCertificateKeepsItsMessage(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	explainAfter := func(d time.Duration) error {
		config := &tls.Config{RootCAs: x509.NewCertPool(), Time: func() time.Time { return server.Certificate().NotAfter.Add(d) }}
		config.RootCAs.AddCert(server.Certificate())
		_, err := tls.Dial("tcp", server.Listener.Addr().String(), config)
		return new(Client).explain("broker", err)
	}
	first, second := explainAfter(time.Minute), explainAfter(time.Hour)
	if first.Error() != second.Error() || !strings.Contains(first.Error(), "renew it") || IsTemporary(first) {
		t.Errorf("got %q and %q, want the same permanent error", first, second)
	}
}
