package bucket_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/logstore/disk"
)

func TestNames(t *testing.T) {
	w := newWriter(t, map[string]string{"meta": "m", "a-0/x": "1", "a-0/y": "22", "a-0.b/a-0/x": "333", "a-00/x": "4", "z-0/x": "5"})
	w.commit()
	d := w.open(false)
	names := func(infos []disk.Info, err error) string {
		w.check(err)
		var all []string
		for _, info := range infos {
			all = append(all, fmt.Sprint(info.Name, ":", info.Kind == disk.KindDir, ":", info.Size))
		}
		return strings.Join(all, " ")
	}
	for got, want := range map[string]string{
		names(d.List(d.Dir())):                        "a-0:true:0 a-0.b:true:0 a-00:true:0 meta:false:1 z-0:true:0",
		names(d.ListDirs(root)):                       "a-0:true:0 a-0.b:true:0 a-00:true:0 z-0:true:0",
		names(d.List("s3://backups/prod/a-0/")):       "x:false:1 y:false:2",
		names(d.List(root + "/a-0.b")):                "a-0:true:0",
		names(d.List(root + "/z-0/../a-0.b/./a-0//")): "x:false:3",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	w.wantContent(w.openFile(d, "meta"), "m")
	w.wantContent(w.openFile(d, "a-0.b/a-0/x"), "333")
	for _, name := range []string{root + "/0", root + "/b-0", root + "/a-0/z", root + "uction/meta", "s3:/backups"} {
		if _, err := d.Stat(name); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "s3://") {
			t.Errorf("stat of %s: %v", name, err)
		}
	}
}

func TestOnlyLocalNamesCanBeChanged(t *testing.T) {
	t.Chdir(t.TempDir())
	w := newWriter(t, map[string]string{"a-0/x": "1"})
	w.commit()
	d := w.open(false)
	name := root + "/a-0/x"
	_, createErr := d.Create(name)
	_, editErr := d.Edit(name)
	_, lockErr := d.Lock(name)
	_, writeErr := w.openFile(d, "a-0/x").WriteAt([]byte("x"), 0)
	for i, err := range []error{createErr, editErr, lockErr, writeErr, d.Mkdir(root + "/b-0"), d.Remove(name), d.Rename("x", name), d.Link(name, "x")} {
		if !errors.Is(err, syscall.EROFS) {
			t.Errorf("change %d: %v", i, err)
		}
	}
	w.check(d.Mkdir("cache"))
	if entries, _ := filepath.Glob("*"); len(entries) != 1 || entries[0] != "cache" || d.InBucket("cache") {
		t.Errorf("the working directory has %v", entries)
	}
	if _, err := d.Locked(root + "/.lock"); err == nil || errors.Is(err, os.ErrNotExist) {
		t.Errorf("Locked returns %v, so a running mirror would seem stopped", err)
	}
}

func TestUnfinishedStateIsRefused(t *testing.T) {
	w := newWriter(t, map[string]string{"a-0/x": "1"})
	w.state.Unfinished = true
	w.commit()
	if _, err := bucket.OpenStore(t.Context(), w.Memory, bucket.Options{}); !errors.Is(err, bucket.ErrUnfinished) {
		t.Errorf("got %v", err)
	}
}

func TestShardsLoadOnFirstUse(t *testing.T) {
	const partitions = 5000
	files := map[string]string{}
	for i := range partitions {
		files[fmt.Sprintf("a-%d/x", i)] = fmt.Sprint(i)
	}
	w := newWriter(t, files)
	w.perShard = 16
	w.commit()
	d := w.open(false)
	wantAtMost := func(work string, most int) {
		t.Helper()
		if got := w.Counts().Requests; got > most {
			t.Errorf("%s takes %d requests, want at most %d", work, got, most)
		}
		w.ResetCounts()
	}
	dirs, err := d.List(root)
	w.check(err)
	_, err = d.Stat(root + "/a-7")
	w.check(err)
	wantAtMost("the root", 2)
	for _, i := range []int{77, 4711, 2000, 1234} {
		w.wantContent(w.openFile(d, fmt.Sprintf("a-%d/x", i)), fmt.Sprint(i))
		wantAtMost("a file", 2)
	}
	for _, dir := range dirs {
		_, err := d.Stat(root + "/" + dir.Name + "/x")
		w.check(err)
	}
	wantAtMost("313 shards", 20)
}

func TestMissingObject(t *testing.T) {
	for name, c := range map[string]struct {
		removed []int // of the first state's objects
		newer   bool
		want    error
	}{
		"content":                   {[]int{1}, true, format.ErrDamaged},
		"layer":                     {[]int{2}, true, format.ErrDamaged},
		"content of expired state":  {[]int{0, 1}, true, syscall.ESTALE},
		"layer of expired state":    {[]int{0, 2}, true, bucket.ErrExpired},
		"everything, without newer": {[]int{0, 1, 2}, false, format.ErrDamaged},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWriter(t, map[string]string{"a-0/x": "1"})
			w.commit()
			d := w.open(false)
			if c.newer {
				w.commit()
			}
			for _, i := range c.removed {
				w.Remove(w.keys[1][i])
			}
			f, err := d.Open(root + "/a-0/x")
			if err == nil {
				_, err = contentOf(f)
			}
			isBoth := errors.Is(err, format.ErrDamaged) && errors.Is(err, syscall.ESTALE)
			if !errors.Is(err, c.want) || errors.Is(err, fs.ErrNotExist) || isBoth {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}
