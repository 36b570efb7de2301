package msk

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/logintest"
)

const brokerHost = "b-1.orders.abc123.c2.kafka.eu-west-1.amazonaws.com"

// isolate hides the machine's AWS configuration, turns off the SDK's metadata look-ups, and writes two profiles.
func isolate(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", "config")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", "credentials")
	fixture.WriteFile(t, "config", []byte("[profile ops]\nregion=eu-west-1\n[profile leaky]\ncredential_process=echo secret\n"))
	writeProfile(t, "OPS")
}

func writeProfile(t *testing.T, id string) {
	fixture.WriteFile(t, "credentials", []byte("[ops]\naws_access_key_id="+id+"\naws_secret_access_key=secret\n"))
}

// signer returns the key that has signed a login, or the error.
func signer(t *testing.T, m *Mechanism, host string) string {
	_, message, err := m.Authenticate(t.Context(), host+":9098")
	if err != nil {
		return err.Error()
	}
	id, err := logintest.IAM{
		Region: "eu-west-1", Host: host, Tokens: map[string]string{"ROLE": "a+b/c d="},
		Keys: map[string]string{"ENV": "secret", "OPS": "secret", "NEW": "secret", "ROLE": "secret"},
	}.Verify(message)
	if err != nil {
		t.Errorf("%v: %s", err, message)
	}
	return id
}

func TestCredentials(t *testing.T) {
	isolate(t)
	check := func(s Settings, host, want string) {
		t.Helper()
		if got := signer(t, &Mechanism{Settings: s, Log: slog.New(slog.DiscardHandler)}, host); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%+v at %s: got %q, want %q", s, host, got, want)
		}
	}
	check(Settings{}, brokerHost, "found no AWS credentials")
	check(Settings{Profile: "leaky"}, brokerHost, "credential_process")
	check(Settings{Profile: "missing"}, brokerHost, "missing")
	t.Setenv("AWS_ACCESS_KEY_ID", "ENV")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	check(Settings{Profile: "ops"}, "kafka.example.com", "OPS")
	check(Settings{}, "kafka.example.com", "set AWS_REGION")
	t.Setenv("AWS_REGION", "us-east-1")
	check(Settings{}, brokerHost, "ENV")
}

func TestRenewedKeys(t *testing.T) {
	isolate(t)
	fixture.Synctest(t, func(t *testing.T) {
		m := &Mechanism{Settings: Settings{Profile: "ops"}, Log: slog.New(slog.DiscardHandler)}
		first := signer(t, m, brokerHost)
		writeProfile(t, "NEW")
		time.Sleep(reloadAge + time.Second) // in Synctest, this only moves the clock
		if second := signer(t, m, brokerHost); first != "OPS" || second != "NEW" {
			t.Errorf("got the keys %s and %s", first, second)
		}
	})
}

func TestRole(t *testing.T) {
	isolate(t)
	var requests atomic.Int32
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1); r.FormValue("RoleArn") != "arn:role" || r.FormValue("RoleSessionName") != "klogfs" || !strings.Contains(r.Header.Get("Authorization"), "OPS/") {
			t.Errorf("STS got %v", r.Form)
		}
		fmt.Fprintf(w, "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>"+
			"<SessionToken>a+b/c d=</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>",
			time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	}))
	defer sts.Close()
	t.Setenv("AWS_ENDPOINT_URL", sts.URL)
	var log fixture.Buffer
	m := &Mechanism{Settings: Settings{Profile: "ops", Role: "arn:role"}, Log: log.Logger()}
	for _, want := range []int32{1, 1, 2} {
		if want == 2 {
			m.credentials.Expires = time.Now().Add(renewEarly / 2)
		}
		if got := signer(t, m, brokerHost); got != "ROLE" || requests.Load() != want {
			t.Errorf("got %q after %d requests, want %d", got, requests.Load(), want)
		}
		m.loaded = m.loaded.Add(-time.Hour)
	}
	m.Profile, m.credentials.Expires = "missing", time.Now().Add(renewEarly/2)
	if got := signer(t, m, brokerHost); got != "ROLE" || log.Count("can't renew") != 1 {
		t.Errorf("after a failed renewal, got %q and the log %q", got, log.String())
	}
}
