package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
)

// parsed parses a line and returns a copy of the record.
func parsed(f Format, line string) (ProducerRecord, error) {
	var p Parser
	r := ProducerRecord{Timestamp: noTime}
	err := p.Parse(f, []byte(line), &r)
	r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	return r, err
}

const noTime = -7 // the timestamp of a record if its line has none

// TestParseJSONLine checks valid lines. The parser ignores the other fields of records.jsonl, so that its lines can be
// written again. LineWriter lets a line with "decoded" be 64 MiB longer than others.
func TestParseJSONLine(t *testing.T) {
	h := func(nameAndValue ...[]byte) (headers []batch.RecordHeader) {
		for i := 0; i < len(nameAndValue); i += 2 {
			headers = append(headers, batch.RecordHeader{Key: nameAndValue[i], Value: nameAndValue[i+1]})
		}
		return headers
	}
	b := func(s string) []byte { return []byte(s) }
	for line, want := range map[string]ProducerRecord{
		`{"value":"v"}`:                    {Timestamp: noTime, Value: b("v")},
		`{"value":null}`:                   {Timestamp: noTime},
		`{"value":""}` + "\r":              {Timestamp: noTime, Value: b("")},
		`{"value":{"base64":""},"key":""}`: {Timestamp: noTime, Value: b(""), Key: b("")},
		` { "timestamp" : 12 , "key" : { "base64" : "gP8=" } , "value" : "a\"\\\/\b\f\n\r\té😀\u0000z" } `: {
			Timestamp: 12, Key: b("\x80\xff"), Value: b("a\"\\/\b\f\n\r\té😀\x00z"),
		},
		`{"topic":"a\"b","partition":-1,"offset":1e3,"timestamp":-1,"timestampType":"x","leaderEpoch":null,"key":null,"value":"v",` +
			`"headers":[["a",null],["a",""],[{"base64":"/w=="},{"base64":"/w=="}]],"decoded":{"key":[1,{"a":"}]"}],"value":0}}`: {
			Timestamp: -1, Value: b("v"), Headers: h(b("a"), nil, b("a"), b(""), b("\xff"), b("\xff")),
		},
		`{"value":"v","timestamp":null,"headers":[]}`: {Timestamp: noTime, Value: b("v")},
	} {
		got, err := parsed(JSONL, line)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v\n%s", line, err, diff)
		}
	}
}

// A key or value that is other JSON than a string, null or {"base64":"…"} is stored as its text.
func TestJSONAsKeyAndValue(t *testing.T) {
	for _, text := range []string{
		`{"id":1}`, `{ "a": [1, {"b":"},\"\u00e9"}] }`, `{}`, `[]`, `["a",null]`, `0`, `-1.50`, `1e400`, `12345678901234567890123`, `true`, `false`,
		`{"name":"a.png","base64":"/w=="}`, `{"base64":"/w==","name":"a.png"}`, `{"base64":false , "a":1}`, `{"a":{"base64":"/w=="}}`,
		strings.Repeat("[", 2*MaxDepth) + strings.Repeat("]", 2*MaxDepth),
	} {
		r, err := parsed(JSONL, `{"key": `+text+` ,"value":`+text+`}`)
		if err != nil || string(r.Key) != text || string(r.Value) != text {
			t.Errorf("%s: got %s and %s, %v", text, r.Key, r.Value, err)
		}
	}
}

func TestParseTSVLine(t *testing.T) {
	for line, want := range map[string]ProducerRecord{
		"k\tv":             {Key: []byte("k"), Value: []byte("v")},
		"\t":               {Key: []byte(""), Value: []byte("")},
		`\N` + "\t" + `\N`: {},
		"k\t" + `\\N`:      {Key: []byte("k"), Value: []byte(`\N`)},
		"\ufeffk\tv\r":     {Key: []byte("k"), Value: []byte("v")},
		`\b\f\n\r\t\v\\` + "\t" + `\x80\xFFA\x9\101\0`: {Key: []byte("\b\f\n\r\t\v\\"), Value: []byte("\x80\xffA\x09A\x00")},
	} {
		want.Timestamp = noTime
		got, err := parsed(TSV, line)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%q: %v\n%s", line, err, diff)
		}
	}
}

