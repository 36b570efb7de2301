package promises

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"regexp"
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
		addMetrics(t, now, s.name, m.read("metrics"))
		m.stop()
	}
	addMetrics(t, now, "serve", metricsOfServe(t, dir))
	hold(t, "metrics.txt", now)
}

func addMetrics(t *testing.T, now facts, source string, text []byte) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	check(t, err)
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
			now.add("%s: %s{%s} %s", source, name, strings.Join(labels, ","), strings.ToLower(family.GetType().String()))
		}
	}
}

func metricsOfServe(t *testing.T, dir string) (page []byte) {
	p := current.start(t, dir, "klogfs serve --listen 127.0.0.1:0 --metrics-listen 127.0.0.1:0 "+brokerMount.arguments)
	p.until(func() error {
		url := regexp.MustCompile(`url=(http://\S+/metrics)`).FindStringSubmatch(p.log.String())
		if url == nil {
			return errors.New("the log has no address")
		}
		resp, err := http.Get(url[1])
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		page, err = io.ReadAll(resp.Body)
		return err
	})
	return page
}
