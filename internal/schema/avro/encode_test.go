package avro

import (
	"bytes"
	"errors"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// A codec has the decoder and the encoder of a schema.
type codec struct {
	schema.Decoder
	encoder schema.Encoder
}

func newCodec(t testing.TB, text string, references ...string) codec {
	t.Helper()
	e, err := CompileEncoder(newSchema(text, references...))
	if err != nil {
		t.Fatalf("%.2000s: %v", text, err)
	}
	return codec{compile(t, text, references...), e}
}

// encode also checks what holds for all results and errors.
func (c codec) encode(t testing.TB, text string, branches ...schema.Branch) ([]byte, error) {
	t.Helper()
	const before = "ID"
	v, err := new(value.Parser).Parse([]byte(text))
	if err != nil {
		t.Fatalf("%.300s: %v", text, err)
	}
	out, err := c.encoder.Encode([]byte(before), v, schema.Variant{Branches: branches})
	if !bytes.HasPrefix(out, []byte(before)) || err != nil && len(out) > len(before) {
		t.Fatalf("got %.100q with the error %v", out, err)
	}
	if _, ok := errors.AsType[*value.PathError](err); err != nil {
		if s := err.Error(); !ok || len(s) > 600 || !utf8.ValidString(s) || strings.ContainsAny(s, "\n\x00") {
			t.Errorf("bad error %T: %.1000q", err, s)
		}
	}
	return out[len(before):], err
}

func (c codec) decode(data []byte, debezium bool) (string, []schema.Branch, error) {
	p := schema.Payload{Data: data}
	w := schema.NewWriter([]byte(`["`), p)
	w.Variant, w.Debezium = new(schema.Variant), debezium
	err := c.Decode(&w, p)
	return string(w.B[2:]), w.Variant.Branches, err
}

// rewrite encodes and decodes a text. It returns the JSON with each branch as " path=name", or the error after "error: ".
func (c codec) rewrite(t testing.TB, text string, branches ...schema.Branch) string {
	t.Helper()
	data, err := c.encode(t, text, branches...)
	if err != nil {
		return "error: " + err.Error()
	}
	text, branches, err = c.decode(data, false)
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range branches {
		text += " " + b.Path + "=" + b.Name
	}
	return text
}

// An encodeTest wants what rewrite returns. Of an error, it may have only the start.
type encodeTest struct{ name, schema, text, want string }

func runEncodeTests(t *testing.T, tests []encodeTest) {
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) { checkRewritten(t, newCodec(t, test.schema).rewrite(t, test.text), test.want) })
	}
}

func checkRewritten(t *testing.T, got, want string) {
	t.Helper()
	if got != want && (!strings.HasPrefix(want, "error: ") || !strings.HasPrefix(got, want)) {
		t.Errorf("\n got %.700s\nwant %.700s", got, want)
	}
}

