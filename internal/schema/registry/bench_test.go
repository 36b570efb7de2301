package registry_test

import (
	"bytes"
	"context"
	"os"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
)

// example returns the records of a topic in examples/schemas.
func example(b *testing.B, topic string) (records []format.ProducerRecord) {
	text, err := os.ReadFile("../../../examples/schemas/" + topic + ".jsonl")
	must(b, err)
	for line := range bytes.Lines(text) {
		var r format.ProducerRecord
		must(b, new(format.Parser).Parse(format.JSONL, bytes.TrimSpace(line), &r))
		records = append(records, r)
	}
	return records
}

// BenchmarkDecoded formats one record of the examples in the format Decoded.
func BenchmarkDecoded(b *testing.B) {
	r, schemas := registry.New(registry.Options{Log: new(fixture.Buffer).Logger(), Topic: registry.DefaultTopic}), example(b, "_schemas")
	defer r.Close()
	r.ReadFrom(source.Schemas(sourceOf(b, func(context.Context) ([]format.ProducerRecord, error) { return schemas, nil })))
	const order = `{"order_id":1234567,"customer":"c42445","sku":"SKU-2471","qty":7,"price":325.47,"ts":1750045678979}`
	for _, test := range []struct {
		topic   string
		records []format.ProducerRecord
	}{
		{"payments", example(b, "payments")},
		{"shipments", example(b, "shipments")},
		{"reviews", example(b, "reviews")},
		{"plain", []format.ProducerRecord{{Value: []byte(order)}}},
	} {
		b.Run(test.topic, func(b *testing.B) {
			f := format.NewFormatters(naming.TopicPartition{Topic: test.topic}, r, false).Formatter(format.Decoded)
			var text []byte
			header, record := new(batch.Header), new(batch.Record)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if i == len(test.records) {
					i = 0
				}
				record.Key, record.Value = test.records[i].Key, test.records[i].Value
				text = f.AppendRecord(text[:0], header, record)
			}
			if bytes.Contains(text, []byte(`"error"`)) {
				b.Fatalf("not decoded: %s", text)
			}
		})
	}
}
