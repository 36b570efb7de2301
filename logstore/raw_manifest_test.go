package logstore_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/manifest"
	"klogfs/logstore/raw"
)

// A copier copies a store with the partition t-0, one file at a time.
type copier struct {
	t      *testing.T
	p      *logstore.Partition
	dir    string
	listed []raw.File
}

func (c *copier) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// beginCopy lists the partition, and copies the files of the log directory itself.
func beginCopy(t *testing.T, s *logstore.Store) *copier {
	t.Helper()
	c := &copier{t: t, p: teststore.Partition(t, s, "t-0"), dir: t.TempDir()}
	fixture.MkdirAll(t, filepath.Join(c.dir, "t-0"))
	var err error
	c.listed, err = c.p.RawFiles()
	c.must(err)
	c.takeRoot(s)
	return c
}

func (c *copier) takeRoot(s *logstore.Store) {
	for _, name := range s.RootFiles() {
		f, err := s.RootFile(name)
		c.must(err)
		fixture.WriteFile(c.t, filepath.Join(c.dir, name), f.Content)
	}
}

// take copies those of some files that haven't vanished.
func (c *copier) take(files []raw.File) {
	c.must(c.p.Refresh())
	for _, f := range files {
		r, err := c.p.OpenRaw(f.Name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		c.must(err)
		content := make([]byte, r.Size())
		_, err = r.ReadAt(content, 0)
		r.Close()
		c.must(err)
		fixture.WriteFile(c.t, filepath.Join(c.dir, "t-0", f.Name), content)
	}
}

func copyAtOnce(t *testing.T, s *logstore.Store) *copier {
	t.Helper()
	c := beginCopy(t, s)
	c.take(c.listed)
	return c
}

func (c *copier) passes() bool {
	sum, err := check.Run(c.t.Context(), []string{c.dir}, check.Options{Quick: true})
	c.must(err)
	return sum.Damage == 0
}

// play appends a record for each letter. It rolls at "|", and compacts at "!".
func play(t *testing.T, p *logstore.Partition, script string) {
	t.Helper()
	for _, step := range script {
		switch step {
		case '|':
			teststore.Roll(t, p)
		case '!':
			if _, err := p.Compact(t.Context()); err != nil {
				t.Fatal(err)
			}
		default:
			teststore.Put(t, p, string(step), "v")
		}
	}
}

// playedStore returns a store whose segments have room for three records.
func playedStore(t *testing.T, script string) (*logstore.Store, *logstore.Partition) {
	t.Helper()
	s := teststore.Open(t, t.TempDir(), logstore.Options{})
	p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "220"))
	play(t, p, script)
	return s, p
}

// TestCopyBesideCleaner lets the cleaner run before each segment of a copy, which takes them in both orders, from the store and from
// a second reader. A copy that passes has the key of each offset below its end, and the next copy passes.
func TestCopyBesideCleaner(t *testing.T) {
	t.Parallel()
	for name, scripts := range map[string][2]string{
		"first cleaning":         {"abcdefg", "hiadx|!"},
		"later cleaning":         {"abcaefg!", "hibex|!"},
		"merge of the same size": {"a|b|c", "dea|!"},
		"vanished segment":       {"a|b|!c|d|e", "fgh|!"},
		"last segment":           {"abcd", "efd|!"},
		"growth of last segment": {"abcd", "efe|!"},
	} {
		for variant := range 4 * 4 {
			before := variant / 4
			backward := variant&1 > 0
			secondReader := variant&2 > 0
			t.Run(fmt.Sprint(name, "/", before, backward, secondReader), func(t *testing.T) {
				s, p := playedStore(t, scripts[0])
				if secondReader {
					s = teststore.Open(t, p.LogDir(), logstore.Options{ReadOnly: true})
				}
				c := beginCopy(t, s)
				if backward {
					slices.Reverse(c.listed)
				}
				const filesOfSegment = 4
				early := min(before*filesOfSegment, len(c.listed))
				c.take(c.listed[:early])
				play(t, p, scripts[1])
				c.take(c.listed[early:])
				if c.passes() {
					c.requireKeys(scripts[0] + scripts[1])
				}
				if !copyAtOnce(t, s).passes() {
					t.Error("a copy of the quiet store fails")
				}
			})
		}
	}
}

func (c *copier) requireKeys(script string) {
	s := teststore.Open(c.t, c.dir, logstore.Options{ReadOnly: true})
	p := teststore.Partition(c.t, s, "t-0")
	found := map[string]bool{}
	for r, err := range p.Records(0) {
		c.must(err)
		found[string(r.Key)] = true
	}
	keys := strings.NewReplacer("|", "", "!", "").Replace(script)
	for _, key := range keys[:p.EndOffset()] {
		if !found[string(key)] {
			c.t.Errorf("the copy passes without the key %c", key)
		}
	}
}

// TestCompleteCopyGoesOn checks that appends during a copy do no harm, nor does anything that happens to the copy as a store.
func TestCompleteCopyGoesOn(t *testing.T) {
	t.Parallel()
	s, p := playedStore(t, "abcabcd")
	c := beginCopy(t, s)
	play(t, p, "efghi")
	c.take(c.listed)
	if !c.passes() {
		t.Fatal("appends have made the copy fail")
	}
	s = teststore.Open(t, c.dir, logstore.Options{})
	p = teststore.Partition(t, s, "t-0")
	play(t, p, "a|!")
	_, err := p.TruncateTo(5)
	c.must(err)
	if len(s.AdoptionWarnings()) > 0 || !c.passes() || !copyAtOnce(t, s).passes() {
		t.Errorf("the opened copy, or its copy, fails: %q", s.AdoptionWarnings())
	}
}

