package promises

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// TestMetrics holds the names, types and labels of klogfs's own metrics.
func TestMetrics(t *testing.T) {
	dir, now := workDir(t), facts{}
	for _, s := range []source{storeMount, brokerMount, mirrorMount, clusterMount(t)} {
		m := current.mount(t, dir, s.arguments)
		// The metric for errors appears with the first one.
		if err := reading(m.path("missing")); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("read a missing file: %v", err)
		}
		parser := expfmt.NewTextParser(model.UTF8Validation)
		families, err := parser.TextToMetricFamilies(bytes.NewReader(m.read("metrics")))
		check(t, err)
		m.stop()
		for name, family := range families {
			if !strings.HasPrefix(name, "klogfs_") {
				continue
			}
			for _, metric := range family.GetMetric() {
				var labels []string
				for _, label := range metric.GetLabel() {
					labels = append(labels, label.GetName())
				}
				slices.Sort(labels)
				now.add("%s: %s{%s} %s", s.name, name, strings.Join(labels, ","), strings.ToLower(family.GetType().String()))
			}
		}
	}
	hold(t, "metrics.txt", now)
}
