package cluster

import (
	"net/http/httptest"
	"strings"
	"testing"
)

// The mirror logs a problem again whenever its message changes.
func TestRejectedCertificateKeepsItsMessage(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	dial := func() error {
		_, err := Dial(t.Context(), []string{server.Listener.Addr().String()}, readLogin(t, "security.protocol=SSL"))
		return err
	}
	first, second := dial(), dial()
	if first.Error() != second.Error() || !strings.Contains(first.Error(), "unknown CA") || IsTemporary(first) || !NotAppended(first) {
		t.Errorf("got %q and %q, want the same permanent error", first, second)
	}
}
