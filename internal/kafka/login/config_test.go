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

func readConfig(name string) (Config, error) {
	f, err := Open(name)
	if err != nil {
		return Config{}, err
	}
	if _, err := f.ReadsCommitted(); err != nil {
		return Config{}, err
	}
	return f.Config(Options{})
}

func mustReadConfig(t *testing.T, text string) Config {
	t.Helper()
	c, err := readConfig(writeConfig(t, text))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// checkConfigError checks the start of an error. All passwords in the tests contain "secret".
func checkConfigError(t *testing.T, text, want string) {
	t.Helper()
	name := writeConfig(t, text)
	_, err := readConfig(name)
	if err == nil || !strings.Contains(err.Error(), name+": "+want) {
		t.Fatalf("got %v, want the file's name and %q", err, want)
	}
	if strings.Contains(strings.ReplaceAll(strings.ToLower(err.Error()), ".secret", ""), "secret") || strings.Contains(err.Error(), "\n") {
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
		"request size":    {"max.request.size=100000", Config{MaxRequestBytes: 100_000}},
		"that of kcat":    {"message.max.bytes=100000", Config{MaxRequestBytes: 100_000}},
		"byte order mark": {"\ufeffclient.id=a\r\n", Config{ClientID: "a"}},
	} {
		t.Run(name, func(t *testing.T) {
			got := mustReadConfig(t, tt.text)
			if got.ClientID != tt.want.ClientID || got.Timeout != tt.want.Timeout || got.Warnings != "" || got.SASL() != nil || got.current().tls != nil {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestReadConfigErrors(t *testing.T) {
	for name, tt := range map[string]struct{ text, want string }{
		"syntax":              {`ssl.key.password=\usecret`, "not a valid properties file"},
		"stray backslash":     {"security.protocol=SSL\\\nssl.key.password=secret", "security.protocol: must be"},
		"timeout":             {"request.timeout.ms=0", "request.timeout.ms: must be"},
		"request size":        {"max.request.size=1MB", "max.request.size: must be a number of bytes"},
		"unused password":     {"sasl.password=secret", "sasl.password: has no effect"},
		"missing CA":          {"security.protocol=SSL\nssl.ca.location=missing", "ssl.ca.location: no such file"},
		"path into password":  {"security.protocol=SSL\nssl.ca.location=ca\\\nssl.truststore.certificates2=secret\nssl.keystore.type=PEM", "ssl.ca.location: no such file"},
		"path that was tried": {"security.protocol=SSL\nssl.ca.location=/missing", "ssl.ca.location: no such file or directory (/missing)"},
		"unused CA":           {"ssl.ca.location=ca.pem", "ssl.ca.location: has no effect"},
	} {
		t.Run(name, func(t *testing.T) { checkConfigError(t, tt.text, tt.want) })
	}
	if _, err := readConfig(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, fs.ErrNotExist) {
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
		c := mustReadConfig(t, text)
		if got, err := c.file.ReadsCommitted(); got != want || err != nil || c.Warnings != "" {
			t.Errorf("%q: got %t, %v, %+v", text, got, err, c)
		}
	}
	checkConfigError(t, "isolation.level=committed", "isolation.level: must be")
	checkConfigError(t, "config.providers=file\nssl.key.password=${file:/missing:p}", "ssl.key.password: config.providers")
	checkConfigError(t, "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.client.callback.handler.class=a.B", "sasl.client.callback.handler.class: klogfs can't run a.B;")
}

// TestNearMisses checks that a key gets a warning if it resembles one that klogfs uses. So do interceptor.classes, and an
// auto.offset.reset other than earliest, because they have no effect.
func TestNearMisses(t *testing.T) {
	for key, want := range map[string]string{
		"Security.Protocol": "security.protocol?", "security_protocol": "security.protocol?", "secruity.protocol": "security.protocol?",
		"KAFKA_SECURITY_PROTOCOL": "security.protocol?", `"security.protocol"`: "security.protocol?", "consumer.isolation.level": "isolation.level?",
		"klogfs.token": "klogfs.connect.to", "klogfs.oauth.comand": "klogfs.oauth.command?", "sasl.oauthbearer.method": "",
		"isolation.levels": "isolation.level?", "auto.offset.reset": "starts at the earliest record", "client.rack": "from the leader",
		"bootstrap.servers": "", "group.id": "", "schema.registry.ssl.truststore.location": "", "session.timeout.ms": "",
	} {
		got := mustReadConfig(t, key+"=secret").Warnings
		if !strings.HasSuffix(got, want) || (got == "") != (want == "") || strings.Contains(got, "secret") {
			t.Errorf("%s: got the warning %q", key, got)
		}
	}
}

// TestUnusedCredentials checks a file that Kafka's tools accept. Without security.protocol, it is an error.
func TestUnusedCredentials(t *testing.T) {
	c := mustReadConfig(t, "security.protocol=PLAINTEXT\nsasl.jaas.config=secret\nssl.truststore.location=missing")
	if !strings.Contains(c.Warnings, "sasl.jaas.config: has no effect") || !strings.Contains(c.Warnings, "ssl.truststore.location: has no effect") {
		t.Errorf("got the warnings %q", c.Warnings)
	}
}

func TestProtocolOfAddress(t *testing.T) {
	for text, wantTLS := range map[string]bool{plainKcat + "a": true, plainKcat + "a\nsecurity.protocol=SASL_PLAINTEXT": false} {
		f, err := Open(writeConfig(t, text))
		if err != nil {
			t.Fatal(err)
		}
		c, err := f.WithProtocol("SASL_SSL").Config(Options{})
		if wantTLS && (err != nil || c.SASL() == nil || c.current().tls == nil) {
			t.Errorf("%q: got no TLS or no login: %v", text, err)
		}
		if !wantTLS && (err == nil || !strings.Contains(err.Error(), "turns TLS off")) {
			t.Errorf("%q would send the password in the clear: %v", text, err)
		}
	}
}
