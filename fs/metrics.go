package fs

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"klogfs/internal/base/metric"
)

// newRegistry returns the metrics of a mount, of this process and of the store.
func newRegistry(store, requests metric.Collector) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	process := collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})
	registry.MustRegister(collectors.NewGoCollector(), process, collectors.NewBuildInfoCollector(), requests)
	if store != nil {
		registry.MustRegister(store)
	}
	return registry
}

// Metrics returns the metrics of the mount, its store and this process.
func (m *Mount) Metrics() prometheus.Gatherer { return m.registry }

// metricsFile is the metrics as text. The text is generated at most once a second, so that stat
// shows the size of what is read next, and costs nothing.
type metricsFile struct {
	registry *prometheus.Registry

	mu   sync.Mutex
	last content
}

func (f *metricsFile) content(context.Context) (content, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	if now.Sub(f.last.modified) < time.Second {
		return f.last, nil
	}
	families, err := f.registry.Gather()
	if err != nil {
		return content{}, err
	}
	var text bytes.Buffer
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(&text, family); err != nil {
			return content{}, err
		}
	}
	f.last = content{text.Bytes(), now}
	return f.last, nil
}
