package layout

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestReplaceFile(t *testing.T) {
	const name = "/dir/file"
	d := memdisk.New()
	check(t, d.Mkdir("/dir"), d.SyncDir("/"))
	for _, content := range []string{"first", "a longer one", "short", "short", ""} {
		check(t, ReplaceFile(d, name, []byte(content)))
		for seed := range uint64(10) {
			got, err := ReadFile(d.Crash(rand.New(rand.NewPCG(seed, 1))), name)
			if err != nil || string(got) != content {
				t.Errorf("after a power failure the file has %q, %v, want %q", got, err, content)
			}
		}
	}
	if files, err := d.List("/dir"); err != nil || len(files) != 1 {
		t.Errorf("%+v, %v", files, err)
	}
}

// TestReplaceFileFails lets each call in turn fail, and then the power: the file has
// either its old content or all of the new.
func TestReplaceFileFails(t *testing.T) {
	const name, before, after = "/dir/file", "old", "new content"
	errFault := errors.New("fault")
	for failing := 1; ; failing++ {
		d := memdisk.New()
		check(t, d.Mkdir("/dir"), d.SyncDir("/"), ReplaceFile(d, name, []byte(before)))
		first := d.Ops()
		d.Fail(func(op memdisk.Op) error {
			if op.Number >= first+failing {
				return errFault
			}
			return nil
		})
		err := ReplaceFile(d, name, []byte(after))
		if err != nil && !errors.Is(err, errFault) {
			t.Fatal(err)
		}
		for seed := range uint64(20) {
			got, readErr := ReadFile(d.Crash(rand.New(rand.NewPCG(seed, 1))), name)
			if readErr != nil || string(got) != after && (err == nil || string(got) != before) {
				t.Errorf("call %d fails: the file has %q, %v", failing, got, readErr)
			}
		}
		if err == nil {
			return
		}
	}
}

func TestReadRegular(t *testing.T) {
	d := memdisk.New()
	check(t, d.Mkdir("/dir"), WriteFile(d, "/file", []byte("long text"), false), WriteFile(d, "/file", []byte("text"), true))
	if got, err := ReadRegular(d, "/file"); err != nil || string(got) != "text" {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := ReadRegular(d, "/dir"); !errors.Is(err, ErrNotRegular) {
		t.Errorf("a directory: %v", err)
	}
	if _, err := ReadRegular(d, "/nothing"); !errors.Is(err, fs.ErrNotExist) || IgnoreMissing(err) != nil {
		t.Errorf("a missing file: %v", err)
	}
}

func TestRemoveAll(t *testing.T) {
	d := memdisk.New()
	check(t, d.Mkdir("/a/b"), d.Mkdir("/c"), WriteFile(d, "/a/1", nil, false), WriteFile(d, "/a/b/2", nil, false), RemoveAll(d, "/a"))
	left, err := d.List("/")
	if err != nil || !slices.EqualFunc(left, []string{"c"}, func(i disk.Info, name string) bool { return i.Name == name }) {
		t.Errorf("%+v, %v", left, err)
	}
}

func TestDeletedName(t *testing.T) {
	for _, name := range []string{"orders-0", strings.Repeat("x", naming.MaxTopicLength) + "-12345"} {
		got := DeletedName(name)
		if !IsDeletedName(got) || len(got) > 255 || !strings.HasPrefix(got, name[:min(len(name), 200)]) {
			t.Errorf("%s becomes %s", name, got)
		}
	}
	digits := strings.Repeat("0a", 16)
	for name, want := range map[string]bool{
		"orders-0." + digits + "-delete":      true,
		"orders-0" + digits + "-delete":       false,
		"orders-0." + digits[1:] + "-delete":  false,
		"orders-0.x" + digits[1:] + "-delete": false,
		"orders-0." + digits:                  false,
		digits + "-delete":                    false,
		"orders-delete":                       false,
	} {
		if got := IsDeletedName(name); got != want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
