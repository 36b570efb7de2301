package catalog

import (
	"errors"
	"strings"
	"testing"

	"klogfs/internal/schema"
)

// formats has a record with the ID 1 in the format of each registry.
var formats = map[string]struct {
	change
	want schema.Type
}{
	"old Confluent": {change{`{"subject":"s","version":1,"magic":0,"keytype":"SCHEMA"}`, `{"subject":"s","version":1,"id":1,"schema":"text"}`}, schema.Avro},
	"Confluent": {change{key("s", 1), `{"subject":"s","version":1,"id":1,"schemaType":"PROTOBUF","metadata":{"properties":{"a":"b"}},` +
		`"ruleSet":{"domainRules":[{"name":"r","kind":"CONDITION"}]},"schema":"text","deleted":false}`}, schema.Protobuf},
	"Karapace":     {change{key("s", 1), `{"subject": "s", "version": 1, "id": 1, "schema": "text", "deleted": false, "references": null, "schemaType": "JSON"}`}, schema.JSON},
	"JSONSCHEMA":   {change{key("s", 1), `{"id":1,"schema":"text","schemaType":"JSONSCHEMA"}`}, schema.JSON},
	"Redpanda":     {register("s", 1, 1, "text").byRedpanda(42), schema.Avro},
	"other type":   {change{key("s", 1), `{"id":1,"schema":"text","schemaType":"XML"}`}, "XML"},
	"odd metadata": {change{key("s", 1), `{"id":1,"schema":"text","metadata":[1],"ruleSet":null}`}, schema.Avro},
}

func TestFormats(t *testing.T) {
	for name, tt := range formats {
		got, err := mustAdd(t, New(), tt.change).Find(schema.ID{Number: 1}, "")
		if err != nil || got.Type != tt.want || got.Text != "text" {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestMalformedRecords(t *testing.T) {
	for want, ch := range map[string]change{
		"invalid key: unexpected end":               {`{"keytype":"SCHEMA"`, `{}`},
		"invalid key: json: cannot":                 {`{"version":"1","keytype":"SCHEMA"}`, `{}`},
		`subject "s" has the version -1`:            register("s", -1, 1, "text"),
		`version 2 of subject "s": invalid value: `: {key("s", 2), `{"id":`},
		"invalid value: json: cannot":               {key("s", 1), `{"id":4294967297,"schema":"text"}`},
		`no positive "id"`:                          register("s", 1, 0, "text"),
		`no "schema"`:                               register("s", 1, 1, ""),
		"the value has more than":                   {key("s", 1), strings.Repeat(" ", maxRecord+1)},
	} {
		c := New()
		if err := c.Add([]byte(ch.key), []byte(ch.value)); err == nil || !strings.Contains(err.Error(), want) || c.Snapshot().Sum() != 0 {
			t.Errorf("got %v, want %q and no schema", err, want)
		}
	}
}

func TestGUIDs(t *testing.T) {
	// Confluent's registry gives these two schemas the first two GUIDs.
	const plain = `"schema":"{\"type\":\"record\",\"name\":\"myrecord\",\"fields\":[{\"type\":\"string\",\"default\":null,\"name\":\"f\"}]}"`
	const withRule = plain + `,"metadata":{},"ruleSet":{"migrationRules":[{"kind":"TRANSFORM","mode":"WRITEREAD"}]}`
	for guid, fields := range map[string]string{
		"1d20cbb9-e5e3-5e97-54e7-da170b6e5ddb": plain,
		"16f1eca5-ebf9-22b3-da80-212f8fa7342e": withRule,
		"0000000a-0000-0000-0000-000000000001": plain + `,"guid":"0000000A-0000-0000-0000-000000000001"`,
		"00010203-0405-0607-0809-0a0b0c0d0e0f": withRule + `,"md5":"AAECAwQFBgcICQoLDA0ODw=="`,
		// The MD5 sums of "T" 01 "w" "CLIENT", and of "T" 01 "😀" "Ａ".
		"ada463c8-bf86-947d-c0f0-09fd1997d489": `"schema":"T","ruleSet":{"enableAt":"CLIENT","domainRules":[{"name":"w"}]}`,
		"e73bf9c4-33b4-7cda-75b2-14774288d7a6": `"schema":"T","metadata":{"sensitive":["Ａ","😀"]}`,
		// The MD5 sum of "T" "n" "r" 00 00 00 02 01 "abcd" "efgh" "ij" 01 "klmnopqrstuv" 01 "w" "x".
		"b00f9ee8-27fa-eb66-2c8c-37ed69dd4d87": `"schema":"T","references":[{"name":"n","subject":"r","version":2}],` +
			`"metadata":{"tags":{"d":[],"a":["c","b"]},"properties":{"g":"h","e":"f"},"sensitive":["j","i"]},` +
			`"ruleSet":{"encodingRules":[{"name":"x"}],"domainRules":[{"name":"w"}],"migrationRules":[{"name":"k","doc":"l","kind":"m",` +
			`"mode":"n","type":"o","tags":["q","p"],"params":{"r":"s"},"expr":"t","onSuccess":"u","onFailure":"v","disabled":true}]}`,
	} {
		id, _ := schema.ParseID(guid)
		s := mustAdd(t, New(), register("r", 2, 2, "R"), change{key("s", 1), `{"id":1,` + fields + `}`})
		if got, want := describe(s, id, ""), describe(s, schema.ID{Number: 1}, ""); got != want || strings.Contains(got, "not found") {
			t.Errorf("%s: got %q, want %q", guid, got, want)
		}
	}
}

func FuzzAdd(f *testing.F) {
	first, second := register(":.x:a", 1, 2, "A", "s@-1"), register("s", 1, 1, "B", ":.x:a@1", "s@1")
	f.Add(first.key, first.value, second.key, second.value)
	for _, tt := range formats {
		f.Add(first.key, first.value, tt.key, tt.value)
	}
	f.Fuzz(func(t *testing.T, key1, value1, key2, value2 string) {
		c := New()
		for _, ch := range []change{{key1, value1}, {key2, value2}} {
			before, answers := c.Snapshot(), map[schema.ID]string{}
			for id := range c.byID {
				answers[id] = describe(before, id, "s")
			}
			err := c.Add([]byte(ch.key), []byte(ch.value))
			after := c.Snapshot()
			if err != nil && after != before {
				t.Fatalf("the catalog changed despite %v", err)
			}
			for id := range c.byID {
				if _, err := after.Find(id, "s"); errors.Is(err, schema.ErrNotFound) && errors.Unwrap(err) == nil {
					t.Fatalf("schema %s is missing", id)
				}
				if want, ok := answers[id]; ok && describe(before, id, "s") != want {
					t.Fatalf("schema %s changed in a snapshot", id)
				}
			}
			if c.Add([]byte(ch.key), []byte(ch.value)); c.Snapshot() != after {
				t.Fatal("the same record changed the catalog again")
			}
		}
	})
}
