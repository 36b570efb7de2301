package main

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// module has packages with tests that pass, are skipped, fail, hang, and do not compile.
var module = map[string]string{
	"go.mod": "module m\n\ngo 1.27\n",
	"ok/m_test.go": `package m
import "testing"
func TestPass(t *testing.T) { t.Log("quiet"); t.Attr("manual", "7 words") }
func TestSkip(t *testing.T) {
	t.Run("jq", func(t *testing.T) { t.Skip("missing jq: not installed") })
	t.Run("both", func(t *testing.T) { t.Skip("missing jq, rsync: not installed") })
	t.Run("fuse", func(t *testing.T) { t.Skip("missing fuse: open /dev/fuse: no such file or directory") })
	t.Run("long", func(t *testing.T) { t.Parallel(); t.Skip("left to make test-all") })
	t.Skip("another reason")
}`,
	"bad/m_test.go": `package m
import "testing"
func TestPass(t *testing.T) { t.Log("quiet") }
func TestFail(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Error("expected") }) }`,
	"slow/m_test.go": `package m
import "testing"
func TestHang(t *testing.T) { t.Log("logged"); select {} }`,
	"busy/m_test.go": `package m
import ("os"; "os/exec"; "testing")
// spin ends after a second of CPU time. "ulimit -t" can't do that: it counts timer ticks, which are far off on a busy machine.
const spin = "while read -r stat < /proc/self/stat; set -- $stat; [ $((${14} + ${15})) -lt 100 ]; do :; done"
// The shell has left its parent, like a daemon.
func TestBusy(t *testing.T) {
	t.Run("daemon", func(t *testing.T) { exec.Command("sh", "-c", "("+spin+") &").Output() })
	t.Run("after", func(t *testing.T) { exec.Command("sleep", "1").Run() })
}
func TestLitter(t *testing.T) {
	dir, _ := os.MkdirTemp("", "")
	os.WriteFile(dir+"/file", nil, 0o400)
	os.Chmod(dir, 0o500)
}`,
	"signal/m_test.go": `package m
import ("os/exec"; "testing")
func TestSignal(t *testing.T) { t.TempDir(); exec.Command("sh", "-c", "kill $RUNNER").Run(); select {} }`,
	"broken/m_test.go": `package m
func TestBroken(t *testing.T) {}`,
}

// TestMain lets this program stand for the command, which go test starts again for each package.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == execFlag {
		main()
	}
	m.Run()
}

// TestRun runs the tests of each package. The exit code and the output must be those of go
// test without -v. A summary must follow, and no file may be left.
func TestRun(t *testing.T) {
	t.Chdir(t.TempDir())
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	t.Setenv("SLOWEST_TESTS", "")
	t.Setenv("RUNNER", fmt.Sprint(os.Getpid()))
	for file, text := range module {
		if dir, _, ok := strings.Cut(file, "/"); ok {
			if err := os.Mkdir(dir, 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		arg  string
		code int
		want string
	}{
		{"-run=Pass ./ok", 0, `ok  \tm/ok\t[0-9.]+s

CPU time of the packages, [0-9.]+ s in all:
 +[0-9.]+ s  m/ok
(?s:.*)
1 passed, 0 failed, 0 skipped
`},
		{"./ok", 0, `ok  \tm/ok\t[0-9.]+s

CPU time of the packages(?s:.*)
Tests skipped because something is missing: 3
     1 need fuse: open /dev/fuse: no such file or directory
     2 need jq: not installed
     1 need rsync: not installed
"make deps" installs the programs.

manual: 7 words
Longer tests that "make test-all" runs \(see docs/internals/testing.md\): 1
1 passed, 0 failed, 5 skipped
`},
		{"./busy", 0, `ok  \tm/busy\t[0-9.]+s

CPU time of the packages, [0-9.]+ s in all:
 +[1-9]\.\d s  m/busy

CPU time of the slowest tests:
(?s:.*) s  m/busy TestBusy/daemon
(?s:.*)4 passed, 0 failed, 0 skipped
`},
		{"./bad", 1, `    m_test.go:4: expected
--- FAIL: TestFail/sub \(.*\)
--- FAIL: TestFail \(.*\)
FAIL
FAIL\tm/bad\t[0-9.]+s
(?s:.*)
1 passed, 2 failed, 0 skipped
`},
		{"-timeout=1s ./slow", 1, `    m_test.go:3: logged
panic: test timed out after 1s
(?s:.*)FAIL\tm/slow\t[0-9.]+s
(?s:.*)
0 passed, 1 failed, 0 skipped
`},
		{"./signal", 1, `gotest: the tests got the signal "terminated"
(?s:.*)`},
		{"./broken", 1, `# m/broken .*
broken/m_test.go:2:20: undefined: testing
FAIL\tm/broken \[build failed\]

0 passed, 0 failed, 0 skipped
`},
	} {
		var out strings.Builder
		code, err := run(&out, append([]string{"-count=1", "-vet=off"}, strings.Fields(c.arg)...))
		if err != nil || code != c.code || !regexp.MustCompile("^"+c.want+"$").MatchString(out.String()) {
			t.Errorf("%s: exit code %d, %v\n%s", c.arg, code, err, out.String())
		}
		if left, err := os.ReadDir(temp); len(left) > 0 || err != nil {
			t.Errorf("%s has left %v, %v", c.arg, left, err)
		}
	}
}

// TestSharesOfTests: tests that run together share their package's time, and a test has that of its subtests.
func TestSharesOfTests(t *testing.T) {
	c := newCPUTimes()
	c.add(event{name: name{Package: "p"}, Output: "gotest: started as process 7\n"})
	sampleAfter := func(seconds int, events ...string) {
		for _, e := range events {
			action, test, _ := strings.Cut(e, " ")
			c.add(event{name: name{"p", test}, Action: action})
		}
		c.sample(processes{children: map[int][]int{7: {8}}, ticks: map[int]int{8: seconds * ticksPerSecond, 9: 1000}})
	}
	sampleAfter(1, "run A", "pause A", "run B")
	sampleAfter(5, "cont A", "run B/x")
	sampleAfter(6, "pass B/x", "fail B")
	want := map[name]float64{{"p", "A"}: 3, {"p", "B"}: 3, {"p", "B/x"}: 2}
	if !maps.Equal(c.tests, want) {
		t.Errorf("got %v, want %v", c.tests, want)
	}
}

// skipper is a testing.TB that records why the test was skipped.
type skipper struct {
	testing.TB
	reason string
}

func (s *skipper) Helper()                       {}
func (s *skipper) Skip(a ...any)                 { s.reason = fmt.Sprint(a...) }
func (s *skipper) Skipf(format string, a ...any) { s.reason = fmt.Sprintf(format, a...) }

// TestCountsSkipped checks that the summary recognizes the messages of package fixture.
func TestCountsSkipped(t *testing.T) {
	t.Setenv("KLOGFS_REQUIRE", "")
	t.Setenv("KLOGFS_SOAK", "")
	skipped, s := &skipper{TB: t}, newSummary()
	fixture.Missing(skipped, "jq, rsync", "not installed")
	s.addSkipped("    a_test.go:7: " + skipped.reason + "\n")
	if s.lacking != 1 || len(s.missing) != 2 || s.missing["jq: not installed"] != 1 {
		t.Errorf("%d skipped, missing %v, for %q", s.lacking, s.missing, skipped.reason)
	}
	fixture.Soak(skipped)
	s.addSkipped("    a_test.go:7: " + skipped.reason + "\n")
	if s.left["make soak"] != 1 {
		t.Errorf("left to other tiers: %v, for %q", s.left, skipped.reason)
	}
}
