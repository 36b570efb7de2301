package avro

import (
	"testing"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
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

const orderJSON = `{"id":123456,"customer":"customer-42","city":"Lisbon","status":"PAID","total":"123.45",` +
	`"at":"2023-11-14T22:13:20.123Z","note":"ring twice","tags":["gift","express"]}`

func BenchmarkDecode(b *testing.B) {
	for _, test := range []struct{ name, schema, data string }{
		{"order", orderSchema, order},
		{"order in an envelope", record("Envelope", `["null",`+orderSchema+`]`), "\x02" + order},
	} {
		b.Run(test.name, func(b *testing.B) {
			d, p := compile(b, test.schema), schema.Payload{Data: []byte(test.data)}
			var w schema.Writer
			b.ReportAllocs()
			for b.Loop() {
				w = schema.NewWriter(w.B[:0], p)
				if err := d.Decode(&w, p); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkEncode(b *testing.B) {
	for _, test := range []struct{ name, schema string }{
		{"order", orderSchema},
		{"order among events", union(record("Opened", `"string"`), record("Closed", `"string"`), orderSchema)},
	} {
		b.Run(test.name, func(b *testing.B) {
			e, text := newCodec(b, test.schema).encoder, []byte(orderJSON)
			var p value.Parser
			var out []byte
			b.ReportAllocs()
			for b.Loop() {
				v, err := p.Parse(text)
				if err != nil {
					b.Fatal(err)
				}
				if out, err = e.Encode(out[:0], v, schema.Variant{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