// TestBadLines checks that an error tells what is wrong with a line, and where.
func TestBadLines(t *testing.T) {
	for _, c := range []struct {
		f           Format
		line, cause string
	}{
		{TSV, "value", "byte 6: missing tab"},
		{TSV, "k\tv\tw", "byte 4: second tab"},
		{TSV, "k\tv\rl\tw", "byte 4: carriage return"},
		{TSV, "k\t" + `say \"hi`, `byte 7: unknown escape: backslash before '"'`},
		{TSV, `a\Nb` + "\tv", "byte 2: unknown escape"},
		{TSV, "k\t" + `C:\xyz`, "byte 5: unknown escape"},
		{TSV, "k\t" + `\400`, "byte 3: unknown escape"},
		{JSONL, `[{"value":"v"}]`, "not an array; jq -c '.[]'"},
		{JSONL, "{\r", "if the JSON is indented"},
		{JSONL, `{"Value":"v"}`, "in lower case"},
		{JSONL, `{"value":"v","headers":[` + strings.Repeat(`["",""],`, batch.MaxHeaders) + `["",""]]}`, "more than 100,000 headers"},
		{TSV, "k\tv\\", "byte 4: backslash at the end"},
		{JSONL, ``, "byte 1: expected a JSON object"},
		{JSONL, `"v"`, "expected a JSON object"},
		{JSONL, `{}`, `missing field "value"`},
		{JSONL, `{"key":"k"}`, `missing field "value"`},
		{JSONL, `{"vaule":"v"}`, `byte 2: unknown field "vaule"; fields are value, key, timestamp and headers`},
		{JSONL, `{"value":"v","value":"w"}`, "byte 14: duplicate field"},
		{JSONL, `{"value":"v",}`, "expected a string"},
		{JSONL, `{"value":"v" "key":"k"}`, "expected a comma"},
		{JSONL, `{"value":"v"} x`, "byte 15: text after the JSON object"},
		{JSONL, `{"value":"v`, "string without an end"},
		{JSONL, `{"value":"v"`, "the line ends within the JSON object"},
		{TSV, "k\tcaf\xe9", `byte 6: the text is not UTF-8; convert it with iconv`},
		{TSV, "\xff\tv", `write binary data as \xHH`},
		{TSV, "k\t" + `"{""id"":1}"`, "byte 3: the field has the doubled quotes of a spreadsheet"},
		{TSV, `"5"" nail"` + "\tv", "byte 1: the field has the doubled quotes"},
		{JSONL, `{"value":01}`, "byte 10: invalid JSON value"},
		{JSONL, `{"value":NaN}`, "byte 10: invalid JSON value"},
		{JSONL, `{"value":{"id":1,}}`, "byte 10: invalid JSON value"},
		{JSONL, `{"value":'a'}`, "only double quotes"},
		{JSONL, `{"value": {`, "if the JSON is indented"},
		{JSONL, `{"value":"v","headers":{"n":1}}`, "expected a string"},
		{JSONL, `{"value":{"base64":null}}`, "byte 20: expected a string"},
		{JSONL, `{"value":{"base64":"a"}}`, "invalid base64"},
		{JSONL, `{"value":{"base64":"/w==","error":"schema 9 is unknown"}}`, "expected the end"},
		{JSONL, "{\"value\":\"a\tb\"}", "control character"},
		{JSONL, "{\"value\":\"a\xffb\"}", "not UTF-8"},
		{JSONL, `{"value":"\ud800"}`, "invalid escape"},
		{JSONL, `{"value":"\ud800A"}`, "invalid escape"},
		{JSONL, `{"value":"\q"}`, "invalid escape"},
		{JSONL, `{"value":"v","timestamp":"12"}`, "not a string in quotes"},
		{JSONL, `{"value":"v","timestamp":1.5}`, "has a fraction"},
		{JSONL, `{"value":"v","timestamp":-2}`, "expected a time"},
		{JSONL, `{"value":"v","headers":7}`, "expected an array"},
		{JSONL, `{"value":"v","headers":[["a"]]}`, "expected a header"},
		{JSONL, `{"value":"v","headers":[[null,"a"]]}`, "header without a name"},
		{JSONL, `{"value":"v","offset":}`, "invalid JSON value"},
		{JSONL, `{"value":"v","decoded":[}}`, "invalid JSON value"},
	} {
		_, err := parsed(c.f, c.line)
		if !errors.Is(err, ErrInvalidLine) || !strings.Contains(err.Error(), c.cause) {
			t.Errorf("%.100q: %v, want %q", c.line, err, c.cause)
		}
	}
}

