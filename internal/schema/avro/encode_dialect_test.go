package avro

import (
	"strings"
	"testing"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

const widePrice = `{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}`

func nullable(text string) string { return union(`"null"`, text) }

// Unless the user names Avro's own JSON, a value that looks like it is refused.
func TestDialects(t *testing.T) {
	const twoMeanings = ` has two meanings, because Avro's own JSON has a character for each byte; for that JSON, use klogfs produce`
	tagged := record("R", nullable(`"string"`), nullable(price), nullable(`"bytes"`))
	bare := record("R", nullable(`"string"`), widePrice)
	hash := nullable(`{"type":"fixed","name":"x.Hash","size":4}`)
	runEncodeTests(t, []encodeTest{
		{"empty", nullable(`"bytes"`), `{"bytes":""}`, `""`},

		{"digits", nullable(price), `{"bytes":"12"}`, `error: field .bytes: "12"` + twoMeanings},
		{"point", nullable(widePrice), `{"bytes":"12.50"}`, `error: field .bytes: "12.50"` + twoMeanings},
		{"base64", tagged, `{"c":{"bytes":"card"}}`, `error: field .c.bytes: "card"` + twoMeanings},
		{"needed tag", `["string","bytes"]`, `{"bytes":"card"}`, `error: field .bytes: "card"` + twoMeanings},
		{"edited line", tagged, `{"a":"tea","b":{"bytes":"09"}}`, `error: field .b.bytes: "09"` + twoMeanings},
		{"bare digits", bare, `{"a":{"string":"tea"},"b":"7"}`, `error: field .b: "7"` + twoMeanings},
		{"bare leading zero", bare, `{"a":null,"b":"09"}`, `error: field .b: "09"` + twoMeanings},
		{"bare characters", bare, `{"a":{"string":"tea"},"b":"\u0004â"}`, `error: field .b: expected a decimal number`},
		{"edited line with base64", tagged, `{"b":{"bytes":"09"},"c":{"base64":"AA=="}}`, `error: field .b.bytes: "09"` + twoMeanings},
		{"tag of an event, and digits", record("R", events, price), `{"a":{"shop.Closed":{"a":""}},"b":"12"}`, `error: field .b: "12"` + twoMeanings},
		{"no tag", price, `"ÿ"`, `error: expected a decimal number such as "12.50", not "ÿ"; if this is Avro's own JSON`},
		{"rounded", nullable(widePrice), `{"bytes":"12.505"}`, `error: field .bytes: "12.505" has more than 2 digits`},
		{"comma", nullable(widePrice), `{"bytes":"12,50"}`, `error: field .bytes: expected a decimal number`},
		{"another fault", tagged, `{"a":{"string":"tea"},"b":{"bytes":"ÿ"},"c":{"bytes":5}}`, `error: field .`},

		{"no tags", bare, `{"a":null,"b":"7"}`, `{"a":null,"b":"7.00"}`},
		{"bare union", bare, `{"a":"tea","b":"09"}`, `{"a":"tea","b":"9.00"}`},
		{"too long as bytes", tagged, `{"b":{"bytes":"12.50"},"c":{"bytes":"AAE="}}`, `{"a":null,"b":"12.50","c":"AAE="}`},
		{"fixed in base64", hash, `{"x.Hash":"Y2FyZA=="}`, `"Y2FyZA=="`},
		{"number", nullable(price), `{"bytes":12}`, `"12.00"`},
		{"named base64", `["string","bytes"]`, `{"bytes":{"base64":"card"}}`, `"card" .=bytes`},
		{"tag of an event", record("R", events, widePrice), `{"a":{"shop.Closed":{"a":""}},"b":"12.50"}`, `{"a":{"a":""},"b":"12.50"} .a=shop.Closed`},
		{"short tag", record("R", events, `"bytes"`), `{"a":{"Closed":{"a":""}},"b":"card"}`, `{"a":{"a":""},"b":"card"} .a=shop.Closed`},
		{"duration", nullable(fixed(12, `,"logicalType":"duration"`)), `{"F":"P1Y2M3DT4H5S"}`, `"P1Y2M3DT4H5S"`},
	})
}

// Avro's own JSON gives its bytes if the user names it. Otherwise the error says how to do that.
func TestAvroJSONNeedsItsName(t *testing.T) {
	tagged := record("R", nullable(`"string"`), nullable(price), nullable(`"bytes"`))
	cents := nullable(`{"type":"fixed","name":"x.Cents","size":2,"logicalType":"decimal","precision":4,"scale":2}`)
	for _, test := range []encodeTest{
		{"whole line", tagged, `{"a":{"string":"tea"},"b":{"bytes":"09"},"c":{"bytes":"card"}}`, `{"a":"tea","b":"123.45","c":"Y2FyZA=="}`},
		{"leading zero", nullable(price), `{"bytes":"09"}`, `"123.45"`},
		{"no number", nullable(price), `{"bytes":"\u0004â"}`, `"12.50"`},
		{"comma", nullable(price), `{"bytes":"1,2"}`, `"32225.78"`},
		{"negative", nullable(price), `{"bytes":"ÿ"}`, `"-0.01"`},
		{"no base64", nullable(`"bytes"`), `{"bytes":"09"}`, `"MDk="`},
		{"two texts", tagged, `{"b":{"bytes":"12"},"c":{"bytes":"\u0000"}}`, `{"a":null,"b":"125.94","c":"AA=="}`},
		{"beside a record", union(`"bytes"`, record("R", `"int"`)), `{"bytes":"ÿ"}`, `"/w=="`},
		{"bare", record("R", nullable(`"string"`), price), `{"a":{"string":"tea"},"b":"\u0004â"}`, `{"a":"tea","b":"12.50"}`},
		{"fixed", nullable(`{"type":"fixed","name":"x.Hash","size":4}`), `{"x.Hash":"card"}`, `"Y2FyZA=="`},
		{"fixed decimal", cents, `{"x.Cents":"\u0004â"}`, `"12.50"`},
		{"uuid", nullable(fixed(16, `,"logicalType":"uuid"`)), `{"F":"0123456789abcdef"}`, `"30313233-3435-3637-3839-616263646566"`},
		{"Debezium's decimal", nullable(variableScale), `{"io.debezium.data.VariableScaleDecimal":{"scale":2,"value":"09"}}`, `{"scale":2,"value":"MDk="}`},
	} {
		c := newCodec(t, test.schema)
		v, _ := new(value.Parser).Parse([]byte(test.text))
		if _, err := c.encoder.Encode(nil, v, schema.Variant{}); err == nil || !strings.Contains(err.Error(), sayAvroJSON) {
			t.Errorf("%s without the name: got %v", test.name, err)
		}
		data, err := c.encoder.Encode(nil, v, schema.Variant{AvroJSON: true})
		if got := decode(c.Decoder, data); err != nil || got != test.want {
			t.Errorf("%s: got %s, %v, want %s", test.name, got, err, test.want)
		}
	}
}

// If the user has named Avro's JSON, each string has a character for each byte.
func TestNamedDialect(t *testing.T) {
	for _, test := range []encodeTest{
		{"digit", price, `"7"`, `"0.55"`},
		{"base64", record("R", `"bytes"`), `{"a":"card"}`, `{"a":"Y2FyZA=="}`},
		{"tag before key", nullable(mapOf(mapOf(`"int"`))), `{"map":{}}`, `{}`},
		{"precision", price, `"12.50"`, `expected the bytes of a decimal that fits its type`},
		{"no digits", price, `""`, `expected the bytes of a decimal that fits its type`},
		{"size", fixed(3, ""), `"card"`, `expected 3 bytes as characters`},
		{"large character", `"bytes"`, `"€"`, `expected bytes as characters up to`},
	} {
		c := newCodec(t, test.schema)
		v, _ := new(value.Parser).Parse([]byte(test.text))
		data, err := c.encoder.Encode(nil, v, schema.Variant{AvroJSON: true})
		got := decode(c.Decoder, data)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, test.want) {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}
