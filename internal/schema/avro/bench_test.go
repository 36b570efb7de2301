package avro

import (
	"testing"

	"klogfs/internal/schema"
)

const orderSchema = `{"type":"record","name":"Order","namespace":"shop","fields":[
	{"name":"id","type":"long"},
	{"name":"customer","type":"string"},
	{"name":"city","type":"string"},
	{"name":"status","type":{"type":"enum","name":"Status","symbols":["NEW","PAID"]}},
	{"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}},
	{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
	{"name":"note","type":["null","string"],"default":null},
	{"name":"tags","type":{"type":"array","items":"string"}}]}`

const order = "\x80\x89\x0f\x16customer-42\x0cLisbon\x02\x04\x30\x39\xf6\xa1\xab\xfe\xf9\x62\x02\x14ring twice\x04\x08gift\x0eexpress\x00"

func BenchmarkDecode(b *testing.B) {
	d, err := Compile(&schema.Schema{Text: orderSchema})
	if err != nil {
		b.Fatal(err)
	}
	p := schema.Payload{Data: []byte(order)}
	var w schema.Writer
	b.ReportAllocs()
	for b.Loop() {
		w = schema.NewWriter(w.B[:0], p)
		if err := d.Decode(&w, p); err != nil {
			b.Fatal(err)
		}
	}
	b.Log(string(w.B))
}
