package schema

import (
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

func record(t *testing.T, key, value []byte, headers ...string) *batch.Record {
	t.Helper()
	var all []batch.RecordHeader
	for i := 0; i < len(headers); i += 2 {
		all = append(all, batch.RecordHeader{Key: []byte(headers[i]), Value: []byte(headers[i+1])})
	}
	raw := testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(0, key, value, all) })
	var recs batch.Records
	var r batch.Record
	if err := new(batch.Decoder).Decode(raw, &recs); err != nil || !recs.Next(&r) {
		t.Fatal(err, recs.Err())
	}
	return &r
}

// TestSplit checks all places and forms of an ID, for keys and for values. The data begins with the byte 0 and a positive ID
// of four bytes, or with the byte 1 and a GUID. The header __key_schema_id or __value_schema_id can have the ID instead, and
// for Protobuf the message indexes. The last such header counts.
func TestSplit(t *testing.T) {
	const seven, guid, guidText = "\x00\x00\x00\x00\x07", "\x010123456789abcdef", "30313233-3435-3637-3839-616263646566"
	for _, c := range []struct {
		name, data string // "null" is null
		headers    []string
		// id is empty if the data has none.
		id, payload, afterID string
	}{
		{name: "number", data: seven + "x", id: "7", payload: "x"},
		{name: "no payload", data: seven, id: "7"},
		{name: "largest number", data: "\x00\x7f\xff\xff\xff", id: "2147483647"},
		{name: "negative number", data: "\x00\x80\x00\x00\x00x"},
		{name: "small integer", data: "\x00\x00\x00\x00\x00\x00\x00\x07"},
		{name: "short number", data: "\x00\x00\x00\x07"},
		{name: "GUID", data: guid + "x", id: guidText, payload: "x"},
		{name: "short GUID", data: guid[:16]},
		{name: "zero GUID", data: "\x01" + strings.Repeat("\x00", 20)},
		{name: "unknown magic", data: "\x02" + guid},
		{name: "empty"},
		{name: "header", data: "x", headers: []string{guid + "\x02\x04"}, id: guidText, payload: "x", afterID: "\x02\x04"},
		{name: "header and empty data", headers: []string{seven}, id: "7"},
		{name: "header and null", data: "null", headers: []string{seven}},
		{name: "header comes first", data: seven, headers: []string{guid}, id: guidText, payload: seven},
		{name: "last header", data: "x", headers: []string{guid, seven}, id: "7", payload: "x"},
		{name: "invalid header", data: seven + "x", headers: []string{"\x00\x00\x00\x00\x00y"}, id: "7", payload: "x"},
		{name: "only an invalid header", data: "x", headers: []string{"7"}},
	} {
		for _, header := range []string{KeyHeader, ValueHeader} {
			data, headers := []byte(c.data), []string{"other", seven}
			if c.data == "null" {
				data = nil
			}
			for _, value := range c.headers {
				headers = append(headers, header, value)
			}
			r, other := record(t, data, []byte("v"), headers...), ValueHeader
			if header == ValueHeader {
				r, other = record(t, []byte("k"), data, headers...), KeyHeader
			}
			var p Payload
			var id ID
			wire := Split(r, data, header, &p)
			ok := wire != nil
			if ok {
				id = wire.Parse()
			}
			if ok && (!wire.Is(&id) || wire.Is(&ID{Number: 99}) || wire.Is(&ID{GUID: [16]byte{99}})) {
				t.Errorf("%s, %s: %q is not only the ID %s", c.name, header, wire, id)
			}
			if ok != (c.id != "") || HasID(r) != ok || ok && (id.String() != c.id || string(p.Data) != c.payload || string(p.Header) != c.afterID) {
				t.Errorf("%s, %s: %s, %q, %t, and HasID is %t", c.name, header, id, p, ok, HasID(r))
			}
			if inHeader := ok && string(p.Data) == c.data; (p.Header != nil) != inHeader {
				t.Errorf("%s, %s: the payload's header is %#v", c.name, header, p.Header)
			}
			if Split(r, []byte("x"), other, &p) != nil {
				t.Errorf("%s: %s has the ID of %s", c.name, other, header)
			}
		}
	}
}

// TestParseID checks that each ID has only one name.
func TestParseID(t *testing.T) {
	const guid = "0a1b2c3d-0000-4000-8000-00000000000f"
	for s, want := range map[string]bool{
		"1": true, "10": true, "2147483647": true, guid: true,
		"": false, "0": false, "00": false, "-1": false, "+1": false, "01": false, "2147483648": false, "1.json": false,
		strings.ToUpper(guid): false, strings.ReplaceAll(guid, "-", ""): false, guid + "00": false, guid[:34]: false, ID{}.String(): false,
	} {
		if id, ok := ParseID(s); ok != want || ok && id.String() != s {
			t.Errorf("%q: %s, %t", s, id, ok)
		}
	}
}