// roundTrip formats a record, parses the text, and compares both records.
func roundTrip(t *testing.T, r ProducerRecord) {
	t.Helper()
	h, rec := decoded(t, r)
	for _, f := range []Format{JSONL, TSV} {
		line := Formatter{Format: f, TopicPartition: naming.TopicPartition{Topic: "t"}}.AppendRecord(nil, h, rec)
		want := r
		if f == TSV {
			want.Timestamp, want.Headers = noTime, nil
		}
		got := ProducerRecord{Timestamp: noTime}
		err := new(Parser).ParseAs(&Syntax{Format: f, Force: true}, bytes.TrimSuffix(line, []byte("\n")), &got)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Fatalf("%.300q: %v\n%.300s", line, err, diff)
		}
	}
}

func FuzzRecordAsLine(f *testing.F) {
	f.Add(int64(1), []byte("key"), []byte("value"), []byte("name"), []byte{0xff, 0}, byte(0))
	f.Add(int64(-1), []byte{}, []byte("\\N\t\r\n\x00\"é😀\xed\xa0\x80"), []byte{}, []byte{}, byte(7))
	f.Fuzz(func(t *testing.T, ms int64, key, value, name, header []byte, null byte) {
		r := ProducerRecord{Timestamp: max(ms, -1), Key: key, Value: value}
		for i, b := range []*[]byte{&r.Key, &r.Value, &header} {
			if null>>i&1 != 0 {
				*b = nil
			}
		}
		if null>>3&1 == 0 {
			r.Headers = []batch.RecordHeader{{Key: name, Value: header}, {Key: name, Value: value}}
		}
		roundTrip(t, r)
	})
}

// FuzzJSONLine compares the parser with encoding/json.
func FuzzJSONLine(f *testing.F) {
	f.Add(`{"topic":"t","partition":0,"offset":5,"timestamp":7,"timestampType":"CreateTime","leaderEpoch":0,"key":null,"value":"v","headers":[["a","b"]]}`)
	f.Add(`{"value":"\ud83d\ude00\u0000\/"}`)
	f.Fuzz(func(t *testing.T, line string) {
		if strings.Contains(line, "\n") {
			return
		}
		r, err := parsed(JSONL, line)
		if err != nil {
			return
		}
		var want struct{ Value any }
		if err := json.Unmarshal([]byte(line), &want); err != nil {
			t.Fatalf("%q is accepted: %v", line, err)
		}
		if s, ok := want.Value.(string); ok && s != string(r.Value) || want.Value == nil != (r.Value == nil) {
			t.Fatalf("%q: %q", line, r.Value)
		}
	})
}

