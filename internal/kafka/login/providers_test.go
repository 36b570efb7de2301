package login

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

const (
	withProviders = "config.providers=file, e ,dir,vault\nconfig.providers.e.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" +
		"config.providers.vault.class=com.example.Vault\nsecurity.protocol=SASL_PLAINTEXT\n"
	withPassword = plainJAAS + `username="ann" password="PASSWORD";` + "\n"
)

func TestProviders(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("WORD", "from env")
	fixture.WriteFile(t, "secrets", []byte("\ufeffpw = from file\r\n"))
	fixture.WriteFile(t, "pw", []byte("from dir\n"))
	for value, want := range map[string]string{
		"${file:secrets:pw}": "from file", "${e:WORD}, ${dir:.:pw}": "from env, from dir", "${other:a}${HOME}": "${other:a}${HOME}",
	} {
		// A key that klogfs doesn't use may have any provider.
		c := mustReadConfig(t, withProviders+"database.password=${vault:a:b}\n"+strings.Replace(withPassword, "PASSWORD", value, 1))
		if got := firstMessage(t, c); got != "\x00ann\x00"+want || c.Warnings != "" {
			t.Errorf("%s: got %q and the warnings %q", value, got, c.Warnings)
		}
	}
	for text, want := range map[string]string{
		"${file:missing:pw}": "no such file", "${file:none:}": "no such file", "${e:UNSET_WORD}": "the environment has no such variable",
		"${vault:a:b}": "klogfs can't run com.example.Vault", "${file:pw:other}": "the file has no such key",
		"${e:WORD}\nconfig.providers.e.param.allowlist.pattern=KAFKA_.*": "config.providers.e.param.allowlist.pattern doesn't allow it",
		"${dir:.:pw}\nconfig.providers.dir.param.allowed.paths=/run":     "config.providers.dir.param.allowed.paths doesn't allow it",
	} {
		value, _, _ := strings.Cut(text, "\n")
		checkConfigError(t, withProviders+"sasl.password="+text, "sasl.password: config.providers can't fill in "+value+": "+want)
	}
	if c := mustReadConfig(t, "security.protocol=SASL_SSL\n"+plainKcat+"${env:WORD}"); !strings.HasSuffix(c.Warnings, "add config.providers=env") {
		t.Errorf("got the warnings %q for a provider that isn't listed", c.Warnings)
	}
}

func TestRenewedPassword(t *testing.T) {
	secrets := writeConfig(t, "pw=first")
	text := withProviders + strings.Replace(withPassword, "PASSWORD", "${file:"+secrets+":pw}", 1)
	name := writeConfig(t, text)
	f, err := Open(name)
	if err != nil {
		t.Fatal(err)
	}
	var log fixture.Buffer
	c, err := f.Config(Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ file, text, want, logged string }{
		{secrets, "pw=the second", "the second", ""},
		{secrets, "", "the second", "the file has no such key"},
		{secrets, "pw=third", "third", "resolved"},
		{name, "", "third", "can't change while klogfs runs"},
		{name, withProviders + strings.Replace(withPassword, "PASSWORD", "fourth", 1), "fourth", "resolved"},
	} {
		before := len(log.String())
		fixture.WriteFile(t, step.file, []byte(step.text))
		got := firstMessage(t, c)
		if logged := log.String()[before:]; got != "\x00ann\x00"+step.want || !strings.Contains(logged, step.logged) || (logged == "") != (step.logged == "") {
			t.Errorf("%+v: got %q, and logged %q", step, got, logged)
		}
	}
}

// TestPipe checks that a file that can be read only once still gets renewed passwords.
func TestPipe(t *testing.T) {
	secrets := writeConfig(t, "pw=first")
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	w.WriteString(withProviders + strings.Replace(withPassword, "PASSWORD", "${file:"+secrets+":pw}", 1))
	w.Close()
	c, err := readConfig(fmt.Sprint("/dev/fd/", r.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	if fixture.WriteFile(t, secrets, []byte("pw=the second")); !strings.HasSuffix(firstMessage(t, c), "the second") {
		t.Error("the password wasn't renewed")
	}
}

// TestPipeAsProvider checks that a change that can't be applied is logged, and that the pipe isn't read again.
func TestPipeAsProvider(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	w.WriteString("pw=first")
	w.Close()
	text := withProviders + strings.Replace(withPassword, "PASSWORD", fmt.Sprintf("${file:/dev/fd/%d:pw}", r.Fd()), 1)
	f, err := Open(writeConfig(t, text))
	if err != nil {
		t.Fatal(err)
	}
	var log fixture.Buffer
	c, err := f.Config(Options{Log: log.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	for warnings := range 2 {
		if got := firstMessage(t, c); !strings.HasSuffix(got, "first") || log.Count("names a pipe") != warnings {
			t.Errorf("got %q, and logged %q", got, log.String())
		}
		fixture.WriteFile(t, f.Name, []byte(text+"# changed"))
	}
}
