package avro

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"klogfs/internal/schema"
)

func connect(base, name string) string {
	return fmt.Sprintf(`{"type":%q,"connect.version":1,"connect.name":"io.debezium.time.%s"}`, base, name)
}

const variableScale = `{"type":"record","name":"VariableScaleDecimal","namespace":"io.debezium.data",
	"fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}],"connect.name":"io.debezium.data.VariableScaleDecimal"}`

// A search compares a ZonedTimestamp as a time, and other strings as text.
func TestZonedTimestampIsMarked(t *testing.T) {
	c := newCodec(t, record("R", `"string"`, connect("string", "ZonedTimestamp")))
	p := schema.Payload{Data: []byte("\x02x\x02y")}
	w := schema.NewWriter(nil, p)
	w.Debezium = true
	w.Marks = new(schema.Marks)
	err := c.Decode(&w, p)
	if err != nil || !slices.Equal(*w.Marks, schema.Marks{len(`{"a":"x","b":`)}) {
		t.Errorf("got %v and the marks %v in %s", err, *w.Marks, w.B)
	}
}

func TestDebezium(t *testing.T) {
	for _, test := range []struct{ name, schema, plain, shown string }{
		{"date", connect("int", "Date"), `20804`, `"2026-12-17"`},
		{"time", connect("int", "Time"), `1`, `"00:00:00.001"`},
		{"micro time", connect("long", "MicroTime"), `1`, `"00:00:00.000001"`},
		{"MySQL's negative time", connect("long", "MicroTime"), `-1`, `-1`},
		{"nano time", connect("long", "NanoTime"), `86399999999999`, `"23:59:59.999999999"`},
		{"timestamp", connect("long", "Timestamp"), `1`, `"1970-01-01T00:00:00.001"`},
		{"micro timestamp", connect("long", "MicroTimestamp"), `1`, `"1970-01-01T00:00:00.000001"`},
		{"nano timestamp", connect("long", "NanoTimestamp"), `-1`, `"1969-12-31T23:59:59.999999999"`},
		{"nullable", record("R", union(connect("int", "Date"), `"null"`)+`,"default":0`), `{"a":1}`, `{"a":"1970-01-02"}`},
		{"other type", connect("long", "Date"), `1`, `1`},
		{"logical type wins", `{"type":"long","logicalType":"time-micros","connect.name":"io.debezium.time.Timestamp"}`, `"00:00:00.000001"`, `"00:00:00.000001"`},
		{"decimal", variableScale, `{"scale":2,"value":"BOI="}`, `"12.50"`},
		{
			"decimal by name", record("R", variableScale, `["null","io.debezium.data.VariableScaleDecimal"]`),
			`{"a":{"scale":0,"value":"AA=="},"b":{"scale":3,"value":"/w=="}}`, `{"a":"0","b":"-0.001"}`,
		},
		{"huge scale", variableScale, `{"scale":9999,"value":"AQ=="}`, `{"scale":9999,"value":"AQ=="}`},
		{"other fields", record("io.debezium.data.VariableScaleDecimal", `"int"`), `{"a":1}`, `{"a":1}`},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCodec(t, test.schema)
			data, err := c.encode(t, test.plain)
			if err != nil {
				t.Fatal(err)
			}
			if other, err := c.encode(t, test.shown); err != nil || !bytes.Equal(other, data) {
				t.Errorf("got %x, %v, want %x", other, err, data)
			}
			for debezium, want := range map[bool]string{false: test.plain, true: test.shown} {
				if got, branches, err := c.decode(data, debezium); got != want || branches != nil || err != nil {
					t.Errorf("got %s, %v, %v, want %s", got, branches, err, want)
				}
			}
		})
	}
}