// TestIncompleteCopyStaysSo opens and copies an incomplete copy. Only the user can declare it good.
func TestIncompleteCopyStaysSo(t *testing.T) {
	t.Parallel()
	s, p := playedStore(t, "abcd")
	c := beginCopy(t, s)
	play(t, p, "efa|!")
	c.take(c.listed)
	for i, readOnly := range []bool{true, false, false, true} {
		s := teststore.Open(t, c.dir, logstore.Options{ReadOnly: readOnly})
		if !strings.Contains(fmt.Sprint(s.AdoptionWarnings()), "incomplete copies") {
			t.Errorf("start %d has no warning", i)
		}
		next := copyAtOnce(t, s)
		teststore.Close(t, s)
		if c.passes() || next.passes() {
			t.Errorf("after start %d, the copy or its copy passes", i)
		}
	}
	c.must(os.Remove(filepath.Join(c.dir, "t-0", manifest.IncompleteFile)))
	if !c.passes() {
		t.Error("the copy fails after the loss was accepted")
	}
}

// TestCopyWithoutDeletions updates a copy as rsync does without --delete, so that it keeps old manifests and deleted segments.
func TestCopyWithoutDeletions(t *testing.T) {
	t.Parallel()
	s := teststore.Open(t, t.TempDir(), logstore.Options{})
	p := teststore.NewTopic(t, s, "t", nil)
	c := copyAtOnce(t, s)
	for i, script := range []string{"a|b", "c", "|d"} {
		play(t, p, script)
		_, err := p.DeleteRecords(int64(i))
		c.must(err)
		c.take(beginCopy(t, s).listed)
		if !c.passes() {
			t.Errorf("update %d fails", i)
		}
	}
}

// TestCleanedFilesLookChanged checks that rsync, which compares whole seconds, notices each cleaning.
func TestCleanedFilesLookChanged(t *testing.T) {
	t.Parallel()
	_, p := playedStore(t, "a|")
	seconds := map[string]int64{}
	for range 4 {
		for _, suffix := range []string{layout.SuffixLog, layout.SuffixOffset, layout.SuffixTime} {
			f, err := p.RawFile(layout.SegmentFile(0, suffix))
			if err != nil || f.ModTime.Unix() <= seconds[suffix] {
				t.Fatalf("%s has no later second: %v", suffix, err)
			}
			seconds[suffix] = f.ModTime.Unix()
		}
		play(t, p, "a|!")
	}
}

// records returns the keys and offsets of a partition.
func (c *copier) records(p *logstore.Partition) (all string) {
	for r, err := range p.Records(0) {
		c.must(err)
		all += fmt.Sprint(string(r.Key), r.Offset, " ")
	}
	return all
}

// TestCopyWithLaterCheckpoint copies the cleaner's checkpoint after a pass, and the segments before it. If these counted as
// clean, a value would outlive its tombstone.
func TestCopyWithLaterCheckpoint(t *testing.T) {
	t.Parallel()
	s, _ := playedStore(t, "aba|")
	c := copyAtOnce(t, s)
	_, err := s.CompactTopics(t.Context(), teststore.AllTopics)
	c.must(err)
	c.takeRoot(s)
	p := teststore.Partition(t, teststore.Open(t, c.dir, logstore.Options{}), "t-0")
	play(t, p, "c|!")
	if got := c.records(p); got != "b1 a2 c3 " {
		t.Errorf("the compacted copy has %s", got)
	}
}

// TestCopyWithEarlierCheckpoint copies the checkpoints before a pass, and lists the segments after it. Their gaps are no damage.
func TestCopyWithEarlierCheckpoint(t *testing.T) {
	t.Parallel()
	for _, before := range []string{"", "xyx|!"} {
		for _, after := range []string{"abcb|!", "abca|!", "abcc|!", "abcdefbdeghihh|!z"} {
			s, p := playedStore(t, before)
			c := beginCopy(t, s)
			play(t, p, after)
			c.take(beginCopy(t, s).listed)
			for _, readOnly := range []bool{true, false} {
				opened := teststore.Open(t, c.dir, logstore.Options{ReadOnly: readOnly})
				if got := c.records(teststore.Partition(t, opened, "t-0")); got != c.records(p) {
					t.Errorf("%s, %s, read-only %t: the copy has %s, want %s", before, after, readOnly, got, c.records(p))
				}
			}
		}
	}
}

// TestIncompleteCopyOverStore checks the warning in a directory that has kept its lock file, as after cp -r.
func TestIncompleteCopyOverStore(t *testing.T) {
	t.Parallel()
	s, p := playedStore(t, "abcd")
	c := beginCopy(t, s)
	play(t, p, "efa|!")
	c.take(c.listed)
	fixture.WriteFile(t, filepath.Join(c.dir, logdir.LockFile), []byte{})
	for _, readOnly := range []bool{true, false} {
		s := teststore.Open(t, c.dir, logstore.Options{ReadOnly: readOnly})
		if !strings.Contains(fmt.Sprint(s.AdoptionWarnings()), "incomplete copies") {
			t.Errorf("no warning, read-only: %t", readOnly)
		}
	}
}

// TestCopyHasHighestSchemaID: a registry on the copy must not choose an ID again, either.
func TestCopyHasHighestSchemaID(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{ByHand: true})
	teststore.NewTopic(t, s, "t", nil)
	if err := layout.WriteHighestSchemaID(disk.OS{}, []string{dir}, 7); err != nil {
		t.Fatal(err)
	}
	if id, err := layout.ReadHighestSchemaID(disk.OS{}, []string{beginCopy(t, s).dir}); id != 7 || err != nil {
		t.Errorf("the copy has the ID %d, %v", id, err)
	}
}
