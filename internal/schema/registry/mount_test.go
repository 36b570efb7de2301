package registry_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/mounted"
	"klogfs/internal/source/tree"
	"klogfs/internal/test/fixture"
)

// TestSchemasOfMount checks each kind of file that a mount can have for an ID. The file has schemaType, schema and references,
// or error if the schema is missing. Its field key is the schema for keys if that differs, and foreignToKeys is set if no
// subject is meant for the topic's keys.
func TestSchemasOfMount(t *testing.T) {
	point := t.TempDir()
	dir := filepath.Join(point, "t-0", schema.Dir)
	fixture.MkdirAll(t, dir)
	fixture.WriteFile(t, filepath.Join(dir, "1"), []byte(`{"schemaType":"AVRO","schema":"the text"}`))
	fixture.WriteFile(t, filepath.Join(dir, "2"), []byte(`{"error":"the reason"}`))
	fixture.WriteFile(t, filepath.Join(dir, "3"), []byte(`{"schema":"the text","references":1}`))
	fixture.WriteFile(t, filepath.Join(point, tree.StatusFile), []byte(`{"pid":1,"isolation":"read_committed"}`))
	must(t, os.Symlink(tree.Version, filepath.Join(point, tree.VersionLink)))
	m, err := mounted.Open(point, source.Options{})
	must(t, err)
	r := registry.New(registry.Options{Log: slog.New(slog.DiscardHandler)})
	r.ReadFrom(source.Schemas(m))
	defer r.Close()
	for i, want := range []string{"the text", "the reason", "cannot unmarshal", "no such file"} {
		checkFind(t, r, int32(i+1), "t", want)
	}
	schemas := r.For(naming.TopicPartition{Topic: "t"})()
	for id := 10; id < 200; id++ {
		checkValue(t, schemas, id, "schema")
	}
	checkValue(t, schemas, 200, "not looked up") // which is not the same as not found
}
