package promises

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// TestArchivesUnchanged checks that each archive is as its commit has added it. Otherwise, writing it again would hide a break.
func TestArchivesUnchanged(t *testing.T) {
	fixture.Require(t, "git")
	if _, err := os.Stat(filepath.Join(fixture.Root(t), ".git")); err != nil {
		fixture.Missing(t, "history", "this is not a clone")
	}
	for _, name := range changedArchives(t, dataDir(t)) {
		t.Errorf("testdata/promises/%s is gone or has changed: restore it", name)
	}
}

// changedArchives returns the archives that earlier commits have added to a directory, and that are gone or have changed.
func changedArchives(t *testing.T, dir string) (changed []string) {
	t.Helper()
	// A line is :MODE MODE OLD NEW A NAME.
	for line := range strings.Lines(git(t, dir, "log", "--format=", "--raw", "--no-abbrev", "--no-renames", "--relative", "--diff-filter=A", "--", "*.tar.zst")) {
		words := strings.Fields(line)
		hash, name := words[3], words[5]
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil || git(t, dir, "hash-object", name) != hash+"\n" {
			changed = append(changed, name)
		}
	}
	return changed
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

func TestChangedArchives(t *testing.T) {
	fixture.Require(t, "git")
	dir := t.TempDir()
	git(t, dir, "init")
	for _, step := range []struct{ content, want string }{
		{"\x00", ""},
		{"\x00\x00", "x.tar.zst"},
		{"\x00", ""},
	} {
		fixture.WriteFile(t, filepath.Join(dir, "x.tar.zst"), []byte(step.content))
		git(t, dir, "add", ".")
		git(t, dir, "commit", "-m", "change")
		if got := strings.Join(changedArchives(t, dir), ", "); got != step.want {
			t.Errorf("with the content %q, %q has changed, want %q", step.content, got, step.want)
		}
	}
}
