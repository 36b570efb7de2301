package dist

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
)

// TestInstall runs make install as docs/install.md says, then as a packager and as root would, and make uninstall.
func TestInstall(t *testing.T) {
	fixture.Long(t) // it builds and links the command
	fixture.Require(t, "make", "bash", "tar", "man")
	source, prefix, home := copySource(t, "linux/"+runtime.GOARCH), t.TempDir(), filepath.Join(t.TempDir(), "my home")
	console.NewShell(t, source, os.Environ(), "~/.local", prefix).MustRun(t, console.Load(t, "docs/install.md", "From the source")...)
	host(t, prefix, `bin/klogfs --version | grep -E '^klogfs version [0-9.]+\+dev go1'
		for page in "1 klogfs" "1 klogfs-cat" "5 klogfs" "8 klogfs-mount"; do man -M share/man -w $page; done
		bin/klogfs completion bash | cmp - share/bash-completion/completions/klogfs
		bin/klogfs completion zsh | cmp - share/zsh/site-functions/_klogfs
		bin/klogfs completion fish | cmp - share/fish/vendor_completions.d/klogfs.fish`)
	checkManual(t, prefix)

	// Nothing is compiled again, a tilde is the home directory, old pages go, and everybody may use the files.
	host(t, source, `mkdir -p "$1/x/share/doc/klogfs/docs"; touch "$1/x/share/doc/klogfs/docs/old"
		umask 077; HOME=$1 make install GO=false 'PREFIX=~/x'; diff -r "$0" "$1/x"
		make install GO=false DESTDIR="$1/stage"; diff -r "$0" "$1/stage/usr/local"
		[ -z "$(find "$1/stage" ! -perm -o=r)" ]`, prefix, home)
	if out := host(t, source, `! make install PREFIX="$0/bin/klogfs" 2>&1`, prefix); !strings.Contains(out, "use sudo make install") {
		t.Errorf("with a PREFIX that can't be written, make install prints\n%s", out)
	}

	host(t, source, `touch "$0/share/man/man1/klogfs-other.1"; make uninstall PREFIX="$0"`, prefix)
	if left := host(t, prefix, "find . -type f -o -name klogfs"); left != "./share/man/man1/klogfs-other.1" {
		t.Errorf("make uninstall has left\n%s", left)
	}
}

// TestLintScripts checks that make lint finds a fault in each kind of new script.
func TestLintScripts(t *testing.T) {
	fixture.Long(t)
	fixture.Require(t, "bash", "git", "shellcheck", "flake8", "mypy", "npx")
	for _, tt := range []struct{ name, text, want string }{
		{"good.py", "def f(n: int) -> int:\n    return n\n", ""},
		{"examples/common.sh", "#!/bin/sh\nrm $1\n", ""}, // in unlinted.txt
		{"new.sh", "#!/bin/sh\nrm $1\n", "SC2086"},
		{"no extension", "#!/usr/bin/env bash\nrm $1\n", "SC2086"},
		{"unused.py", "import os\n", "F401"},
		{"unused.js", "const n = 1\n", "no-unused-vars"},
		{"untyped", "#!/usr/bin/python3\ndef f(n):\n    return n\n", "missing a type annotation"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			host(t, dir, "git init -q; mkdir examples")
			fixture.WriteFile(t, filepath.Join(dir, tt.name), []byte(tt.text))
			lint := exec.Command(filepath.Join(fixture.Root(t), "internal/tools/lint-scripts.sh"))
			lint.Dir = dir
			if out, err := lint.CombinedOutput(); (err == nil) != (tt.want == "") || !strings.Contains(string(out), tt.want) {
				t.Errorf("got %v, want the finding %q\n%s", err, tt.want, out)
			}
		})
	}
}
