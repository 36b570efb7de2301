package e2e

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// A payment of the first version has no coupon, and whole numbers. There are more of them than DuckDB and Polars look at by default.
type payment struct {
	cents  int16
	weight float64
	coupon string
}

const firstVersions, secondVersions = 21_000, 1000

func (p payment) json() []byte {
	text := fmt.Appendf(nil, `{"amount":%g,"weight":%g`, float64(p.cents)/100, p.weight)
	if p.coupon != "" {
		text = fmt.Appendf(text, `,"coupon":%q`, p.coupon)
	}
	return append(text, '}')
}

func (p payment) jsonSchema() []byte { return append([]byte("\x00\x00\x00\x00\x04"), p.json()...) }

func (p payment) avro() []byte {
	b := binary.BigEndian.AppendUint16([]byte("\x00\x00\x00\x00\x01\x04"), uint16(p.cents))
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(p.weight))
	if p.coupon != "" {
		b[4] = 2
		b = append(binary.AppendVarint(b, int64(len(p.coupon))), p.coupon...)
	}
	return b
}

func (p payment) protobuf() []byte {
	amount := fmt.Sprint(float64(p.cents) / 100)
	b := fmt.Appendf(nil, "\x00\x00\x00\x00\x03\x00\x0a%c\x0a%c%s\x11", len(amount)+2, len(amount), amount)
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(p.weight))
	if p.coupon != "" {
		b = fmt.Appendf(b, "\x1a%c%s", len(p.coupon), p.coupon)
	}
	return b
}

func paymentSchemas(t *testing.T) []byte {
	const avro = `{"type":"record","name":"Payment","fields":[
		{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}, {"name":"weight","type":"double"}%s]}`
	return testbatch.At(t, 0, batch.BuilderOptions{}, func(b *batch.Builder) {
		for i, s := range [][2]string{
			{"AVRO", fmt.Sprintf(avro, "")},
			{"AVRO", fmt.Sprintf(avro, `,{"name":"coupon","type":"string"}`)},
			{"PROTOBUF", `syntax = "proto3"; import "google/type/decimal.proto";
				message Payment { google.type.Decimal amount = 1; double weight = 2; optional string coupon = 3; }`},
			{"JSON", `{"type":"object"}`},
		} {
			key := fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"s","version":%d}`, i+1)
			b.Append(1, key, fmt.Appendf(nil, `{"id":%d,"schemaType":%q,"schema":%q}`, i+1, s[0], s[1]), nil)
		}
	})
}

// paymentLog has two tombstones, payments of both versions an hour apart, and an aborted one between them.
func paymentLog(t *testing.T, encode func(payment) []byte) []byte {
	const at14, at15 = 1797516000000, 1797519600123
	keys := [][]byte{[]byte("007"), []byte("42")}
	first := testbatch.At(t, 0, batch.BuilderOptions{Codec: batch.CodecZstd}, func(b *batch.Builder) {
		b.Append(at14, keys[0], nil, nil)
		for i := range firstVersions {
			b.Append(at14, keys[i%2], encode(payment{cents: 700, weight: 7}), nil)
		}
	})
	aborted := testbatch.At(t, firstVersions+1, batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 7}}, func(b *batch.Builder) {
		b.Append(at14, keys[0], encode(payment{cents: 9900, weight: 99}), nil)
	})
	second := testbatch.At(t, firstVersions+3, batch.BuilderOptions{}, func(b *batch.Builder) {
		for range secondVersions {
			b.Append(at15, keys[1], encode(payment{795, 7.5, "TEA"}), []batch.RecordHeader{{Key: []byte("trace"), Value: []byte("7f3a")}})
		}
		b.Append(at15, keys[1], nil, nil)
	})
	return slices.Concat(first, aborted, testbatch.Marker(t, firstVersions+2, 7, batch.ControlAbort), second)
}

// TestQueriesOnRows runs the same three queries with DuckDB, Polars and pandas, on the same payments in each format.
func TestQueriesOnRows(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "duckdb")
	logs := map[string][]byte{
		"json": paymentLog(t, payment.json), "avro": paymentLog(t, payment.avro),
		"protobuf": paymentLog(t, payment.protobuf), "jsonschema": paymentLog(t, payment.jsonSchema),
	}
	dir := testbatch.Broker(t, nil)
	create := func(topic string, log []byte) {
		fixture.MkdirAll(t, filepath.Join(dir, topic+"-0"))
		fixture.WriteFile(t, filepath.Join(dir, topic+"-0", layout.SegmentFile(0, layout.SuffixLog)), log)
	}
	create("_schemas", paymentSchemas(t))
	for topic, log := range logs {
		create(topic, log)
	}
	point := mount(t, dir)

	const want = "007,73500.00\n42,81450.00\n14,21001\n15,1001\n2,1000,1000,154500.0\n"
	const queries = `create view t as from read_json('%s', sample_size = -1);
		select key, sum(value.amount::decimal(9, 2)) from t group by 1 order by 1;
		select hour(time at time zone 'UTC'), count(*) from t group by 1 order by 1;
		select count(*) - count(value), count(value.coupon), count(headers.trace), sum(value.weight) from t`
	program := filepath.Join(fixture.Root(t), "internal/test/everyday/testdata/queries.py")
	for topic := range logs {
		file := filepath.Join(point, "topics", topic, "rows.jsonl")
		commands := []*exec.Cmd{exec.Command("duckdb", "-csv", "-noheader", "-c", fmt.Sprintf(queries, file))}
		if topic == "json" || topic == "avro" { // Python takes long to start
			commands = append(commands, kafkatest.Python(t, program, "polars", file), kafkatest.Python(t, program, "pandas", file))
		}
		for _, cmd := range commands {
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
				t.Errorf("%s: %v\n%s", cmd, err, out)
			}
		}
	}

	// With a schema, no option is needed against rounding.
	for _, topic := range []string{"avro", "protobuf"} {
		query := "select sum(value.weight), sum(value.amount)::int from 'topics/%[1]s/rows.jsonl'; select sum(weight) from 'topics/%[1]s/decoded.jsonl'"
		query = fmt.Sprintf(query, topic)
		checkOutput(t, point, `duckdb -csv -noheader -c "`+query+`"`, "154500.0,154950\n154500.0")
	}
}

// TestCookbookInPython runs the cookbook's recipe for Polars and pandas.
func TestCookbookInPython(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "bash")
	page, err := os.ReadFile(filepath.Join(fixture.Root(t), "docs/cookbook.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, recipe, _ := strings.Cut(string(page), "```python\n")
	recipe, _, _ = strings.Cut(recipe, "```")
	dir := t.TempDir()
	mustRun(t, dir, `mkdir data; klogfs topic create --log-dirs data sales; seq -f '{"qty":%g}' 100 | klogfs produce data sales`)
	if err := os.Symlink(mount(t, filepath.Join(dir, "data")), filepath.Join(dir, "log")); err != nil {
		t.Fatal(err)
	}
	cmd := kafkatest.Python(t, filepath.Join(fixture.Root(t), "internal/test/everyday/testdata/queries.py"))
	cmd.Args = []string{cmd.Path, "-S", "-c", recipe}
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != "5050\n5050\n" {
		t.Errorf("%v\n%s", err, out)
	}
}
