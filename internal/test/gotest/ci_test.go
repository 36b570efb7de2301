package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// project is a directory with some real files of the project, and stubs for the programs that these run.
type project struct {
	t   *testing.T
	dir string
}

func newProject(t *testing.T, files ...string) project {
	fixture.Require(t, "bash", "git", "make")
	p := project{t, t.TempDir()}
	for _, name := range files {
		content, err := os.ReadFile(filepath.Join(fixture.Root(t), name))
		if err != nil {
			t.Fatal(err)
		}
		p.write(name, string(content))
	}
	return p
}

func (p project) write(name, content string) {
	p.t.Helper()
	path := filepath.Join(p.dir, name)
	fixture.MkdirAll(p.t, filepath.Dir(path))
	if err := os.WriteFile(path, []byte(content), 0o755); err != nil {
		p.t.Fatal(err)
	}
}

// run runs a shell command without the variables of the make that runs this test. The directory stubs is first in its PATH.
func (p project) run(command string) (output string, err error) {
	cmd := exec.Command("bash", "-c", command)
	cmd.Dir = p.dir
	cmd.Env = []string{"HOME=" + p.dir, "TMPDIR=" + p.t.TempDir(), "PATH=" + p.dir + "/stubs:" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// stub prints its command line, and fails if that matches the regular expression in $FAIL.
const stub = `#!/usr/bin/env bash
line="${0##*/} $*"
echo "ran $line"
[[ ! $line =~ $FAIL ]]
`

// TestCIListsFailures: .ci/run ends at once if make deps or make test fails. After that, it runs all steps, and lists those that fail.
func TestCIListsFailures(t *testing.T) {
	p := newProject(t, ".ci/run", ".ci/race", "internal/tools/tmpdir.sh")
	p.write(".ci/raced", "./whole\n./partly\n\tTestA\n")
	p.write("partly/a_test.go", "func TestA(t *testing.T) {\n}\n")
	p.write(".ci/newcomer", stub)
	p.write(".ci/long-packages", stub)
	p.write("stubs/make", stub)
	for _, name := range strings.Fields("go java kcat fusermount3 duckdb minio rsync") {
		p.write("stubs/"+name, "#!/bin/sh\n")
	}
	const race = "make race, for the tests in .ci/raced\n"
	const others = "make test-all, for the other packages in which it does more than make test\n"
	for _, c := range []struct {
		fail string
		// commands counts the calls of make and .ci/newcomer. listed is the end of the output.
		commands int
		listed   string
	}{
		{"nothing", 11, ""},
		{"deps", 1, "ran make deps\n"},
		{"newcomer", 2, "examples/quickstart.sh\n"},
		{"whole", 11, " s)\n" + race},
		{"partly", 11, " s)\n" + race},
		{"^long-packages", 10, " s)\n" + others},
		{"^make (test-|race|--keep-going lint tidy-check vet-darwin)", 11, " s)\n" +
			"make test-all, on a disk\nmake test-all, for the packages of a release\n" + others + "make test-portable\n" + race +
			"the job brokers\nthe job lint\nmake test-all, for the referee\n"},
	} {
		out, err := p.run("FAIL='" + c.fail + "' .ci/run")
		commands := strings.Count(out, "ran make ") + strings.Count(out, "ran newcomer ")
		if (err == nil) != (c.listed == "") || commands != c.commands || !strings.HasSuffix(out, c.listed) {
			t.Errorf("if %q fails: %v after %d commands, want %d and the end %q:\n%s", c.fail, err, commands, c.commands, c.listed, out)
		}
	}
}
