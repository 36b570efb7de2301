// Package metric lets a Prometheus collector name and describe each metric where it sends its value.
package metric

import (
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// A Collector is a prometheus.Collector that calls a function at each scrape.
type Collector func(To)

// Describe does nothing: some metrics exist only once they have occurred.
func (Collector) Describe(chan<- *prometheus.Desc) {}

// Collect sends the metrics.
func (c Collector) Collect(ch chan<- prometheus.Metric) { c(ch) }

// To receives metrics. Their labels are given as a name and a value each.
type To chan<- prometheus.Metric

// Gauge sends a value that can fall.
func (to To) Gauge(name, help string, v int64, labels ...string) {
	to.Send(prometheus.GaugeValue, name, help, float64(v), labels)
}

// Counter sends a value that only rises.
func (to To) Counter(name, help string, v int64, labels ...string) {
	to.Send(prometheus.CounterValue, name, help, float64(v), labels)
}

// Seconds sends a counter of time.
func (to To) Seconds(name, help string, nanoseconds int64) {
	to.Send(prometheus.CounterValue, name, help, float64(nanoseconds)/1e9, nil)
}

// descriptions has a *prometheus.Desc for each name.
var descriptions sync.Map

// Send sends any value.
func (to To) Send(kind prometheus.ValueType, name, help string, v float64, labels []string) {
	var names, values []string
	for label := range slices.Chunk(labels, 2) {
		names, values = append(names, label[0]), append(values, label[1])
	}
	desc, ok := descriptions.Load(name)
	if !ok {
		desc, _ = descriptions.LoadOrStore(name, prometheus.NewDesc(name, help, names, nil))
	}
	to <- prometheus.MustNewConstMetric(desc.(*prometheus.Desc), kind, v, values...)
}
