package login

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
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
		"client":          {"client.id: ${HOME} \nrequest.timeout.ms = 1500 ", Config{ClientID: "${HOME}", Timeout: 1500 * time.Millisecond}},
		"byte order mark": {"\ufeffclient.id=a\r\n", Config{ClientID: "a"}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := mustReadConfig(t, tt.text); got != tt.want {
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

// TestKeysThatChangeWhatIsRead checks that such keys are used or refused, but never ignored. isolation.level is the default of
// --isolation for mount and cat, and applies to top. A mirror still copies all records.
func TestKeysThatChangeWhatIsRead(t *testing.T) {
	for text, want := range map[string]bool{
		"isolation.level=read_committed": true, "isolation.level = READ_COMMITTED \r\n": true, "acks=1\risolation.level=read_committed\r": true,
		"metadata.broker.list=a\nisolation.level: read_committed": true, "isolation.level=read_uncommitted": false,
	} {
		if c := mustReadConfig(t, text); c.ReadCommitted != want || c.Warnings != "" {
			t.Errorf("%q: got %+v", text, c)
		}
	}
	checkConfigError(t, "isolation.level=committed", "isolation.level: must be")
	checkConfigError(t, "config.providers=file\nssl.key.password=${file:/secret:p}", "ssl.key.password: config.providers")
	checkConfigError(t, "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.client.callback.handler.class=a.B", "sasl.client.callback.handler.class: ")
}

// TestNearMisses checks that a key gets a warning if it resembles one that klogfs uses. So do interceptor.classes, and an
// auto.offset.reset other than earliest, because they have no effect.
func TestNearMisses(t *testing.T) {
	for key, want := range map[string]string{
		"Security.Protocol": "security.protocol?", "security_protocol": "security.protocol?", "secruity.protocol": "security.protocol?",
		"KAFKA_SECURITY_PROTOCOL": "security.protocol?", `"security.protocol"`: "security.protocol?", "consumer.isolation.level": "isolation.level?",
		"isolation.levels": "isolation.level?", "auto.offset.reset": "starts at the earliest record",
		"bootstrap.servers": "", "group.id": "", "client.rack": "", "schema.registry.ssl.truststore.location": "", "session.timeout.ms": "",
	} {
		got := mustReadConfig(t, key+"=secret").Warnings
		if !strings.HasSuffix(got, want) || (got == "") != (want == "") || strings.Contains(got, "secret") {
			t.Errorf("%s: got the warning %q", key, got)
		}
	}
}
