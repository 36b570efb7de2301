package coordinator

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"os"
	"strings"
	"testing"
)

// goldens returns records of each type and version with their JSON from Kafka's own
// converters: topic, key, JSON of the key, version, value, JSON of the value.
func goldens(tb testing.TB) [][]string {
	tb.Helper()
	f, err := os.Open("testdata/golden.tsv")
	if err != nil {
		tb.Fatal(err)
	}
	defer func() { _ = f.Close() }() // it was only read
	var all [][]string
	s := bufio.NewScanner(f)
	s.Buffer(nil, 1<<20)
	for s.Scan() {
		all = append(all, strings.Split(s.Text(), "\t"))
	}
	if s.Err() != nil || len(all) < 100 {
		tb.Fatalf("%d records, %v", len(all), s.Err())
	}
	return all
}

func unhex(tb testing.TB, s string) []byte {
	tb.Helper()
	b, err := hex.DecodeString(s)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

// decoders returns functions that return the same JSON as Kafka's converters.
func decoders(topic string) (keyFunc, valueFunc) {
	return func(key []byte) (string, bool) { return keyJSON(topic, key) },
		func(key, value []byte) (string, bool) { return valueJSON(topic, key, value) }
}

func TestGolden(t *testing.T) {
	for _, g := range goldens(t) {
		key, value := unhex(t, g[1]), unhex(t, g[4])
		keyOf, valueOf := decoders(g[0])
		got, ok := keyOf(key)
		if want := `","data":` + g[2] + "}"; !ok || !strings.HasSuffix(got, want) {
			t.Errorf("key %s is %s, %t, want %s", g[1], got, ok, want)
		}
		got, ok = valueOf(key, value)
		if want := `{"version":"` + g[3] + `","data":` + g[5] + "}"; !ok || got != want {
			t.Errorf("key %s value %s is %s, %t, want %s", g[1], g[4], got, ok, want)
		}
	}
}

// TestCut truncates records at each position. The decoders must reject them.
func TestCut(t *testing.T) {
	for _, g := range goldens(t) {
		key, value := unhex(t, g[1]), unhex(t, g[4])
		keyOf, valueOf := decoders(g[0])
		for i := range key {
			if got, ok := keyOf(key[:i]); ok {
				t.Errorf("key %s, truncated at %d, is decoded as %s", g[1], i, got)
			}
		}
		for i := range value {
			if got, ok := valueOf(key, value[:i]); ok {
				t.Errorf("value %s, truncated at %d, is decoded as %s", g[4], i, got)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	for i, g := range goldens(f) {
		if i%5 == 1 {
			f.Add(unhex(f, g[1]), unhex(f, g[4]))
		}
	}
	for i, p := range printed(f) {
		if i%5 == 1 && p[2] != "-" {
			f.Add(unhex(f, p[1]), unhex(f, p[2]))
		}
	}
	for _, c := range clusterRecords(f) {
		f.Add([]byte{}, unhex(f, c[0]))
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		if v, ok := ClusterValue(nil, value); ok && (!json.Valid([]byte(v)) || len(v) > 100+40*len(value)) {
			t.Errorf("%d bytes of cluster metadata become %d bytes of JSON: %s", len(value), len(v), v)
		}
		for _, topic := range []string{offsets, transactions, shares} {
			keyOf, valueOf := printers(topic)
			k, ok1 := keyOf(key)
			v, ok2 := valueOf(key, value)
			const maxGrowth = 40 // bytes of JSON for one byte: a field with its name
			if ok1 && !json.Valid([]byte(k)) || ok2 && !json.Valid([]byte(v)) {
				t.Errorf("invalid JSON: %s %s", k, v)
			}
			if ok1 && len(k) > 100+maxGrowth*len(key) || ok2 && len(v) > 200+maxGrowth*len(value)+maxGrowth*len(key) {
				t.Errorf("a key of %d bytes becomes %d bytes of JSON, a value of %d bytes becomes %d", len(key), len(k), len(value), len(v))
			}
		}
		if c, ok := ParseOffsetCommit(key, value); ok && len(c.Group)+len(c.Topic)+len(c.Metadata) > len(key)+len(value) {
			t.Errorf("%+v", c)
		}
	})
}
