package e2e

import (
	"errors"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"filippo.io/age"

	"klogfs/internal/base/usertext"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// backupSite is a directory in which commands can reach a bucket. They have the variables $B for the backup's address, and $OLD
// for the cluster that is mirrored. All but the function mirror have only the reader's permissions. The file key has the backup's key.
type backupSite struct {
	*s3test.Server
	t        *testing.T
	dir      string
	preamble string
}

func newBackupSite(t *testing.T) *backupSite {
	require(t, "bash")
	s := &backupSite{Server: s3test.Start(t), t: t, dir: t.TempDir()}
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, s.dir+"/key", []byte(key.String()+"\n"))
	s.preamble = "set -euo pipefail\nexport XDG_STATE_HOME=$PWD/state TMPDIR=$PWD KLOGFS_KEY_FILE=key " + shellWords(s.ReaderEnv()) + "\n" +
		"B=" + s.Address("prod") + "\nwriter=(" + shellWords(s.Env()) + ")\n" +
		`mirror() { env "${writer[@]}" klogfs mirror "$@"; }` + "\n"
	s.serve("OLD", "--create --allow-delete old")
	return s
}

func shellWords(words []string) (line string) {
	for _, word := range words {
		line += " " + usertext.ShellWord(word)
	}
	return line
}

// exits runs a script, and checks its exit code, and that its output matches some patterns.
func (s *backupSite) exits(code int, script string, patterns ...string) string {
	s.t.Helper()
	out, err := run(s.t, s.dir, s.preamble+script)
	got := 0
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		got = exit.ExitCode()
	} else if err != nil {
		s.t.Fatal(err)
	}
	if got != code {
		s.t.Fatalf("%s: exit code %d, want %d:\n%s", script, got, code, out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			s.t.Errorf("%s: the output lacks %q:\n%s", script, pattern, out)
		}
	}
	if regexp.MustCompile(`s3:/[^/]`).MatchString(out) {
		s.t.Errorf("%s: an address has lost a slash:\n%s", script, out)
	}
	return out
}

func (s *backupSite) must(script string, patterns ...string) string {
	s.t.Helper()
	return s.exits(0, script, patterns...)
}

// start starts a command. stop sends it SIGINT, and returns its exit code.
func (s *backupSite) start(command string) (out *fixture.Buffer, stop func() int) {
	s.t.Helper()
	out = new(fixture.Buffer)
	cmd := exec.Command("bash", "-c", s.preamble+"exec "+command)
	cmd.Dir = s.dir
	cmd.Stdout = out
	cmd.Stderr = out
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	stop = sync.OnceValue(func() int {
		_ = cmd.Process.Signal(syscall.SIGINT)
		_ = cmd.Wait()
		return cmd.ProcessState.ExitCode()
	})
	s.t.Cleanup(func() { stop() })
	return out, stop
}

// startMirror starts a mirror that runs, and waits for its first state.
func (s *backupSite) startMirror() (stop func() int) {
	_, stop = s.start(`env "${writer[@]}" klogfs mirror $OLD $B`)
	s.eventually("klogfs check --quick --max-age 1h $B")
	return stop
}

// serve starts klogfs serve, and sets a variable to its address.
func (s *backupSite) serve(variable, arguments string) {
	s.t.Helper()
	out, _ := s.start("klogfs serve --listen 127.0.0.1:0 " + arguments)
	address := regexp.MustCompile(`127\.0\.0\.1:\d+\D`)
	fixture.Until(s.t, func() error {
		if !address.MatchString(out.String()) {
			return errors.New(out.String())
		}
		return nil
	})
	found := address.FindString(out.String())
	s.preamble += variable + "=kafka://" + found[:len(found)-1] + "\n"
}

func (s *backupSite) eventually(script string) {
	s.t.Helper()
	fixture.Until(s.t, func() error {
		if out, err := run(s.t, s.dir, s.preamble+script); err != nil {
			return errors.New(out)
		}
		return nil
	})
}

// dataObjects returns the key of the largest data object, and the size of all.
func (s *backupSite) dataObjects() (largest string, total int64) {
	most := 0
	for _, key := range s.Bucket.Keys() {
		if !strings.Contains(key, "/data/") {
			continue
		}
		size := len(s.Bucket.Content(key))
		total += int64(size)
		if size > most {
			largest = key
			most = size
		}
	}
	return largest, total
}
