package value

import (
	"fmt"
	"strings"
	"testing"
)

// dump shows the kinds, names and texts in a value.
func dump(v *Value) string {
	if v.Kind < Array {
		return fmt.Sprintf("%d:%s", v.Kind, v.Text)
	}
	var children []string
	for i := range v.Children {
		children = append(children, string(v.Children[i].Name)+"="+dump(&v.Children[i]))
	}
	return fmt.Sprintf("%d:%v", v.Kind, children)
}

// check compares a result, or the start of an error after "error: ".
func check(t *testing.T, text string, result any, err error, want string) {
	t.Helper()
	got := fmt.Sprint(result)
	if err != nil {
		got = "error: " + err.Error()
	}
	if got != want && (!strings.HasPrefix(want, "error: ") || !strings.HasPrefix(got, want)) {
		t.Errorf("%.60s:\n got %.200s\nwant %.200s", text, got, want)
	}
}

// TestParse uses one parser for all texts, so that each follows values and errors.
func TestParse(t *testing.T) {
	var p Parser
	for _, test := range []struct{ text, want string }{
		{`null`, "0:null"},
		{" -1.50e3 \r\n", "2:-1.50e3"},
		{`{"a":1,"a":2}`, `error: byte 8: duplicate field "a"`},
		{`{ "a" : [true, "x\ty", {}], "\u00e9": "", "": [[1],[2]] }`, "5:[a=4:[=1:true =3:x\ty =5:[]] é=3: =4:[=4:[=2:1] =4:[=2:2]]]"},
		{``, "error: the line has no JSON value"},
		{` `, "error: the line has no JSON value"},
		{`{"a":`, "error: the line ends within the JSON value"},
		{`[`, "error: the line ends within the JSON value"},
		{`"a`, "error: the line ends within the JSON value"},
		{`1 2`, "error: byte 3: text after the JSON value"},
		{`[1}`, "error: byte 3: invalid JSON"},
		{`[1,]`, "error: byte 3: invalid JSON"},
		{`{1:2}`, "error: byte 2: invalid JSON"},
		{`{[]:2}`, "error: byte 2: invalid JSON"},
		{`{"a"}`, "error: byte 5: invalid JSON"},
		{"\"\xff\"", "error: byte 2: invalid JSON"},
		{`"\ud800 and more"`, "error: byte 2: invalid JSON"},
		{strings.Repeat("[", maxDepth+1), "error: it is nested more than 256 levels deep"},
		{"[" + strings.Repeat("0,", maxValues) + "0]", "error: it has more than 1048576 fields and elements"},
		{`"last"`, "3:last"},
	} {
		text, got := []byte(test.text), ""
		v, err := p.Parse(text)
		if err == nil {
			if got = dump(v); string(v.Raw) != strings.TrimSpace(test.text) {
				t.Errorf("%s: Raw is %s", test.text, v.Raw)
			}
		}
		if check(t, test.text, got, err, test.want); string(text) != test.text {
			t.Errorf("%.60s: the text has changed", test.text)
		}
	}
	if !p.Large() || new(Parser).Large() {
		t.Error("only a parser that had many values is large")
	}
}

// TestParseGrows checks values whose memory the parser has outgrown.
func TestParseGrows(t *testing.T) {
	var elements []string
	for i := range 1000 {
		elements = append(elements, fmt.Sprintf(`{"\t%d":"\n%[1]d"}`, i))
	}
	v := parse(t, "["+strings.Join(elements, ",")+"]")
	for i := range elements {
		if m := v.Children[i].Member(fmt.Sprint("\t", i)); m == nil || !m.Is(fmt.Sprint("\n", i)) {
			t.Fatalf("element %d is %q", i, dump(&v.Children[i]))
		}
	}
	if v.Member("") != nil {
		t.Error("an array has a member")
	}
}

func parse(t *testing.T, text string) *Value {
	t.Helper()
	v, err := new(Parser).Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return v
}
