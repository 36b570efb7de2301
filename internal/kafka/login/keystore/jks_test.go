package keystore

import (
	"bytes"
	"errors"
	"testing"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
)

func TestJKSWithoutPassword(t *testing.T) {
	store := jks.New()
	for _, alias := range []string{"a", "b"} {
		entry := jks.TrustedCertificateEntry{Certificate: jks.Certificate{Type: "X509", Content: make([]byte, 100)}}
		if err := store.SetTrustedCertificateEntry(alias, entry); err != nil {
			t.Fatal(err)
		}
	}
	var file bytes.Buffer
	if err := store.Store(&file, []byte("secret")); err != nil {
		t.Fatal(err)
	}
	for _, rest := range []string{"", "\n"} {
		if s, err := Read([]byte(file.String()+rest), ""); err != nil || len(s.Unreadable) != 2 {
			t.Errorf("with %q at the end: got %+v, %v, want both entries", rest, s, err)
		}
	}
	for size := 4; size < file.Len(); size++ {
		if _, err := Read(file.Bytes()[:size], ""); !errors.Is(err, ErrPassword) {
			t.Fatalf("the first %d of %d bytes: got %v", size, file.Len(), err)
		}
	}
}
