package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// startCat runs klogfs cat in a terminal, and then prints its exit code. env has assignments for the shell.
func startCat(t *testing.T, env, args string) *terminal {
	t.Helper()
	return startTerminal(t, fmt.Sprintf(`TZ=UTC NO_COLOR= %s klogfs cat %s; echo "exit $?"`, env, args))
}

// TestCatInTerminal checks the prefix, the colors, and that a record can't send commands to the terminal. Each line begins
// with the local time, the partition and the offset. Matches in values and keys are highlighted, unless NO_COLOR or TERM=dumb
// turns off that default. On a terminal or with --color always, control characters other than tabs and newlines are shown as
// \xHH.
func TestCatInTerminal(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "tmux", "bash")
	t.Parallel()
	point := mount(t, "--create", "-c", "log.retention.ms=-1", t.TempDir())
	mustRun(t, point, "mkdir t-0")
	fixture.WriteFile(t, filepath.Join(point, "t-0/write.jsonl"), []byte(`{"timestamp":1750000000000,"value":"an Error\r\u001b[2J\u009b é"}`+"\n"))
	const prefix, value = "2025-06-15T15:06:40.000 t-0 0 ", `an Error\x0D\x1B[2J\xC2\x9B é`
	for _, test := range []struct {
		env, flags, want string
		colored          bool
	}{
		{"", "", prefix + value, true},
		{"NO_COLOR=1", "", prefix + value, false},
		{"TERM=dumb", "", prefix + value, false},
		{"NO_COLOR=1", "--color always", prefix + value, true},
		{"", "--color never --prefix never", value, false},
		{"", "--count", "1", false},
	} {
		term := startCat(t, test.env, test.flags+" -ie error "+point+" t")
		term.await(`\A` + regexp.QuoteMeta(test.want) + `\nexit 0$`)
		screen := term.tmux("capture-pane", "-p", "-e")
		if strings.Contains(screen, "\x1b[31mError\x1b[") != test.colored || strings.Contains(screen, "\x1b") != test.colored {
			t.Errorf("%+v: the screen is %q", test, screen)
		}
	}
}

// TestCatProgress makes searches slow, first by a mount that hangs, and then by an expression that takes minutes. A search
// that takes over a second shows its progress if standard error is a terminal, and erases it at the end.
func TestCatProgress(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "tmux", "bash")
	t.Parallel()
	dir := t.TempDir()
	point, messages := filepath.Join(dir, "mnt"), filepath.Join(dir, "messages")
	daemon := startCommand(t, exec.Command("klogfs", "mount", "--create", "-c", "message.max.bytes=30000000", filepath.Join(dir, "data"), point), point)
	mustRun(t, point, `mkdir t-0 t-1 u-0; echo found > u-0/write; seq 1000 > t-0/write; seq 3000000 | tr -d '\n' > t-1/write.blob`)

	resume := stopProcess(t, daemon.Process.Pid)
	redirected, dumb := startCat(t, "", point+" u 2> "+messages), startCat(t, "TERM=dumb", "--prefix never "+point+" u")
	silent, printing := startCat(t, "", "-e nothing "+point+" u"), startCat(t, "", "--prefix never "+point+" u")
	silent.await(`\Aopening the partitions$`)
	printing.await(`\Aopening the partitions$`)
	if screen := dumb.tmux("capture-pane", "-p"); strings.TrimSpace(screen) != "" {
		t.Errorf("a terminal that can't erase a line shows %q", screen)
	}
	resume()
	silent.await(`\Aexit 1\s*\z`)
	printing.await(`\Afound\nexit 0\s*\z`)
	dumb.await(`\Afound\nexit 0\s*\z`)
	redirected.await(`found\nexit 0$`)
	if text, err := os.ReadFile(messages); err != nil || len(text) > 0 {
		t.Errorf("standard error is a file, and has %q, %v", text, err)
	}
	unmount(t, daemon, point)

	// The second half of the pattern never matches, and has too many states for a DFA. So the large record takes minutes.
	slow := startTerminal(t, `klogfs cat -ce '^[0-9]{3}$|[1-8].{999}\b\B' `+filepath.Join(dir, "data")+" t") // the end of tmux ends it
	slow.await(`\A +99%  \S+ kB searched  900 found$`)
}
