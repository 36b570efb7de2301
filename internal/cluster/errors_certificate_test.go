package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"time"
)

// The mirror logs a problem again whenever its message changes.
func TestExpiredCertificateKeepsItsMessage(t *testing.T) {
	id := newTestIdentity(t)
	explainAfter := func(d time.Duration) error {
		config := &tls.Config{
			RootCAs: newCertPool([]*x509.Certificate{id.Leaf}),
			Time:    func() time.Time { return id.Leaf.NotAfter.Add(d) },
		}
		return new(Client).explain("broker", id.handshake(t, config, "broker"))
	}
	first, second := explainAfter(time.Minute), explainAfter(time.Hour)
	if first.Error() != second.Error() || !strings.Contains(first.Error(), "renew it") || IsTemporary(first) {
		t.Errorf("got %q and %q, want the same permanent error", first, second)
	}
}