const price = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`

// TestTraps has the inputs that github.com/twmb/avro misreads, and those near them that it reads well.
func TestTraps(t *testing.T) {
	runEncodeTests(t, []encodeTest{
		{"bytes", record("R", `"bytes"`), `{"a":"AAE="}`, `{"a":"AAE="}`},
		{"decimal", record("R", price), `{"a":"12.50"}`, `{"a":"12.50"}`},
		{"timestamp", millis, `"2026-12-17T14:00:00.123Z"`, `"2026-12-17T14:00:00.123Z"`},
		{"date", typed("int", "date"), `"2026-12-17"`, `"2026-12-17"`},
		{"misspelled field", orderSchema, `{"noet":"x"}`, `error: field .noet: the record "shop.Order" has no such field; did you mean "note"?`},
		{"int or long", array(`["int","long"]`), `[1,{"long":1},4294967296]`, `[1,1,4294967296] .[1]=long .[2]=long`},
		{"string or bytes", `["string","bytes"]`, `"AAE="`, `error: "AAE=" fits the branches "string", "bytes"; choose one with a tag, such as {"string":…}`},
		{"similar records", events, `{"a":"x"}`, `error: an object fits the branches "shop.Opened", "shop.Closed"; choose one with a tag, such as {"shop.Opened":…}`},
		{"nullable", array(`["null","string"]`), `["a",{"string":"a"},null]`, `["a","a",null]`},
		{"large long", `"long"`, `9007199254740993`, `9007199254740993`},
		{"NaN", `"double"`, `"NaN"`, `"NaN"`},
		{"default", record("R", `"int","default":7`), `{}`, `{"a":7}`},
	})
}

func TestEncodeScalars(t *testing.T) {
	nanos, duration := typed("long", "timestamp-nanos"), fixed(12, `,"logicalType":"duration"`)
	uuid, wide := fixed(16, `,"logicalType":"uuid"`), fixed(12, `,"logicalType":"decimal","precision":25,"scale":1`)
	runEncodeTests(t, []encodeTest{
		{"null", `"null"`, `0`, `error: expected null, not 0`},
		{"boolean", `"boolean"`, `"true"`, `error: expected true or false, not "true"`},
		{"ints", array(`"int"`), `[1.0,1e3,-2147483648]`, `[1,1000,-2147483648]`},
		{"large int", array(`"int"`), `[0,2147483648]`, `error: field .[1]: expected an integer from -2147483648 to 2147483647, not 2147483648`},
		{"fraction", mapOf(`"long"`), `{"a b":1.5}`, `error: field .["a b"]: expected an integer, not 1.5`},
		{"rounded float", `"float"`, `16777217`, `error: 16777217 would be rounded to`},
		{"string", `"string"`, `5`, `error: expected a string, not 5`},
		{"text as bytes", `"bytes"`, `"hello"`, `error: expected bytes as a string in base64, not "hello"`},
		{"short fixed", fixed(3, ""), `"AAE="`, `error: expected 3 bytes in base64, but "AAE=" has 2`},
		{"symbol", `{"type":"enum","name":"E","symbols":["A","B"],"default":"A"}`, `"C"`, `error: expected one of the symbols "A", "B", not "C"`},
		{"number as a symbol", `{"type":"enum","name":"E","symbols":["1"]}`, `1`, `error: expected one of the symbols "1", not 1`},
		{"many symbols", `{"type":"enum","name":"E","symbols":[` + repeat(999, `"S#"`) + `]}`, `"C"`, `error: expected one of the symbols "S0", `},
		{"object as an array", array(`"int"`), `{}`, `error: expected an array, not an object`},
		{"array as a map", mapOf(`"int"`), `[]`, `error: expected an object, not an array`},

		{"decimals", array(price), `[12.5,"-1.280","7",1e2,"-0","9999999.99"]`, `["12.50","-1.28","7.00","100.00","0.00","9999999.99"]`},
		{"rounded decimal", price, `"12.505"`, `error: "12.505" has more than 2 digits after the point, and would be rounded`},
		{"precision", price, `10000000`, `error: 10000000 needs 10 digits, but the decimal has a precision of 9 and a scale of 2`},
		{"precision of a long number", price, `-1e30`, `error: -1e30 needs 33 digits`},
		{"no decimal", price, `true`, `error: expected a decimal number such as "12.50", not true`},
		{"fixed decimals", array(wide), `[-0.1,12.8,"-123456789012345678901234.5"]`, `["-0.1","12.8","-123456789012345678901234.5"]`},
		{"big-decimals", array(bigDecimal), `["1.500",1e3,"-1234567890123456789.0"]`, `["1.500","1000","-1234567890123456789.0"]`},
		{"uuid", uuid, `"00112233-4455-6677-8899-AABBCCDDEEFF"`, `"00112233-4455-6677-8899-aabbccddeeff"`},
		{"no uuid", uuid, `"00112233-4455-6677-8899-aabbccddeefg"`, `error: expected a UUID such as`},
		{"durations", array(duration), `["P14M","P1W1D","PT90M0.5S","PT0.0010S","P0D"]`, `["P1Y2M","P8D","PT1H30M0.500S","PT0.001S","P0D"]`},
		{"empty duration", duration, `"P1DT"`, `error: expected a duration such as`},
		{"rounded duration", duration, `"PT0.0001S"`, `error: "PT0.0001S" has more than 3 digits`},
		{"long duration", duration, `"PT1194H"`, `error: "PT1194H" has more than 4294967295`},

		{
			"timestamps", array(millis), `["1970-01-01T01:00:00+01:00","1969-12-31T23:59:59.5Z","1970-01-01T00:00:00.001000Z",2]`,
			`["1970-01-01T00:00:00.000Z","1969-12-31T23:59:59.500Z","1970-01-01T00:00:00.001Z","1970-01-01T00:00:00.002Z"]`,
		},
		{"finer digits", millis, `"2026-12-17T14:00:00.1234Z"`, `error: "2026-12-17T14:00:00.1234Z" has more than 3 digits after the point`},
		{"no zone", millis, `"2026-12-17T14:00:00"`, `error: expected a time with a zone`},
		{"local with a zone", typed("long", "local-timestamp-millis"), `"2026-12-17T14:00:00Z"`, `error: expected a time without a zone`},
		{"first nanosecond", nanos, `"1677-09-21T00:12:43.145224192Z"`, `"1677-09-21T00:12:43.145224192Z"`},
		{"earlier nanosecond", nanos, `"1677-09-21T00:12:43.145224191Z"`, `error: expected a time from 1677`},
		{"later nanosecond", nanos, `"2262-04-11T23:47:16.854775808Z"`, `error: expected a time from 1677`},
		{"dates", array(typed("int", "date")), `["1969-12-31",1,2932897]`, `["1969-12-31","1970-01-02",2932897]`},
		{"other programs", array(millis), `["1970-01-01T00:01Z","1970-01-01 01:00:00.5+01"]`, `["1970-01-01T00:01:00.000Z","1970-01-01T00:00:00.500Z"]`},
		{"Debezium's timestamp", connect("long", "MicroTimestamp"), `"1970-01-01 00:00:01.5"`, `1500000`},
		{"Debezium's end of the day", connect("long", "MicroTime"), `"24:00:00"`, `86400000000`},
		{"end of the day", typed("int", "time-millis"), `"24:00:00"`, `error: expected a time of day before "24:00:00"`},
		{"late date", typed("int", "date"), `"9999999-01-01"`, `error: expected a date within`},
		{"late microsecond", typed("long", "timestamp-micros"), `"300000-01-01T00:00Z"`, `error: expected a time within`},
		{"times", array(typed("int", "time-millis")), `["14:00:00",1,-1]`, `["14:00:00.000","00:00:00.001",-1]`},
	})
}

// TestEncodeDecoded writes back each value in the table of the decoder.
func TestEncodeDecoded(t *testing.T) {
	for _, test := range decodeTests {
		if !strings.HasPrefix(test.want, "error: ") {
			t.Run(test.name, func(t *testing.T) { newCodec(t, test.schema).roundTrip(t, unhex(t, test.hex), false) })
		}
	}
}

func TestEncodeWithReferences(t *testing.T) {
	c := newCodec(t, `["x.A","x.B"]`, record("x.A", `"int"`), color, record("x.B", `"A"`, `"Color","default":"GREEN"`))
	checkRewritten(t, c.rewrite(t, `{"B":{"a":{"a":1}}}`), `{"a":{"a":1},"b":"GREEN"}`)
	if _, err := CompileEncoder(newSchema(`"x.A"`)); err == nil || err.Error() != `unknown type "x.A"` {
		t.Errorf("got the error %v", err)
	}
}

func TestMessage(t *testing.T) {
	c, v := newCodec(t, record("x.R")), &value.Value{Kind: value.Object}
	for name, valid := range map[string]bool{"": true, "x.R": true, "x.S": false} {
		if _, err := c.encoder.Encode(nil, v, schema.Variant{Message: name}); (err == nil) != valid {
			t.Errorf("%q: got the error %v", name, err)
		}
	}
}

func TestEncodeConcurrently(t *testing.T) {
	c := newCodec(t, orderSchema)
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range 100 {
				if got, err := c.encode(t, orderJSON); err != nil || string(got) != order {
					t.Errorf("got %q, %v", got, err)
				}
			}
		})
	}
	wg.Wait()
}
