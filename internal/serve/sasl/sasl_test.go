package sasl

import (
	"errors"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	client "github.com/twmb/franz-go/pkg/sasl/scram"

	"klogfs/internal/test/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }

func TestReadUsers(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	fixture.WriteFile(t, file, []byte("\ufeff# readers\r\n\r\nana = se#c=ret \r\nbob=x"))
	if users, err := ReadUsers(file); err != nil || !maps.Equal(users.passwords, map[string]string{"ana": "se#c=ret", "bob": "x"}) {
		t.Errorf("got %v, %v", users, err)
	}
	for text, want := range map[string]string{"ana:secret": "line 1 is not", "\nana=": "line 2 is not", "a=secret\na=b": "line 2 repeats", "# a=secret": "no users"} {
		fixture.WriteFile(t, file, []byte(text))
		if _, err := ReadUsers(file); err == nil || !strings.Contains(err.Error(), file+": "+want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// TestSCRAMCantBeReplayed records a login, and sends its messages again.
func TestSCRAMCantBeReplayed(t *testing.T) {
	users, _ := parseUsers("ana=secret")
	client, first, _ := client.Auth{User: "ana", Pass: "secret"}.AsSha512Mechanism().Authenticate(t.Context(), "")
	login := users.Begin("SCRAM-SHA-512")
	challenge, _, _ := login.Step(first)
	_, last, _ := client.Challenge(challenge)
	signature, done, err := login.Step(last)
	if trusts, _, refused := client.Challenge(signature); !done || !trusts || errors.Join(err, refused) != nil {
		t.Fatalf("the login has failed: %v, %v", err, refused)
	}
	again := users.Begin("SCRAM-SHA-512")
	again.Step(first)
	if _, done, err := again.Step(last); done || err == nil {
		t.Errorf("the second login: %v, %v", done, err)
	}
}

// FuzzLogin checks that no messages log in without the password. NONCE stands for the server's.
func FuzzLogin(f *testing.F) {
	users, _ := parseUsers("ana=" + strings.Repeat("secret", 10))
	f.Add("\x00ana\x00", "")
	f.Add("\x00nobody\x00", "")
	f.Add("n,,n=ana,r=x", "c=biws,r=NONCE,p="+encode(make([]byte, 32)))
	f.Add("n,a=ana,n=ana,r=", "c=biws,r=NONCE,p=")
	f.Fuzz(func(t *testing.T, first, second string) {
		for _, mechanism := range Mechanisms {
			login := users.Begin(mechanism)
			answer, done, err := login.Step([]byte(first))
			if nonce, _, _ := strings.Cut(strings.TrimPrefix(string(answer), "r="), ","); err == nil && !done {
				_, done, _ = login.Step([]byte(strings.ReplaceAll(second, "NONCE", nonce)))
			}
			if done && !strings.Contains(first, users.passwords["ana"]) {
				t.Errorf("%s has logged in", mechanism)
			}
		}
	})
}
