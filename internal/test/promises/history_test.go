package promises

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestNothingWithdrawn checks that the lists still have each line that a commit has added, and that each archive is
// unchanged. Otherwise, editing these files would hide a break.
func TestNothingWithdrawn(t *testing.T) {
	fixture.Require(t, "git")
	if _, err := os.Stat(filepath.Join(fixture.Root(t), ".git")); err != nil {
		fixture.Missing(t, "history", "this is not a clone")
	}
	for _, what := range withdrawn(t, dataDir(t)) {
		t.Errorf("testdata/promises has lost %s: restore it", what)
	}
}

// withdrawn returns what earlier commits had in a directory, but the working tree lacks. The lines in corrected.txt are excused.
func withdrawn(t *testing.T, dir string) (lost []string) {
	t.Helper()
	present := readList(t, filepath.Join(dir, "corrected.txt"))
	lists, err := filepath.Glob(filepath.Join(dir, "*.txt"))
	check(t, err)
	for _, list := range lists {
		for line := range readList(t, list) {
			present[line] = true
		}
	}
	const marker = "\x01" // unlike +, it can't begin the header of a diff
	for line := range strings.Lines(git(t, dir, "log", "--format=", "--patch", "--output-indicator-new="+marker, "--", "*.txt", ":!corrected.txt")) {
		if fact, added := strings.CutPrefix(strings.TrimSuffix(line, "\n"), marker); added && !present[fact] {
			lost = append(lost, "the line "+fact)
		}
	}
	// A line is :MODE MODE OLD NEW A NAME.
	for line := range strings.Lines(git(t, dir, "log", "--format=", "--raw", "--no-abbrev", "--no-renames", "--relative", "--diff-filter=A", "--", "*.tar.zst")) {
		words := strings.Fields(line)
		hash, name := words[3], words[5]
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil || git(t, dir, "hash-object", name) != hash+"\n" {
			lost = append(lost, "the archive "+name)
		}
	}
	return lost
}

// git runs git without the user's settings, which could change its output.
func git(t *testing.T, dir string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command("git", append([]string{"-c", "user.name=klogfs", "-c", "user.email=klogfs@klogfs.invalid"}, args...)...)
	cmd.Dir, cmd.Stderr, cmd.Env = dir, &stderr, append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}

func TestWithdrawn(t *testing.T) {
	fixture.Require(t, "git")
	dir := t.TempDir()
	git(t, dir, "init")
	for _, step := range []struct {
		files map[string]string
		want  string
	}{
		{map[string]string{"corrected.txt": "", "list.txt": "a\nb\n", "x.tar.zst": "\x00"}, ""},
		{map[string]string{"list.txt": "a\nc\n"}, "the line b"},
		{map[string]string{"corrected.txt": "# it was wrong\nb\n"}, ""},
		{map[string]string{"x.tar.zst": "\x00\x00"}, "the archive x.tar.zst"},
		{map[string]string{"x.tar.zst": "\x00"}, ""},
	} {
		for name, text := range step.files {
			fixture.WriteFile(t, filepath.Join(dir, name), []byte(text))
		}
		git(t, dir, "add", ".")
		git(t, dir, "commit", "-m", "change")
		if got := strings.Join(withdrawn(t, dir), ", "); got != step.want {
			t.Errorf("after %q: lost %q, want %q", step.files, got, step.want)
		}
	}
}
