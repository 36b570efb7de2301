package coordinator

import (
	"os"
	"strings"
	"testing"
)

// clusterRecords returns records of __cluster_metadata of each type and version with random
// values, and their JSON from Kafka's own converters.
func clusterRecords(tb testing.TB) [][]string {
	tb.Helper()
	b, err := os.ReadFile("testdata/cluster.tsv")
	if err != nil {
		tb.Fatal(err)
	}
	var all [][]string
	for line := range strings.Lines(string(b)) {
		all = append(all, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
	}
	return all
}

func TestClusterRecords(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range clusterRecords(t) {
		record, want := c[0], c[1]
		value := unhex(t, record)
		got, ok := ClusterValue(nil, value)
		if !ok || got != want {
			t.Errorf("%s is\n%s, want\n%s", record, got, want)
		}
		kind, _, _ := strings.Cut(want, `"data"`)
		seen[kind] = true
		for n := range value {
			if got, ok := ClusterValue(nil, value[:n]); ok {
				t.Errorf("the first %d bytes of %s are decoded as %s", n, record, got)
			}
		}
		if got, ok := ClusterValue(nil, append(value, 0)); ok {
			t.Errorf("%s with an additional byte is decoded as %s", record, got)
		}
	}
	versions := 0
	for k := range schemas() {
		if k.topic == cluster {
			versions++
		}
	}
	if len(seen) != versions || versions == 0 {
		t.Errorf("the test has records of %d types and versions, want %d", len(seen), versions)
	}
}