// FuzzTSVLine checks that the record of each valid line is the same after it was formatted and
// parsed again.
func FuzzTSVLine(f *testing.F) {
	f.Add("k\tv")
	f.Add(`\N` + "\t" + `\x80\101\\`)
	f.Fuzz(func(t *testing.T, line string) {
		r, err := parsed(TSV, strings.ReplaceAll(line, "\n", ""))
		if err == nil {
			r.Timestamp = 0
			roundTrip(t, r)
		}
	})
}

func BenchmarkParseLine(b *testing.B) {
	value := `{"id":12345,"name":"some name","qty":17,"price":12.5,"tags":["a","b"],"time":"2026-01-01T00:00:00Z"}`
	for _, c := range []struct {
		name  string
		f     Format
		value string
	}{{"json/quotes=many", JSONL, value}, {"json/quotes=none", JSONL, strings.ReplaceAll(value, `"`, "")}, {"tsv", TSV, value}} {
		b.Run("format="+c.name, func(b *testing.B) {
			var lines [][]byte
			size := 0
			for range 1000 {
				w := textWriter{}
				w.b = append(w.b, `{"topic":"orders","partition":0,"offset":123456,"timestamp":1796108196321,"timestampType":"CreateTime","leaderEpoch":0,"key":null,"value":`...)
				if c.f == TSV {
					w.b = append(w.b[:0], "\\N\t"...)
					w.tsvField([]byte(c.value))
				} else {
					w.jsonBytes([]byte(c.value))
					w.b = append(w.b, `,"headers":[]}`...)
				}
				lines = append(lines, w.b)
				size += len(w.b) + 1
			}
			b.SetBytes(int64(size))
			b.ReportAllocs()
			var p Parser
			for b.Loop() {
				for _, line := range lines {
					var r ProducerRecord
					if err := p.Parse(c.f, line, &r); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}

func TestLinesOfOtherTools(t *testing.T) {
	const want = `1750000000000 "k" "v" ["a"="b" "a"=null]`
	for line, want := range map[string]string{
		`{"topic":"o","partition":0,"offset":0,"tstype":"create","ts":1750000000000,"broker":1,"headers":["a","b","a",null],"key":"k","payload":"v"}`: want,
		`{"ts":1750000000000,"headers":{"a":["b",null]},"key":"k","payload":"v"}`:                                                                     want,
		`{"topic":"o","key":"k","value":"v","headers":[{"key":"a","value":"b"},{"key":"a"}],"timestamp":1750000000000,"partition":0,"offset":0}`:      want,
		`{  "topic": "o",   "key": "k",   "timestamp": 5,   "partition": 0,   "offset": 0 }`:                                                          `5 "k" null []`,
		`{"value":"","headers":{"a":"b"}}`:                                                                        `0 null "" ["a"="b"]`,
		`{"topic":"o","partition":0,"offset":0,"timestamp":5,"key":"k"}`:                                          `missing field "value"`,
		`{"topic":"o","value_size":3,"timestamp":5,"partition":0,"offset":0}`:                                     "--meta-only",
		`{"topic":"o","partition":0,"offset":0,"tstype":"create","ts":5,"key":null,"payload":"\u0000` + "\xff\"}": `5 null {"base64":"AP8="} []`,
		`{"value":"v","payload":"v"}`:                                                                             "duplicate field",
		`{"value":"v","headers":["a"]}`:                                                                           "expected a header",
		`{"value":"v","headers":[{"name":"a"}]}`:                                                                  "expected a header",
	} {
		if got := parseAs(&Syntax{Format: JSONL}, line); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestSeparator(t *testing.T) {
	s := Syntax{Separator: []byte("::"), Headers: []batch.RecordHeader{{Key: []byte("h")}}}
	for line, want := range map[string][2]string{
		"a\\t::b::c\r": {`"a\\t" "b::c\r"`, `"a\\t" "b::c\r"`}, "::": {`"" ""`, `null null`},
	} {
		for i, want := range want {
			s.EmptyIsNull = i == 1
			if got := parseAs(&s, line); got != "0 "+want+` ["h"=null]` {
				t.Errorf("%q, EmptyIsNull %t: got %s, want %s", line, s.EmptyIsNull, got, want)
			}
		}
	}
}

// A line is refused if the separator is missing or within its JSON, or if a spreadsheet has quoted it. Force takes it as it is.
// Each line begins with its separator.
func TestMisleadingLines(t *testing.T) {
	const missing, cut, quotes = "is missing", "is within JSON", "doubled quotes"
	for line, want := range map[string]string{
		`,a;b`: missing, `:{"id":1}:{"a":2}`: cut, `:{"id":1}`: cut, ` {"id": 1} x`: cut, `:["a:b"]:x`: cut, `,"Lee, Ann",5`: cut,
		`,c1,"{""a"":1}"`: quotes, `;"5"" nail";1`: quotes, "|c1|\"a \"\"b\"\"\"\r": quotes,
		`|{"id":1}|{"a":"|"}`: "", `:[12:00] started`: "", `:{a:b}:c`: "", `,[1, 2] done`: "", `,,`: "", ":\xff:\xfe\x00": "",
		`,"c1","Lee, Ann"`: "", `,c1,5" nail`: "", `|c1|""`: "", `|c1|"`: "", `|c1|"a\""`: "", `|c1|"a"," ""b"""`: "",
	} {
		s := Syntax{Separator: []byte(line[:1])}
		var r ProducerRecord
		err := new(Parser).ParseAs(&s, []byte(line[1:]), &r)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
		s.Force = true
		key, value, hasKey := strings.Cut(line[1:], line[:1])
		if !hasKey {
			key, value = value, key
		}
		err = new(Parser).ParseAs(&s, []byte(line[1:]), &r)
		if err != nil || string(r.Key) != key || string(r.Value) != value {
			t.Errorf("%q with Force: got %q and %q, %v", line, r.Key, r.Value, err)
		}
	}
}

// From Go 1.27 on, rpk prints the character U+FFFD for a byte that it loses. Only a control byte in the same field proves that.
func TestReplacedBytesOfRpk(t *testing.T) {
	for fields, isLost := range map[string]bool{
		`"value":"?\u0001*Ben"`:                     true,
		`"value":"\b?"`:                             true,
		`"value":"\ufffd\u0001\u00e9"`:              true,
		`"key":"\u0000?","value":"v"`:               true,
		`"headers":[{"key":"h","value":"\u0000?"}]`: true,
		`"value":"caf?\r\n\t\u001b[0m"`:             false,
		`"key":"\u0000\u0001","value":"?"`:          false,
		`"value":"\\u0001?"`:                        false,
	} {
		fields = strings.ReplaceAll(fields, "?", "\ufffd")
		line := `{"topic":"t",` + fields + `,"timestamp":5,"partition":0,"offset":0}`
		if got := parseAs(&Syntax{Format: JSONL}, line); strings.Contains(got, "bytes are lost") != isLost {
			t.Errorf("%s: got %s", line, got)
		}
		for _, got := range []string{parseAs(&Syntax{Format: JSONL, Force: true}, line), parseAs(&Syntax{Format: JSONL}, "{"+fields+"}")} {
			if strings.Contains(got, "bytes are lost") {
				t.Errorf("%s with Force, or from another program: got %s", line, got)
			}
		}
	}
}

// parseAs describes the record of a line, or returns its error.
func parseAs(s *Syntax, line string) string {
	var r ProducerRecord
	if err := new(Parser).ParseAs(s, []byte(line), &r); err != nil {
		return err.Error()
	}
	show := func(b []byte) []byte { return AppendJSONBytes(nil, b) }
	var headers []string
	for _, h := range r.Headers {
		headers = append(headers, fmt.Sprintf("%s=%s", show(h.Key), show(h.Value)))
	}
	return fmt.Sprintf("%d %s %s %s", r.Timestamp, show(r.Key), show(r.Value), headers)
}
