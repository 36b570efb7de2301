package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// savedTests returns the sorted lines of a progress file, with commas between them.
func savedTests(t *testing.T, file string) string {
	t.Helper()
	p, err := readProgress(file)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, test := range p.earlier {
		lines = append(lines, test.String())
	}
	slices.Sort(lines)
	return strings.Join(lines, ", ")
}

// TestWhatCountsAsPassed: a test counts if all of it has passed, and its package hasn't failed outside of its tests. It is saved
// at once, because the run may be killed. A test of an earlier run always stays.
func TestWhatCountsAsPassed(t *testing.T) {
	const onlyEarlier, alsoA = "p Earlier", "p A, p Earlier"
	// An event is an action, a test, and output. "leftovers" calls noteLeftovers.
	for _, c := range []struct{ name, events, want string }{
		{"killed", "pass A; run B; pass B/x", alsoA},
		{"failed test", "pass A; fail B; output  FAIL; output  exit status 1; output  FAIL\tp\t1s; fail", alsoA},
		{"failed repetition", "pass A; fail A; pass A", onlyEarlier},
		{"skipped", "skip A", onlyEarlier},
		{"skipped in part", "output A/x a_test.go:1: missing jq: not installed; skip A/x; pass A", onlyEarlier},
		{"part of another tier", "output A/x a_test.go:1: left to make test-all; skip A/x; pass A", alsoA},
		{"signal", `pass A; output B gotest: the tests got the signal "interrupt"; fail; leftovers`, alsoA},
		{"timeout", "pass A; output B panic: test timed out after 1s; fail", alsoA},
		{"build failure", "fail", onlyEarlier},
		{"TestMain", "output A signal: killed; pass A; output  PASS; fail", onlyEarlier},
		{"TestMain and a test", "pass A; fail B; output  FAIL; output  a mount is left; fail", onlyEarlier},
		{"panic of a goroutine", "pass A; output B panic: nil map; fail", onlyEarlier},
		{"data race, then killed", "output  WARNING: DATA RACE; pass A", onlyEarlier},
		{"order of locks, then killed", "pass A; output B WRONG ORDER OF LOCKS: x", onlyEarlier},
		{"leftovers", "pass A; pass; leftovers", onlyEarlier},
	} {
		file := filepath.Join(t.TempDir(), "progress")
		fixture.WriteFile(t, file, []byte("p Earlier\n"))
		p, err := readProgress(file)
		if err != nil {
			t.Fatal(err)
		}
		printer := newPrinter(io.Discard, p)
		for text := range strings.SplitSeq(c.events, "; ") {
			action, rest, _ := strings.Cut(text, " ")
			test, output, _ := strings.Cut(rest, " ")
			if output != "" {
				output += "\n"
			}
			if action == "leftovers" {
				p.noteLeftovers()
			} else {
				printer.handle(event{name: name{"p", test}, Action: action, Output: output})
			}
		}
		if got := savedTests(t, file); got != c.want || p.err != nil {
			t.Errorf("%s: saved %q, want %q; %v", c.name, got, c.want, p.err)
		}
	}
}

// resumed has tests that log their names. $MODE says what goes wrong.
const resumed = `package m
import ("os"; "syscall"; "testing")
var mode = os.Getenv("MODE")
func log(t *testing.T) {
	f, _ := os.OpenFile("ran", os.O_WRONLY|os.O_APPEND, 0)
	f.WriteString(t.Name()[4:] + " ")
}
func TestMain(m *testing.M) { if m.Run(); mode == "main" { println("a mount is left"); os.Exit(1) } }
func TestA(t *testing.T) { log(t) }
func TestAB(t *testing.T) { log(t); if mode == "kill" { syscall.Kill(os.Getpid(), syscall.SIGKILL) } }
func TestC(t *testing.T) { log(t); if mode != "" { t.Fail() } }
func TestUnwanted(t *testing.T) { log(t) }
`

// TestResume runs real tests, which are killed, fail, and pass. Each run repeats only what hasn't passed.
func TestResume(t *testing.T) {
	t.Chdir(t.TempDir())
	file := filepath.Join(t.TempDir(), "the progress")
	fixture.WriteFile(t, file, []byte("other TestA\n"))
	fixture.WriteFile(t, "go.mod", []byte(module["go.mod"]))
	fixture.WriteFile(t, "m_test.go", []byte(resumed))
	for _, c := range []struct {
		mode, ran string
		code      int
	}{
		{"kill", "A AB ", 1},
		{"main", "AB C ", 1},
		{"fail", "AB C ", 1},
		{"", "C ", 0},
		{"main", "", 1},
	} {
		t.Setenv("MODE", c.mode)
		fixture.WriteFile(t, "ran", nil)
		code, err := run(t.Output(), []string{"-count=1", "-vet=off", progressFlag + file, "-skip=Unwanted", "."})
		if err != nil {
			t.Fatal(err)
		}
		ran, err := os.ReadFile("ran")
		if err != nil || code != c.code || string(ran) != c.ran {
			t.Fatalf("mode %q: exit code %d after %q, want %d after %q; %v", c.mode, code, ran, c.code, c.ran, err)
		}
	}
}
