package avro

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// roundTrip checks that what the decoder prints for a payload gives the same value again. It returns the new payload.
func (c codec) roundTrip(t testing.TB, data []byte, debezium bool) []byte {
	t.Helper()
	text, branches, err := c.decode(data, debezium)
	if err != nil {
		t.Fatal(err)
	}
	if plain := decode(c.Decoder, data); !debezium && plain != text {
		t.Fatalf("got %.500s with a variant, and %.500s without", text, plain)
	}
	out, err := c.encode(t, text, branches...)
	if err != nil {
		t.Fatalf("%.500s with %v: %v", text, branches, err)
	}
	again, branchesAgain, err := c.decode(out, debezium)
	if err != nil || again != text || !slices.Equal(branches, branchesAgain) {
		t.Fatalf("%v:\n got %.500s %v\nwant %.500s %v", err, again, branchesAgain, text, branches)
	}
	return out
}

// A generator makes schemas with few names, so that branches are often alike, and names often look like tags.
type generator struct {
	r       *rand.Rand
	defined []string
	names   int
}

var scalars = []string{
	`"null"`, `"boolean"`, `"int"`, `"long"`, `"float"`, `"double"`, `"bytes"`, `"string"`, `"int"`, `"string"`,
	`{"type":"bytes","logicalType":"decimal","precision":300,"scale":2}`, typed("bytes", "big-decimal"),
	connect("int", "Date"), connect("long", "NanoTime"), connect("long", "MicroTimestamp"), variableScale,
}

func (g *generator) name() string {
	g.names++
	return fmt.Sprint(pick(g.r, "x.", "y."), "T", g.names)
}

func (g *generator) schema(depth int) string {
	if depth == 0 || g.r.IntN(2) == 0 {
		return g.branch(depth)
	}
	branches := make([]string, 1+g.r.IntN(4))
	for i := range branches {
		branches[i] = g.branch(depth)
	}
	return union(branches...)
}

func (g *generator) branch(depth int) string {
	switch n := g.r.IntN(6 + 7*min(depth, 1)); {
	case n < 3:
		return pick(g.r, scalars...)
	case n == 3:
		name := pick(g.r, slices.Sorted(maps.Keys(timeTypes))...)
		return typed(primitives[timeTypes[name].base], name)
	case n == 4:
		return fmt.Sprintf(`{"type":"enum","name":%q,"symbols":[%s]}`, g.name(), pick(g.r, `"a"`, `"a","b"`, `"NaN"`))
	case n == 5:
		return fmt.Sprintf(`{"type":"fixed","name":%q,"size":%s}`, g.name(), pick(g.r, "0", "3", `16,"logicalType":"uuid"`,
			`12,"logicalType":"duration"`, `9,"logicalType":"decimal","precision":21,"scale":3`))
	case n == 6:
		return array(g.schema(depth - 1))
	case n == 7:
		return mapOf(g.schema(depth - 1))
	case n == 8 && len(g.defined) > 0: // the array ends a recursion
		return array(fmt.Sprintf("%q", pick(g.r, g.defined...)))
	}
	return g.record(depth)
}

func (g *generator) record(depth int) string {
	name := pick(g.r, g.name(), g.name(), g.name(), ".a", ".base64")
	if slices.Contains(g.defined, name) {
		name = g.name()
	}
	g.defined = append(g.defined, name)
	var fields []string
	for _, field := range []string{"a", "b", pick(g.r, "base64", "map", "string", "a b")} {
		if g.r.IntN(2) == 0 {
			fields = append(fields, fmt.Sprintf(`{"name":%q,"type":%s%s}`, field, g.schema(depth-1), pick(g.r, "", "", `,"default":0`)))
		}
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

// unwritable matches what the decoder prints but can't be written back: a map key that wasn't UTF-8, and the generator's
// fixed decimal above its precision.
var unwritable = regexp.MustCompile(`\x{FFFD}|\d{19}\.\d{3}"`)

// TestRoundTrip starts from payloads in any valid spelling.
func TestRoundTrip(t *testing.T) {
	generate(t, func(c codec, l library, r *rand.Rand) bool {
		data, debezium := randomPayload(r, l.root), r.IntN(2) == 0
		if text, _, err := c.decode(data, debezium); err != nil || unwritable.MatchString(text) {
			return false
		}
		l.compare(t, c.roundTrip(t, data, debezium))
		return true
	})
}

// TestSameBytes starts from payloads as Java writes them. Equal bytes show that the encoder has found each branch.
func TestSameBytes(t *testing.T) {
	generate(t, func(c codec, l library, r *rand.Rand) bool {
		data := appendCanonical(nil, r, l.root, 0)
		if out := c.roundTrip(t, data, r.IntN(2) == 0); !bytes.Equal(out, data) {
			t.Fatalf("%s:\n got %x\nwant %x", decode(c.Decoder, data), out, data)
		}
		return true
	})
}

// generate calls check for many schemas. That returns false if it has skipped its payload.
func generate(t *testing.T, check func(codec, library, *rand.Rand) bool) {
	const schemas, payloads = 1500, 10
	var text string
	defer func() {
		if t.Failed() {
			t.Log(text)
		}
	}()
	r, checked := fixture.Rand(1), 0
	for range schemas {
		text = (&generator{r: r}).schema(1 + r.IntN(3))
		c := newCodec(t, text)
		if d, ok := c.Decoder.(*decoder); ok {
			l := newLibrary(t, d)
			for range payloads {
				if check(c, l, r) {
					checked++
				}
			}
		}
	}
	if t.Logf("checked %d payloads", checked); checked < schemas*payloads/2 {
		t.Error("most payloads were skipped")
	}
}
