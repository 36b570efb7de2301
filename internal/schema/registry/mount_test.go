package registry_test

import (
	"path/filepath"
	"testing"

	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/mounted"
	"klogfs/internal/source/tree"
	"klogfs/internal/test/fixture"
)

// TestInMount checks each kind of file that a mount can have for an ID.
func TestInMount(t *testing.T) {
	point := t.TempDir()
	dir := filepath.Join(point, "t-0", schema.Dir)
	fixture.MkdirAll(t, dir)
	fixture.WriteFile(t, filepath.Join(dir, "1"), []byte(`{"schemaType":"AVRO","schema":"the text"}`))
	fixture.WriteFile(t, filepath.Join(dir, "2"), []byte(`{"error":"the reason"}`))
	fixture.WriteFile(t, filepath.Join(dir, "3"), []byte(`{"schema":"the text","references":1}`))
	fixture.WriteFile(t, filepath.Join(point, tree.StatusFile), []byte(`{"pid":1}`))
	m, err := mounted.Open(point, source.Options{})
	must(t, err)
	r := registry.New(registry.Options{})
	r.ReadFrom(m)
	defer r.Close()
	for i, want := range []string{"the text", "the reason", "cannot unmarshal", "no such file"} {
		checkFind(t, r, int32(i+1), "t", want)
	}
}
