package remote

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

// TestClusterMetricsAreDocumented compares docs/monitoring.md with the metrics of a cluster's mount.
func TestClusterMetricsAreDocumented(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(newFakeCluster().open(t, source.Options{}).s.can.Metrics)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var exported []string
	for _, family := range families {
		exported = append(exported, family.GetName())
	}
	page, err := os.ReadFile(filepath.Join(fixture.Root(t), "docs", "monitoring.md"))
	if err != nil {
		t.Fatal(err)
	}
	documented := regexp.MustCompile(`klogfs_cluster_\w+`).FindAllString(string(page), -1)
	if slices.Sort(documented); !slices.Equal(documented, exported) {
		t.Errorf("the page has %q, and the mount %q", documented, exported)
	}
}
