package referee

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// A copier backs the store up with rsync, from a mount beside its server.
type copier struct {
	r          *run
	point, raw string
	// slow has a copy for each act so far. Each has listed the files after its act, and reads them after the last one.
	slow []slowCopy
}

type slowCopy struct {
	dir string
	// list is a file with the names of the partitions' files.
	list string
}

func openCopy(r *run, _ bool) *site {
	c := &copier{r: r, point: r.t.TempDir()}
	c.raw = c.point + "/raw/"
	r.followers = append(r.followers, startKlogfs(r.t, "mounted on", "mount", "--read-only", r.store.source, c.point))
	backup := r.t.TempDir()
	return &site{source: backup, moved: true, update: func(t *testing.T) { c.update(t, backup) }}
}

func (c *copier) update(t *testing.T, backup string) {
	a := c.r.acts[len(c.slow)]
	for _, l := range a.logs {
		fixture.Until(t, func() error { return mountHasReached(c.point, l) })
	}
	fixture.Until(t, func() error { return c.followRecipe(backup) })
	if a != c.r.lastAct() {
		c.beginSlowCopy(t, backup)
		return
	}
	for i, slow := range c.slow {
		c.judgeSlowCopy(t, slow, c.r.acts[i])
		fixture.Until(t, func() error { return c.followRecipe(slow.dir) })
	}
}

// followRecipe is one round of the manual's loop. An act can take less than a second, so rsync must compare times exactly.
func (c *copier) followRecipe(backup string) error {
	if err := attempt("rsync", "-a", "--delete", "--modify-window=-1", c.raw, backup); err != nil {
		return err
	}
	return attempt(klogfs, "check", backup)
}

// beginSlowCopy does what rsync does first: it lists all files, and copies those at the top. The backup has just got both.
func (c *copier) beginSlowCopy(t *testing.T, backup string) {
	slow := slowCopy{dir: c.r.t.TempDir(), list: filepath.Join(c.r.t.TempDir(), "list")}
	c.slow = append(c.slow, slow)
	names, err := fs.Glob(os.DirFS(backup), "*/*")
	check(t, err)
	fixture.WriteFile(t, slow.list, []byte(strings.Join(names, "\n")))
	execute(t, "rsync", "-a", "--exclude=/*/*", backup+"/", slow.dir)
}

// judgeSlowCopy finishes a copy that began after an act. It skips vanished files in silence, as some copiers do.
// If klogfs check passes a partition, no key of that act may be missing.
func (c *copier) judgeSlowCopy(t *testing.T, slow slowCopy, a *act) {
	fixture.Until(t, func() error {
		return attempt("rsync", "-a", "--ignore-missing-args", "--files-from", slow.list, c.raw, slow.dir)
	})
	for _, l := range filter(a.logs, func(l *log) bool { return l.compacted }) {
		if !isDamaged(t, slow.dir, l) {
			requireKeys(t, slow.dir, l)
		}
	}
}

// isDamaged reports whether klogfs check finds damage in a partition's directory.
func isDamaged(t *testing.T, dir string, l *log) bool {
	t.Helper()
	const exitDamaged = 3
	err := attempt(klogfs, "check", "--quiet", "--topic", l.name, dir)
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == exitDamaged {
		return strings.Contains(err.Error(), filepath.Join(dir, l.String()))
	}
	check(t, err)
	return false
}

// requireKeys fails unless a copy has the newest value of each key of a log, or a later record with that key.
func requireKeys(t *testing.T, dir string, l *log) {
	t.Helper()
	q := &request{Address: dir, Isolation: isolation(false)}
	results, err := runCat(t.Context(), q, []part{{Topic: l.name, Partition: l.partition}}, "--partition", fmt.Sprint(l.partition))
	check(t, err)
	after := map[string]int64{}
	for _, r := range results[0].Records {
		after[*r.Key] = r.Offset + 1
	}
	for offset := l.start; offset < l.stable(); offset++ {
		e := l.entries[offset]
		if e.value != nil && l.newestOfKey(offset) == offset && after[*e.key] <= offset {
			t.Errorf("%s: klogfs check passes a copy that lacks %s of offset %d", l, *e.key, offset)
		}
	}
}
