package registry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

func (r *rig) partition() *logstore.Partition {
	store, _ := r.set.Writer().Opened()
	return teststore.Partition(r, store, "_schemas-0")
}

// records returns the keys and values of the topic, each pair after a newline.
func (r *rig) records() string {
	var text strings.Builder
	for record, err := range r.partition().Records(0) {
		if err != nil {
			r.Fatal(err)
		}
		fmt.Fprintf(&text, "\n%s %s", record.Key, record.Value)
	}
	return text.String()
}

func (r *rig) restart(opts logstore.Options) {
	r.set.Close()
	r.open(teststore.WithoutTimers(opts))
}

// numbered returns a schema that differs for each number.
func numbered(n int) string { return fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, n+1) }

// TestConcurrentRegistrations: clients that register the same schemas at once get one ID for each, and no ID for two.
func TestConcurrentRegistrations(t *testing.T) {
	const clients, schemas = 8, 12
	r := newWritableRig(t, logstore.Options{})
	var got [clients][schemas]described
	var running sync.WaitGroup
	for client := range clients {
		running.Go(func() {
			for i := range schemas {
				n := (i + client) % schemas
				_, answer := r.ask(register(fmt.Sprint("s", n, "-", client%2), numbered(n), ""))
				if err := json.Unmarshal([]byte(answer), &got[client][n]); err != nil || got[client][n].Version != 1 {
					t.Errorf("schema %d: %s", n, answer)
				}
			}
		})
	}
	running.Wait()
	r.restart(logstore.Options{})
	for n := range schemas {
		for client := range clients {
			r.check(fmt.Sprint("GET /schemas/ids/", got[client][n].ID, "/schema"), numbered(n))
		}
	}
	r.check(register("next", `"int"`, ""), fmt.Sprintf(`"id":%d,`, schemas+1))
}

// interrupted is a source that calls a function when a request has decided what to append.
type interrupted struct {
	source.Stored
	beforeAppend func()
}

func (s interrupted) Catalog(fresh bool) *source.Catalog {
	if fresh {
		s.beforeAppend()
	}
	return s.Stored.Catalog(fresh)
}

// TestOtherWriter: a record that somebody else appends at the last moment keeps its ID and its version.
func TestOtherWriter(t *testing.T) {
	r := newWritableRig(t, logstore.Options{})
	r.check(register("s", `"int"`, ""), `"id":1`)
	r.server = New(interrupted{r.set, sync.OnceFunc(func() { r.add("s", 2, 2, `"long"`, "") })}, r.server.Options)
	r.check(register("s", `"double"`, ""), `"version":3,"id":3`, "GET /schemas/ids/2", "long")
	r.server = New(interrupted{r.set, func() { r.put(`{"keytype":"NOOP","magic":0}`, "") }}, r.server.Options)
	r.check(register("t", `"string"`, ""), "another program keeps writing", "GET /subjects", `["s"]`)
}

// TestIDsOutliveCompaction: an ID stays taken when the topic no longer has its schema, and deleted versions stay deleted.
func TestIDsOutliveCompaction(t *testing.T) {
	r := newWritableRig(t, logstore.Options{})
	r.check(
		register("kept", `"int"`, ""), `"id":1`,
		register("kept", `"long"`, ""), `"id":2`,
		"DELETE /subjects/kept", "[1,2]",
		`PUT /mode/kept {"mode":"IMPORT"}`, "IMPORT",
		register("kept", `"int"`, `,"id":1,"version":1`), `"id":1`,
		"DELETE /subjects/kept", "[1]",
		register("gone", `{"type":"string"}`, ""), `"id":3`,
		"DELETE /subjects/gone", "[1]",
		"DELETE /subjects/gone?permanent=true", "[1]",
	)
	teststore.Roll(t, r.partition())
	if _, err := r.partition().Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	if records := r.records(); strings.Contains(records, "string") {
		t.Fatalf("the schema is still there: %s", records)
	}
	r.restart(logstore.Options{})
	r.check(
		"GET /subjects", "[]",
		register("new", `"bytes"`, ""), `"id":4`,
		`PUT /mode/gone {"mode":"IMPORT"}`, "IMPORT",
		register("gone", `"float"`, `,"id":3`), "belongs to another schema",
		register("gone", `{"type":"string"}`, `,"id":3,"schemaType":"JSON"`), "belongs to another schema",
		register("gone", `{"type":"string"}`, `,"id":3`), `"id":3`,
	)
}

