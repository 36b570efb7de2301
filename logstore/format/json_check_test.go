package format

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func compareCheck(t *testing.T, b []byte) {
	var compact bytes.Buffer
	want := utf8.Valid(b) && json.Compact(&compact, b) == nil && !IsTooDeep(b)
	for _, c := range []*JSONChecker{{}, afterObject(), NewJSONChecker()} {
		for range 2 { // the second time, it knows the names
			if valid := c.Check(b); valid != want || valid && c.hasBreaks != bytes.ContainsAny(b, "\t\r\n") {
				t.Fatalf("%.200q: valid is %v, and hasBreaks is %v", b, valid, c.hasBreaks)
			}
			if want && c.HasMembers() {
				compareMembers(t, c, b)
			}
		}
	}
}

// object has each kind of member that a checker expects again, and others between them.
const object = `{"id":12345678901,"a name of 27 bytes, and more": "text", "price": 12.50,"a":{"id":1},"n":null,"t":true,"zero":0,` +
	`"a name that is too long to be compared":1,"\u0069d":7,"e":1e5,"é":"é","id":2.125,"last":1750000000000}`

func afterObject() *JSONChecker {
	c := NewJSONChecker()
	c.Check([]byte(object))
	return c
}

// compareMembers checks that Find gives the values that the standard library gives.
func compareMembers(t *testing.T, c *JSONChecker, b []byte) {
	var want map[string]json.RawMessage
	if json.Unmarshal(b, &want) != nil {
		return // it is no object
	}
	for name, value := range want {
		if at, exists := c.Find(b, name); !exists || !bytes.HasPrefix(b[at:], value) {
			t.Fatalf("%.200q: Find gives %d, %v for %q", b, at, exists, name)
		}
	}
	if _, exists := c.Find(b, "price"); exists != (want["price"] != nil) {
		t.Fatalf("%.200q: Find gives %v for the price", b, exists)
	}
}

// FuzzIsJSON checks that the fast check agrees with the standard library. Saved sizes depend on that.
func FuzzIsJSON(f *testing.F) {
	for _, seed := range []string{
		"", " ", "1", " 1 ", "-", "-0", "01", "1.", "1.5e+3", "1e", "1E5", ".5", "+1", "1 2", "true", "tru", "nul", "null\n", "\fnull", "null\x00",
		`""`, `"\u00e9"`, `"\u00g9"`, `"\ud800"`, `"\x"`, `"\/"`, "\"\t\"", "\"\x7f\"", "\"\xff\"", `"`, `"\`, "\ufeff1",
		"[]", "[1,]", "[,1]", "[1 2]", "{}", `{"a":1,}`, `{"a"}`, `{1:2}`, `{"a":{"b":[1,{"c":null}]}}`, "]", "{]",
		strings.Repeat("[", MaxDepth) + strings.Repeat("]", MaxDepth), strings.Repeat("[", MaxDepth+1) + strings.Repeat("]", MaxDepth+1),
		strings.Repeat("[", 1<<20), object, "{" + strings.Repeat(`"name":1,`, mostMembers-1) + `"z":2}`, "{\n\"id\":12345678,\n\"b\":23456789}",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(compareCheck)
}

// TestCheckJSONTokens checks all short sequences of tokens.
func TestCheckJSONTokens(t *testing.T) {
	var extend func(b []byte, left int)
	extend = func(b []byte, left int) {
		if compareCheck(t, b); left > 0 {
			for _, token := range []string{"{", "}", "[", "]", ",", ":", `""`, `"":`, "1", " "} {
				extend(append(b, token...), left-1)
			}
		}
	}
	extend(nil, 5)
}

// TestCheckJSONChanges replaces and inserts each byte at each position of a document, and cuts it there.
func TestCheckJSONChanges(t *testing.T) {
	checkChanges(t, []byte(`{"a long name":[-0.5e+10,120,true,false,null,{},[]],"é\n\u00e9\\":{"b":"€ and more","":[1E2]},"c":"d"}`))
	checkChanges(t, []byte(object))
}

func checkChanges(t *testing.T, b []byte) {
	for at := range b {
		compareCheck(t, b[:at])
		compareCheck(t, slices.Concat(b[:at], b[at+1:]))
		for c := range 256 {
			compareCheck(t, slices.Concat(b[:at], []byte{byte(c)}, b[at:]))
			compareCheck(t, slices.Concat(b[:at], []byte{byte(c)}, b[at+1:]))
		}
	}
}
