package cluster

import (
	"errors"
	"io/fs"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"klogfs/internal/fixture"
)

func writeConfig(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "client.properties")
	fixture.WriteFile(t, name, []byte(text))
	return name
}

func mustReadConfig(t *testing.T, text string) Config {
	t.Helper()
	c, err := ReadConfig(writeConfig(t, text))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// checkConfigError checks the start of an error. All passwords in the tests contain "secret".
func checkConfigError(t *testing.T, text, want string) {
	t.Helper()
	name := writeConfig(t, text)
	_, err := ReadConfig(name)
	if err == nil || !strings.HasPrefix(err.Error(), name+": "+want) {
		t.Fatalf("got %v, want the file's name and %q", err, want)
	}
	if strings.Contains(strings.ToLower(err.Error()), "secret") || strings.Contains(err.Error(), "\n") {
		t.Errorf("%q contains a password or a line break", err)
	}
}

func TestReadConfig(t *testing.T) {
	for name, tt := range map[string]struct {
		text string
		want Config
	}{
		"empty":           {"", Config{}},
		"unrelated keys":  {"security.protocol=plaintext\nacks=all\nsasl.mechanism=GSSAPI\n#sasl.username=a", Config{}},
		"client":          {"client.id: ${HOME} \nrequest.timeout.ms = 1500 ", Config{clientID: "${HOME}", timeout: 1500 * time.Millisecond}},
		"byte order mark": {"\ufeffclient.id=a\r\n", Config{clientID: "a"}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := mustReadConfig(t, tt.text); !reflect.DeepEqual(got, tt.want) {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestReadConfigErrors(t *testing.T) {
	for name, tt := range map[string]struct{ text, want string }{
		"syntax":          {`ssl.key.password=\usecret`, "not a valid properties file"},
		"stray backslash": {"security.protocol=SSL\\\nssl.key.password=secret", "security.protocol: must be"},
		"timeout":         {"request.timeout.ms=0", "request.timeout.ms: must be"},
		"unused password": {"security.protocol=SSL\nsasl.password=secret", "sasl.password: has no effect"},
		"missing CA":      {"security.protocol=SSL\nssl.ca.location=missing", "ssl.ca.location: no such file"},
		"unused CA":       {"ssl.ca.location=ca.pem", "ssl.ca.location: has no effect"},
	} {
		t.Run(name, func(t *testing.T) { checkConfigError(t, tt.text, tt.want) })
	}
	if _, err := ReadConfig(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v for a missing file", err)
	}
}