// TestIDsOutliveTheTopic: records and clients still have the IDs of a topic that somebody deletes.
func TestIDsOutliveTheTopic(t *testing.T) {
	d := memdisk.New()
	r := newWritableRig(t, logstore.Options{Disk: d})
	deleteTopic := func() {
		if err := r.set.Writer().DeleteTopic("_schemas"); err != nil {
			t.Fatal(err)
		}
	}
	r.check(register("s", `"int"`, ""), `"id":1`)
	deleteTopic()
	r.check(register("s", `"string"`, ""), `"version":1,"id":2`)
	r.restart(logstore.Options{Disk: d.Crash(rand.New(rand.NewPCG(1, 0)))})
	deleteTopic()
	r.check(register("s", `"long"`, ""), `"version":1,"id":3`)
}

// TestSavedIDIsDamaged: without the highest ID, no new one is safe. Consumers still get their schemas.
func TestSavedIDIsDamaged(t *testing.T) {
	r := newWritableRig(t, logstore.Options{})
	r.check(register("s", `"int"`, ""), `"id":1`)
	path := filepath.Join(r.dir, layout.SchemaIDsFile)
	for _, content := range []string{"", `{"version":1,"highestId":"7"}`, `{"version":2,"highestId":7}`} {
		fixture.WriteFile(t, path, []byte(content))
		r.restart(logstore.Options{})
		r.check(register("t", `"long"`, ""), layout.SchemaIDsFile, "GET /schemas/ids/1", "int")
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	r.check(register("t", `"long"`, ""), `"id":2`)
}

// TestIDCantBeSaved: a client learns a new ID only once it is saved.
func TestIDCantBeSaved(t *testing.T) {
	d := memdisk.New()
	r := newWritableRig(t, logstore.Options{Disk: d})
	r.check(register("s", `"int"`, ""), `"id":1`)
	d.Fail(func(op memdisk.Op) error {
		if strings.Contains(op.Path, layout.SchemaIDsFile) {
			return syscall.ENOSPC
		}
		return nil
	})
	r.check(register("s", `"long"`, ""), "no space left", register("s", `"long"`, ""), "no space left")
	d.Fail(nil)
	r.check(register("s", `"long"`, ""), `"id":2`)
}

// TestPowerFailure: each ID that a client has learned is durable, also one from another writer's record.
func TestPowerFailure(t *testing.T) {
	for seed := range uint64(10) {
		d := memdisk.New()
		r := newWritableRig(t, logstore.Options{Disk: d})
		r.check(register("s", `"int"`, ""), `"id":1`)
		want := "int"
		if seed%2 == 1 {
			want = "long"
			r.add("s", 2, 2, `"long"`, "")
			r.check(register("s", `"long"`, ""), `"id":2`)
		}
		r.restart(logstore.Options{Disk: d.Crash(rand.New(rand.NewPCG(seed, 0)))})
		r.check("GET /subjects/s/versions/latest", want)
	}
}

// TestDiskFails: a schema that isn't durable has no ID, however often the client asks.
func TestDiskFails(t *testing.T) {
	d := memdisk.New()
	fail := func(name string, err error) {
		d.Fail(func(op memdisk.Op) error {
			if op.Name == name {
				return err
			}
			return nil
		})
	}
	r := newWritableRig(t, logstore.Options{Disk: d})
	r.check(register("s", `"int"`, ""), `"id":1`)
	fail("WriteAt", syscall.ENOSPC)
	r.check(register("s", `"long"`, ""), "no space left", "GET /schemas/ids/2", code(40403))
	fail("", nil)
	r.check(register("s", `"long"`, ""), `"id":2`)
	fail("Sync", syscall.EIO)
	r.check(
		register("s", `"double"`, ""), code(50001),
		register("s", `"double"`, ""), code(50001),
		post("/subjects/s", `"double"`, ""), code(50001),
	)
}

// TestUnfitTopic: a topic that has lost schemas, or would lose them, gets no new ones. Its schemas are still found.
func TestUnfitTopic(t *testing.T) {
	alter := func(r *rig, key, value string) error {
		return r.set.Writer().AlterTopicConfig("_schemas", map[string]string{key: value})
	}
	for want, spoil := range map[string]func(*rig) error{
		"set its cleanup.policy to compact": func(r *rig) error { return alter(r, "cleanup.policy", "compact,delete") },
		"has 2 partitions":                  func(r *rig) error { return r.set.Writer().GrowTopic("_schemas", 2) },
		"were skipped": func(r *rig) error {
			r.put(`{"keytype":"SCHEMA","subject":"s","version":2}`, "cut off")
			return nil
		},
		"are gone": func(r *rig) error {
			if err := alter(r, "cleanup.policy", "delete"); err != nil {
				return err
			}
			_, err := r.partition().DeleteRecords(1)
			r.restart(logstore.Options{})
			return err
		},
	} {
		r := newWritableRig(t, logstore.Options{})
		r.check(register("first", `"null"`, ""), `"id":1`, register("s", `"int"`, ""), `"id":2`)
		if err := spoil(r); err != nil {
			t.Fatal(err)
		}
		r.check(register("s", `"long"`, ""), want, register("s", `"int"`, ""), `"id":2`)
	}
}

// damagedRig returns a closed registry with the IDs 1 to 3, whose log a function has changed.
func damagedRig(t *testing.T, damage func([]byte) []byte) *rig {
	r := newWritableRig(t, logstore.Options{})
	r.check(register("s", `"int"`, ""), `"id":1`, register("s", `"long"`, ""), `"id":2`, register("s", `"float"`, ""), `"id":3`)
	r.damage(damage)
	return r
}

// damage closes the store, and changes the log of the topic.
func (r *rig) damage(change func([]byte) []byte) {
	r.set.Close()
	fixture.EditFile(r, filepath.Join(r.dir, "_schemas-0", "00000000000000000000.log"), change)
}

// TestDamageStopsRegistering: the ID in a damaged record is unknown, also if readers skip it.
func TestDamageStopsRegistering(t *testing.T) {
	r := damagedRig(t, func(log []byte) []byte { return bytes.Replace(log, []byte("long"), []byte("LONG"), 1) })
	for _, skips := range []bool{false, true} {
		r.restart(logstore.Options{SkipCorrupt: skips})
		r.check(register("t", `"double"`, ""), code(50001))
	}
}

// TestLostEnd: only the first start knows that a log has lost its end. Later ones must not give the lost ID away either.
func TestLostEnd(t *testing.T) {
	r := damagedRig(t, func(log []byte) []byte { return log[:len(log)-10] })
	if err := os.Remove(filepath.Join(r.dir, layout.SchemaIDsFile)); err != nil { // as if another registry had written the topic
		t.Fatal(err)
	}
	r.restart(logstore.Options{})
	r.check(register("t", `"double"`, ""), "last records were lost")
	r.restart(logstore.Options{})
	r.check(register("t", `"double"`, ""), `"id":4,`, register("u", `"bytes"`, ""), `"id":5,`)
}

// TestLostEndUnseen: the start that finds the loss has no registry, and the lost record has an imported ID.
func TestLostEndUnseen(t *testing.T) {
	r := newWritableRig(t, logstore.Options{})
	r.check(register("s", `"int"`, ""), `"id":1`, `PUT /mode/t {"mode":"IMPORT"}`, "IMPORT", register("t", `"long"`, `,"id":70`), `"id":70`)
	r.damage(func(log []byte) []byte { return log[:len(log)-10] })
	r.restart(logstore.Options{})
	r.restart(logstore.Options{})
	r.check("GET /schemas/ids/70", code(40403), register("u", `"double"`, ""), `"id":71,`)
}
