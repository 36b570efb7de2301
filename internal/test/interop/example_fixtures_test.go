package interop

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

const exampleFixtures = "../../../examples/fixtures/"

func TestFixtureForPytest(t *testing.T) {
	t.Parallel()
	checkFixture(t, "1 passed", func() *exec.Cmd {
		return kafkatest.Python(t, "testdata/fixtures/run_pytest.py", exampleFixtures+"pytest")
	})
}

func TestFixtureForJUnit(t *testing.T) {
	t.Parallel()
	junit := kafkatest.RequireJars(t, "org.junit.platform", "junit-platform-console-standalone", "6.1.3")
	classes := kafkatest.Require(t).Plus(junit).WithPlugin(t, exampleFixtures+"junit/Klogfs.java", exampleFixtures+"junit/OrdersTest.java")
	checkFixture(t, " 1 tests successful", func() *exec.Cmd {
		return classes.Command(t, "org.junit.platform.console.ConsoleLauncher", "execute", "--select-class", "OrdersTest")
	})
}

func TestFixtureForGo(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	program := filepath.Join(t.TempDir(), "orders.test")
	runProgram(t, 0, "go", "test", "-c", "-vet=off", "-tags", "integration", "-o", program, exampleFixtures+"go")
	checkFixture(t, "--- PASS: TestOrderArrives", func() *exec.Cmd { return exec.CommandContext(t.Context(), program, "-test.v") })
}

// checkFixture checks that the example test of a fixture passes, and that its server ends with it, even if it is killed.
// Without a server, the test must fail and say why.
func checkFixture(t *testing.T, passed string, command func() *exec.Cmd) {
	command() // it may skip the test
	for _, c := range []struct {
		name string
		// script stands in for klogfs, which it finds in $REAL. The test waits until it has created $ENDED.
		script   string
		succeeds bool
		want     []string
	}{
		{"passes", `: > "$ENDED"; exec "$REAL" "$@"`, true, []string{passed}},
		{"missing", "", false, []string{"can't run klogfs: install it"}},
		{"bad flag", `: > "$ENDED"; shift; exec "$REAL" serve --topic a:0 "$@"`, false, []string{"klogfs has failed to start", "is not NAME"}},
		{"killed", `"$REAL" "$@" 2> /dev/null | { read -r _ && kill -KILL $PPID; }; : > "$ENDED"`, false, nil},
	} {
		bin, temp := t.TempDir(), t.TempDir()
		ended := filepath.Join(bin, "ended")
		preparePath(t, bin, c.script)
		cmd := command()
		cmd.Env = append(cmd.Environ(), "PATH="+bin, "TMPDIR="+temp, "REAL="+klogfsBinary(t), "ENDED="+ended)
		cmd.WaitDelay = time.Minute
		out, err := cmd.CombinedOutput()
		if (err == nil) != c.succeeds {
			t.Fatalf("%s: the error is %v\n%s", c.name, err, out)
		}
		for _, want := range c.want {
			if !strings.Contains(string(out), want) {
				t.Errorf("%s: the output lacks %q:\n%s", c.name, want, out)
			}
		}
		fixture.Eventually(t, func() bool {
			_, err := os.Stat(ended)
			return err == nil || c.script == ""
		})
		if stores, _ := filepath.Glob(temp + "/klogfs-*"); len(stores) > 0 {
			t.Errorf("%s: %s is left", c.name, stores)
		}
	}
}

// preparePath fills a directory with the programs that a fixture needs. klogfs is a script, or missing.
func preparePath(t *testing.T, dir, script string) {
	t.Helper()
	for _, name := range []string{"sh", "cat"} {
		path, err := exec.LookPath(name)
		if err == nil {
			err = os.Symlink(path, filepath.Join(dir, name))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if script == "" {
		return
	}
	// Another process writes the file. A child of this one could inherit it while it is open, and then nobody could run it.
	runProgram(t, 0, "sh", "-c", `printf '#!/bin/sh\n%s\n' "$1" > "$0" && chmod +x "$0"`, filepath.Join(dir, "klogfs"), script)
}
