package memdisk

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"

	"klogfs/logstore/disk"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, d *Disk, name, content string) disk.File {
	t.Helper()
	f, err := d.Create(name)
	must(t, err)
	_, err = f.WriteAt([]byte(content), 0)
	must(t, err)
	return f
}

func read(t *testing.T, d *Disk, name string) string {
	t.Helper()
	f, err := d.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return "missing"
	}
	must(t, err)
	info, err := f.Stat()
	must(t, err)
	b := make([]byte, info.Size)
	if n, err := f.ReadAt(b, 0); n != len(b) {
		t.Fatalf("%d of %d bytes, %v", n, len(b), err)
	}
	return string(b)
}

// outcomes returns how often each content of a file occurs after many crashes.
func outcomes(t *testing.T, d *Disk, name string) map[string]int {
	t.Helper()
	seen := map[string]int{}
	for seed := range uint64(400) {
		seen[read(t, d.Crash(rand.New(rand.NewPCG(seed, 1))), name)]++
	}
	return seen
}

func TestCrash(t *testing.T) {
	d := New()
	must(t, d.Mkdir("/log"), d.SyncDir("/"))
	f := write(t, d, "/log/a", "durable")
	if got := outcomes(t, d, "/log/a"); got["missing"] == 0 || got["durable"] == 0 || got[""] == 0 || got["\x00\x00\x00\x00\x00\x00\x00"] == 0 {
		t.Errorf("nothing was synced: %v", got)
	}
	must(t, f.Sync())
	if got := outcomes(t, d, "/log/a"); len(got) != 2 || got["missing"] == 0 {
		t.Errorf("the name was not synced: %v", got)
	}
	must(t, d.SyncDir("/log"))
	if got := outcomes(t, d, "/log/a"); len(got) != 1 || got["durable"] == 0 {
		t.Errorf("all was synced: %v", got)
	}
	_, err := f.WriteAt([]byte("DURABLE"+strings.Repeat("x", sector)), 0)
	must(t, err)
	got := outcomes(t, d, "/log/a")
	if got["durable"] == 0 || len(got) < 4 {
		t.Errorf("overwritten: %v", got)
	}
	if got := read(t, d.Kill(), "/log/a"); !strings.HasPrefix(got, "DURABLE") {
		t.Errorf("after a kill: %s", got)
	}
	if got := outcomes(t, d.Kill(), "/log/a"); got["durable"] == 0 || len(got) < 4 {
		t.Errorf("after a kill nothing more is durable: %v", got)
	}
}

// TestCrashInRename checks that a rename changes both names or none.
func TestCrashInRename(t *testing.T) {
	d := New()
	must(t, write(t, d, "/new", "2").Sync(), write(t, d, "/old", "1").Sync(), d.SyncDir("/"))
	must(t, d.Rename("/new", "/old"))
	seen := map[string]bool{}
	for seed := range uint64(50) {
		after := d.Crash(rand.New(rand.NewPCG(seed, 1)))
		seen[read(t, after, "/new")+" "+read(t, after, "/old")] = true
	}
	if len(seen) != 2 || !seen["2 1"] || !seen["missing 2"] {
		t.Errorf("%v", seen)
	}
}

// TestCrashLosesAnyNames checks that a crash can lose any subset of the name changes that
// were not synced, also if their process was killed before. The same seed must lose the
// same ones.
func TestCrashLosesAnyNames(t *testing.T) {
	d := New()
	must(t, write(t, d, "/a", "").Sync(), write(t, d, "/b", "").Sync(), write(t, d, "/c", "").Sync(), d.SyncDir("/"))
	must(t, d.Remove("/a"), d.Rename("/b", "/B"), d.Remove("/c"))
	names := func(d *Disk) string {
		infos, err := d.List("/")
		must(t, err)
		all := ""
		for _, info := range infos {
			all += info.Name
		}
		return all
	}
	killed, seen := d.Kill(), map[string]bool{}
	for seed := range uint64(400) {
		left := names(killed.Crash(rand.New(rand.NewPCG(seed, 1))))
		seen[left] = true
		if again := names(killed.Crash(rand.New(rand.NewPCG(seed, 1)))); again != left {
			t.Fatalf("seed %d leaves %q, then %q", seed, left, again)
		}
	}
	for _, want := range []string{"abc", "bc", "Bac", "ab", "Bc", "b", "Ba", "B"} {
		if !seen[want] {
			t.Errorf("no crash leaves %q: %v", want, seen)
		}
	}
}

// TestFailedSync checks that the next sync doesn't write what a failed one should have
// written.
func TestFailedSync(t *testing.T) {
	d := New()
	f := write(t, d, "/a", "lost")
	must(t, d.SyncDir("/"))
	injected := errors.New("injected")
	d.Fail(func(op Op) error {
		if op.Name == "Sync" {
			return injected
		}
		return nil
	})
	if err := f.Sync(); !errors.Is(err, injected) {
		t.Fatal(err)
	}
	d.Fail(nil)
	must(t, f.Sync())
	if got := outcomes(t, d, "/a"); len(got) != 1 || got[""] == 0 {
		t.Errorf("%v", got)
	}
	if got := read(t, d, "/a"); got != "lost" {
		t.Errorf("the current content is %q", got)
	}
}

func TestShortWriteAndLocks(t *testing.T) {
	d := New()
	l, err := d.Lock("/.lock")
	must(t, err)
	if _, err := d.Lock("/.lock"); !errors.Is(err, disk.ErrLocked) {
		t.Errorf("locked twice: %v", err)
	}
	after, err := d.Kill().Lock("/.lock")
	must(t, err, l.Close(), after.Close())
	f := write(t, d, "/a", "")
	d.Fail(func(Op) error { return ErrShort })
	if n, err := f.WriteAt([]byte("abcd"), 0); n != 2 || !errors.Is(err, ErrShort) || read(t, d, "/a") != "ab" {
		t.Errorf("%d, %v, %q", n, err, read(t, d, "/a"))
	}
}
