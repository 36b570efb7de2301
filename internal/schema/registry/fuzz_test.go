package registry_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"unicode/utf8"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/format"
)

// checkValue checks that the text or the error for a value with an ID contains want.
func checkValue(t *testing.T, schemas format.Schemas, id int, want string) {
	t.Helper()
	if text, err := schemas.AppendValue(nil, &batch.Record{Value: encoded(id, "v")}); !strings.Contains(fmt.Sprint(string(text), err), want) {
		t.Errorf("schema %d: %s, %v, want %s", id, text, err, want)
	}
}

// FuzzRecord formats a record with any schema. Its line must be JSON, and have the measured size.
func FuzzRecord(f *testing.F) {
	const id = "\x00\x00\x00\x00\x01"
	const proto = `{"id":1,"schemaType":"PROTOBUF","schema":"syntax = \"proto3\"; message M { string a = 1; repeated M m = 2; }"}`
	f.Add(registration(1, withField("a")).Value, encoded(1, "k"), encoded(1, "\n\xff"), []byte{})
	f.Add([]byte(`{"id":1,"schema":"[\"null\",\"R\"]","references":[{"name":"R","subject":"s2","version":1}]}`), encoded(3, ""), []byte(id+"\x02\x02v"), []byte{})
	f.Add([]byte(proto), []byte(id+"\x00\x12\x00"), []byte("\x0a\x01v"), []byte(id+"\x00"))
	f.Add([]byte(`{"id":1,"schemaType":"JSON","schema":"{}"}`), []byte(id), []byte(id+" {\n\"a\":\"\\ud800\"}\n"), []byte{})
	f.Add([]byte(`{"id":1,"schemaType":"\n","schema":"x"}`), []byte(id), []byte(id), []byte{})
	f.Fuzz(func(t *testing.T, registered, key, value, header []byte) {
		r := registry.New(registry.Options{Log: slog.New(slog.DiscardHandler)})
		defer r.Close()
		r.ReadFrom(source.Schemas(sourceOf(t, func(context.Context) ([]format.ProducerRecord, error) {
			return []format.ProducerRecord{registration(2, withField("b")), {Key: registration(1, "").Key, Value: registered}}, nil
		})))
		var recs batch.Records
		must(t, new(batch.Decoder).Decode(testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) {
			b.Append(0, key, value, []batch.RecordHeader{{Key: []byte(schema.ValueHeader), Value: header}})
		}), &recs))
		for _, in := range []format.Format{format.Decoded, format.JSONL} {
			formatter := func() format.Formatter {
				return format.NewFormatters(naming.TopicPartition{Topic: "t"}, r, false).Formatter(in)
			}
			var sizes format.Sizes
			must(t, sizes.AddRecords(formatter(), &recs))
			line, err := formatter().AppendRecords(nil, &recs)
			if err != nil || sizes[in] != int64(len(line)) || !json.Valid(line) || !utf8.Valid(line) || bytes.IndexAny(line, "\r\n") != len(line)-1 {
				t.Fatalf("%s: %q, %v, with the size %d", in, line, err, sizes[in])
			}
		}
	})
}
