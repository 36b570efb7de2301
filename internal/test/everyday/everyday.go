// Package everyday is for tests. It runs everyday programs on a view and on a plain copy, and compares their output and
// their exit codes. The commands are in testdata/commands.txt.
package everyday

import (
	"context"
	_ "embed"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

//go:embed testdata/commands.txt
var commands string

// View is a file in a mount.
type View struct {
	// Name describes it, and Plain is a plain file with its text and its base name.
	Name, Plain string
	// Mount calls use with its path in a new mount, because a mount remembers what it has measured.
	Mount func(t *testing.T, use func(path string))
}

// Compare runs the first of every step commands of each section on one of the views, in turn. make soak runs each command on all views.
func Compare(t *testing.T, views []View, step int) {
	here := filepath.Join(fixture.Root(t), "internal", "test", "everyday", "testdata")
	first, each := 0, fixture.SoakSize(1, len(views))
	for section := range strings.SplitSeq(commands, "\n\n[") {
		needs, text, ok := strings.Cut(strings.TrimSpace(section), "]\n")
		if !ok {
			continue // the comment
		}
		lines, turn := fixture.SoakSample(strings.Split(text, "\n"), step), first
		first += len(lines)
		t.Run(needs, func(t *testing.T) {
			t.Parallel()
			env := append(environment(t, here, strings.Fields(needs)), "HERE="+here)
			for i, line := range lines {
				for j := range each {
					compare(t, env, line, views[(turn+i+j)%len(views)])
				}
			}
		})
	}
}

// environment returns the environment for commands that need some programs. pip stands for the dataframe libraries.
func environment(t *testing.T, here string, needs []string) []string {
	if needs[0] == "pip" {
		return kafkatest.Python(t, filepath.Join(here, "frames.py")).Env
	}
	fixture.Require(t, needs...)
	return os.Environ()
}

func compare(t *testing.T, env []string, command string, v View) {
	want, stderr := run(t, env, command, v.Plain, v.Plain)
	if want.exit != 0 {
		t.Fatalf("%s fails with a plain file: %.500s", command, stderr)
	}
	v.Mount(t, func(path string) {
		if got, stderr := run(t, env, command, path, v.Plain); got != want {
			t.Errorf("%s on %s: %+v, want %+v\n%.500s", command, v.Name, got, want, stderr)
		}
	})
}

// result is what a command has printed, and its exit code.
type result struct {
	bytes, exit int
	crc         uint32
}

// Write adds output.
func (r *result) Write(b []byte) (int, error) {
	r.bytes, r.crc = r.bytes+len(b), crc32.Update(r.crc, crc32.IEEETable, b)
	return len(b), nil
}

// run runs a command on a file, in its directory.
func run(t *testing.T, env []string, command, file, plain string) (r result, stderr string) {
	info, err := os.Stat(plain)
	if err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(t.TempDir(), "out")
	defer os.Remove(out)                                           //nolint:errcheck // it may not exist, and only takes room
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // with a wrong size, some programs never end
	defer cancel()
	var errs strings.Builder
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", command)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = filepath.Dir(file), &r, &errs, time.Minute
	cmd.Env = append(env[:len(env):len(env)], "F="+filepath.Base(file), "SAME="+plain, fmt.Sprint("SIZE=", info.Size()), "OUT="+out, "PWD="+cmd.Dir)
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	r.exit = cmd.ProcessState.ExitCode()
	return r, errs.String()
}
