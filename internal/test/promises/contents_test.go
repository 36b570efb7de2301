package promises

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/test/fixture"
)

// The isolation levels.
const (
	uncommitted = "read_uncommitted"
	committed   = "read_committed"
)

// contents has what users have stored, as a mount shows it, by the names of the files.
type contents map[string][]byte

// namesFile is an entry of contents that lists all partitions, topics, keys and committed offsets. It shows if
// something deleted has come back.
const namesFile = "names"

// storedFiles has the patterns of the files that show stored data.
var storedFiles = []string{
	"*-[0-9]/records.jsonl", "*-[0-9]/decoded.jsonl", "*-[0-9]/status.json",
	"topics/*/config", "topics/*/status.json", "topics/[^_]*/keys/*", "groups/*/*/offset",
}

// storedFields has the fields of a status.json that describe the data, and not the mount.
var storedFields = []string{
	"logStartOffset", "logEndOffset", "highWatermark", "lastStableOffset", "corruptBatches", "topicId", "partitions", "config",
}

// contents reads everything that is stored.
func (m *mount) contents() contents {
	m.t.Helper()
	c := contents{}
	for _, pattern := range storedFiles {
		for _, name := range m.glob(pattern) {
			c[name] = m.read(name)
			switch path.Base(name) {
			case "decoded.jsonl": // store 1 is older than this view
				continue
			case "status.json":
				c[name] = keepFields(m.t, c[name], storedFields)
			}
			c[namesFile] = append(c[namesFile], name+"\n"...)
		}
	}
	return c
}

func keepFields(t *testing.T, object []byte, names []string) []byte {
	t.Helper()
	var fields map[string]json.RawMessage
	check(t, json.Unmarshal(object, &fields))
	maps.DeleteFunc(fields, func(name string, _ json.RawMessage) bool { return !slices.Contains(names, name) })
	object, err := json.Marshal(fields)
	check(t, err)
	return append(object, '\n')
}

func (c contents) save(t *testing.T, dir string) {
	t.Helper()
	for name, content := range c {
		fixture.MkdirAll(t, filepath.Join(dir, path.Dir(name)))
		fixture.WriteFile(t, filepath.Join(dir, name), content)
	}
}

// wanted returns what the writer of an unpacked archive showed with an isolation level.
func wanted(t *testing.T, archive, isolation string) contents {
	t.Helper()
	c, dir := contents{}, os.DirFS(filepath.Join(archive, "want", isolation))
	check(t, fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			c[name], err = fs.ReadFile(dir, name)
		}
		return err
	}))
	if len(c[namesFile]) == 0 {
		t.Fatalf("%s has no contents for %s", archive, isolation)
	}
	return c
}

// compare fails unless got has all of c. JSON objects may have gained fields.
func (c contents) compare(t *testing.T, when string, got contents) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(c)) {
		content, ok := got[name]
		var diff string
		switch {
		case !ok:
			diff = "the file is gone"
		case bytes.Equal(c[name], content):
		case strings.HasPrefix(path.Ext(name), ".json"):
			want := documents(t, c[name])
			diff = cmp.Diff(any(want), withoutNewFields(want, documents(t, content)))
		default:
			diff = cmp.Diff(string(c[name]), string(content))
		}
		if diff != "" {
			t.Errorf("%s: %s is not what was stored (-stored +now):\n%.2000s", when, name, diff)
		}
	}
}

// documents decodes a sequence of JSON documents.
func documents(t *testing.T, text []byte) []any {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	all := []any{}
	for {
		var v any
		err := d.Decode(&v)
		if errors.Is(err, io.EOF) {
			return all
		}
		check(t, err)
		all = append(all, v)
	}
}

// withoutNewFields removes the fields from now that old doesn't have, and returns now.
func withoutNewFields(old, now any) any {
	switch now := now.(type) {
	case map[string]any:
		if old, ok := old.(map[string]any); ok {
			for name := range now {
				if field, ok := old[name]; ok {
					withoutNewFields(field, now[name])
				} else {
					delete(now, name)
				}
			}
		}
	case []any:
		if old, ok := old.([]any); ok {
			for i := range min(len(old), len(now)) {
				withoutNewFields(old[i], now[i])
			}
		}
	}
	return now
}
