package schema

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// TestResolve checks the order of references, and their limits.
func TestResolve(t *testing.T) {
	chain := func(n int) map[string]string {
		links := map[string]string{"root": "1", strconv.Itoa(n): ""}
		for i := 1; i < n; i++ {
			links[strconv.Itoa(i)] = strconv.Itoa(i + 1)
		}
		return links
	}
	for _, c := range []struct {
		name  string
		links map[string]string // the names that each schema refers to
		size  int               // of each text
		want  string            // the end of the names or of the error
	}{
		{"none", map[string]string{"root": ""}, 1, "[]"},
		{"diamond", map[string]string{"root": "b c", "b": "d", "c": "d", "d": ""}, 1, "[d b c]"},
		{"cycle", map[string]string{"root": "a", "a": "b", "b": "a b"}, 1, "[b a]"},
		{"missing", map[string]string{"root": "a", "a": "b"}, 1, `reference "b": not found`},
		{"most references", chain(MaxReferences), 1, " 3 2 1]"},
		{"too many references", chain(MaxReferences + 1), 1, "more than 500 references"},
		{"largest", map[string]string{"root": ""}, MaxSize, "[]"},
		{"too large", map[string]string{"root": ""}, MaxSize + 1, "bytes with its references"},
		{"too large with references", map[string]string{"root": "a b", "a": "c", "c": ""}, MaxSize / 3, "bytes with its references"},
	} {
		text := strings.Repeat("x", c.size)
		find := func(name string) (Registered[string], error) {
			names, ok := c.links[name]
			r := Registered[string]{Text: text}
			for name := range strings.FieldsSeq(names) {
				r.Links = append(r.Links, Link[string]{name, name})
			}
			if !ok {
				return r, ErrNotFound
			}
			return r, nil
		}
		root, _ := find("root")
		s, err := root.Resolve(find)
		got := fmt.Sprint(err)
		if err == nil {
			names := []string{}
			for _, r := range s.References {
				names = append(names, r.Name)
			}
			got = fmt.Sprint(s.Type, names)
		}
		if !strings.HasSuffix(got, c.want) || err == nil && s.Type != Avro || errors.Is(err, ErrNotFound) != (c.name == "missing") {
			t.Errorf("%s: %.200s, want %s", c.name, got, c.want)
		}
	}
}

// TestSumAndEqual checks that each part of a schema counts, and where it ends.
func TestSumAndEqual(t *testing.T) {
	all := []Schema{
		{Type: Avro, Text: "a", References: nil},
		{Type: JSON, Text: "a", References: nil},
		{Type: Avro, Text: "b", References: nil},
		{Type: Avro, Text: "a", References: []Reference{{"n", "t"}}},
		{Type: Avro, Text: "a", References: []Reference{{"n", "u"}}},
		{Type: Avro, Text: "a", References: []Reference{{"nt", ""}}},
	}
	for i, a := range all {
		for j, b := range all {
			if a.Equal(&b) != (i == j) || (a.Sum() == b.Sum()) != (i == j) {
				t.Errorf("%+v and %+v: Equal is %t", a, b, a.Equal(&b))
			}
		}
	}
}

// Caches on disk that earlier releases have written stay valid.
func TestSumIsStable(t *testing.T) {
	s := Schema{Type: Avro, Text: "a", References: []Reference{{"n", "t"}}}
	if s.Sum() != sha256.Sum256([]byte(`{"AVRO" "a" [{"n" "t"}]}`)) {
		t.Error("the sum has changed")
	}
}
