package client

import (
	"bytes"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/sr"

	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
)

func TestCacheNeverOverridesRegistry(t *testing.T) {
	r := newRegistry(`"int"`)
	s := serve(t, r.Handler())
	cfg := Config{URLs: s.URL, CacheDir: t.TempDir()}
	check(t, mustNew(t, cfg), one, `"int"`)
	r.Reset()
	check(t, mustNew(t, cfg), one, `"int"`)

	r.SeedSchema("base", 1, 2, proto("// base"))
	r.SeedSchema("one", 1, 1, proto("// new", "base"))
	failPaths(r, "/subjects", respond(403, ""))
	check(t, mustNew(t, cfg), one, "error: status 403") // The ID has a new meaning.
	r.ClearInterceptors()
	want, err := mustNew(t, cfg).Find(t.Context(), one)
	if err != nil || want.Text != "// new" {
		t.Fatalf("got %v, %v", want, err)
	}
	failPaths(r, "/subjects", respond(403, ""))
	check(t, mustNew(t, cfg), one, "// new")

	s.Close()
	got, err := mustNew(t, cfg).Find(t.Context(), one)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	for _, other := range []string{s.URL + "/path", strings.Replace(s.URL, "//", "//ann:secret@", 1)} {
		check(t, mustNew(t, Config{URLs: other, CacheDir: cfg.CacheDir}), one, "error: connection refused")
	}
}

func TestCacheFiles(t *testing.T) {
	c, s := newCache(filepath.Join(t.TempDir(), "new"), nil, nil), &schema.Schema{Type: schema.Avro, Text: `"int"`}
	c.put(one, s)
	for path, want := range map[string]fs.FileMode{c.root: 0o700, c.dir: 0o700, c.path(one): 0o600} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: got %v, %v, want the mode %v", path, info, err, want)
		}
	}
	for name, damage := range map[string]func([]byte) []byte{
		"empty":     func([]byte) []byte { return nil },
		"no schema": func([]byte) []byte { return []byte("{}") },
		"truncated": func(b []byte) []byte { return b[:len(b)-1] },
		"changed":   func(b []byte) []byte { return bytes.Replace(b, []byte("int"), []byte("long"), 1) },
	} {
		if fixture.EditFile(t, c.path(one), damage); c.get(one) != nil {
			t.Errorf("%s: the file was used", name)
		}
		if c.put(one, s); c.get(one) == nil {
			t.Errorf("%s: the file wasn't replaced", name)
		}
	}
	two := schema.ID{Number: 2}
	if err := os.Rename(c.path(one), c.path(two)); err != nil || c.get(two) != nil {
		t.Errorf("the file of another ID was used, or %v", err)
	}
}

func TestCacheLimit(t *testing.T) {
	root, s := t.TempDir(), &schema.Schema{Text: "text"}
	old, c, foreign := newCache(root, []string{"old"}, nil), newCache(root, nil, nil), filepath.Join(root, "notes")
	c.limit = 8 * blockSize
	old.put(one, s)
	fixture.WriteFile(t, foreign, nil)
	if err := os.Chtimes(old.path(one), time.Time{}, time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	for n := range int32(30) {
		id := schema.ID{Number: n + 2}
		c.put(one, s) // stays in use
		c.put(id, s)
		if err := os.Chtimes(c.path(id), time.Time{}, time.Unix(int64(id.Number), 0)); err != nil {
			t.Fatal(err)
		}
		if files, _ := filepath.Glob(root + "/*/*"); len(files) > 8 || c.get(one) == nil {
			t.Fatalf("the cache has %q", files)
		}
	}
	if left, _ := filepath.Glob(root + "/*"); !cmp.Equal(left, []string{foreign, c.dir}) {
		t.Errorf("the directory has %q", left)
	}
}

func TestUnwritableCacheWarnsOnce(t *testing.T) {
	r := newRegistry(`"int"`)
	r.SeedSchema("two", 1, 2, sr.Schema{Schema: `"long"`})
	var log bytes.Buffer
	c := mustNew(t, Config{URLs: serve(t, r.Handler()).URL, CacheDir: writeFile(t, ""), Log: slog.New(slog.NewTextHandler(&log, nil))})
	check(t, c, one, `"int"`)
	check(t, c, schema.ID{Number: 2}, `"long"`)
	if strings.Count(log.String(), "can't be cached") != 1 {
		t.Errorf("the log has %q", &log)
	}
}
