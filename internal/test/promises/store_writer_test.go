package promises

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// writeStores lets a program write a store for each ending, and packs it with what the program shows of it.
func writeStores(t *testing.T, old program) {
	t.Helper()
	// Small segments give each log several of them.
	const flags = "--allow-delete -c log.segment.bytes=2000 -c log.index.interval.bytes=300 -c log.index.size.max.bytes=4096 -c offsets.topic.num.partitions=2 "
	for ending, signal := range endings {
		dir := t.TempDir()
		m := old.create(t, dir, flags+"--isolation "+uncommitted+" "+storeSource)
		fillRecords(t, m)
		fillCompacted(t, m)
		fillTransactions(t, m)
		fillSchemas(t, m)
		fillGroups(t, m)
		m.contents().save(t, filepath.Join(dir, "want", uncommitted))
		m.end(signal)

		m = old.mount(t, fixture.Copy(t, dir), "--isolation "+committed+" "+storeSource)
		m.contents().save(t, filepath.Join(dir, "want", committed))
		m.stop()
		storeFormat.pack(t, ending, dir, "d1", "d2", "want")
	}
}

func (m *mount) createTopic(name string, partitions int, config ...string) {
	m.t.Helper()
	for i := range partitions {
		check(m.t, os.Mkdir(m.path(fmt.Sprintf("%s-%d", name, i)), 0o755))
	}
	if len(config) > 0 {
		m.write("topics/"+name+"/config", strings.Join(config, "\n")+"\n")
	}
}

// object is a JSON object.
type object = map[string]any

// raw is bytes that aren't text, in a line for write.jsonl.
func raw(b string) object { return object{"base64": []byte(b)} }

func jsonLine(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	check(t, err)
	return string(text) + "\n"
}

// variedRecord returns a line for write.jsonl. Among six records, there are null, empty and binary parts.
func variedRecord(t *testing.T, i int) string {
	t.Helper()
	binary := raw("\xff\x00\n")
	return jsonLine(t, object{
		"timestamp": longAgo.UnixMilli() + int64(i)*1000,
		"key":       []any{fmt.Sprint("k", i), nil, "", binary, "é"}[i%5],
		"value":     []any{fmt.Sprintf(`{"id":%d}`, i), nil, "", binary, "two\nlines", strings.Repeat("long ", 40)}[i%6],
		"headers":   [][]any{{"h", fmt.Sprint(i)}, {"null", nil}, {"h", binary}}[:i%4],
	})
}

func fillRecords(t *testing.T, m *mount) {
	t.Helper()
	for _, codec := range []string{"uncompressed", "gzip", "snappy", "lz4", "zstd"} {
		m.createTopic(codec, 1, "compression.type="+codec, "retention.ms=-1")
		for first := 0; first < 60; first += 4 {
			m.write(codec+"-0/write.jsonl", variedRecord(t, first)+variedRecord(t, first+1)+variedRecord(t, first+2)+variedRecord(t, first+3))
		}
	}
	m.createTopic("plain", 2, "message.timestamp.type=LogAppendTime", "max.message.bytes=1500")
	for i := range 50 {
		m.write("plain-0/write", fmt.Sprintf("line %d\nline %d\n", 2*i, 2*i+1))
	}
	m.write("plain-0/log-start-offset", "55\n") // inside a batch of the second segment
	m.write("plain-1/write.blob", "a\nwhole\x00file")
	m.createTopic("empty", 1)
	m.createTopic("deleted", 1)
	m.write("deleted-0/write", "deleted\n")
	check(t, os.Remove(m.path("topics/deleted")))
}

func fillCompacted(t *testing.T, m *mount) {
	t.Helper()
	m.createTopic("state", 2, "cleanup.policy=compact")
	for i := range 80 {
		m.write("topics/state/write.jsonl", jsonLine(t, object{"key": fmt.Sprint("key/", i%8), "value": fmt.Sprintf("%060d", i)}))
	}
	check(t, os.Remove(m.path("topics/state/keys/key%2F7")))
	m.write("control", "compact\n")
	m.write("topics/state/keys/late", "after the compaction")
	if n := strings.Count(string(m.read("state-0/records.jsonl"))+string(m.read("state-1/records.jsonl")), "\n"); n >= 80 {
		t.Fatalf("the topic state has %d records: it wasn't compacted", n)
	}
}

func fillTransactions(t *testing.T, m *mount) {
	t.Helper()
	m.createTopic("txn", 1)
	for i := range int32(10) {
		m.write("txn-0/write.batch", transactional(t, 7, 2*i, "committed")+transactional(t, 8, 2*i, "aborted")+
			marker(t, 7, batch.ControlCommit)+marker(t, 8, batch.ControlAbort))
	}
	m.write("txn-0/write.batch", transactional(t, openProducer, 0, "open"))
}

// fillSchemas writes the topic of a schema registry, and records in Confluent's wire format.
func fillSchemas(t *testing.T, m *mount) {
	t.Helper()
	m.createTopic("_schemas", 1, "cleanup.policy=compact")
	m.createTopic("typed", 1)
	for i, s := range []struct{ kind, schema, payload string }{
		{"AVRO", `{"type":"record","name":"Order","fields":[{"name":"who","type":"string"},{"name":"n","type":["null","long"]}]}`, "\x08anna\x02\x0e"},
		{"PROTOBUF", `syntax = "proto3"; message Order { string who = 1; int64 n = 2; }`, "\x00\x0a\x03ben\x10\x05"},
		{"JSON", `{"type":"object"}`, `{"who":"cleo"}`},
	} {
		id := i + 1
		m.write("_schemas-0/write.jsonl", jsonLine(t, object{
			"key":   jsonLine(t, object{"keytype": "SCHEMA", "subject": s.kind, "version": 1, "magic": 1}),
			"value": jsonLine(t, object{"subject": s.kind, "version": 1, "id": id, "schemaType": s.kind, "schema": s.schema}),
		}))
		encoded := raw(fmt.Sprintf("\x00\x00\x00\x00%c%s", id, s.payload))
		m.write("typed-0/write.jsonl", jsonLine(t, object{"key": encoded, "value": encoded}))
	}
}

func fillGroups(t *testing.T, m *mount) {
	t.Helper()
	m.write("groups/billing/gzip-0/offset", "3\n")
	m.write("groups/billing/gzip-0/offset", "10\n")
	m.write("groups/billing/zstd-0/offset", "5\n")
	m.write("groups/a%2Fb c/plain-0/offset", "70\n")
	m.write("groups/deleted/lz4-0/offset", "1\n")
	check(t, os.Remove(m.path("groups/deleted/lz4-0/offset")))
	m.write("groups/reader/snappy-0/offset", "latest\n")
}
