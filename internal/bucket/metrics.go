package bucket

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"klogfs/internal/base/metric"
)

func (d *Disk) isReachable() bool { return !d.cannotLook.Load() && !d.blocks.HasOutage() }

// Metrics adds the metric of the bucket to others. Those may read the bucket, so they are cut short if they wait for it in an outage.
func (d *Disk) Metrics(others metric.Collector) metric.Collector {
	return func(to metric.To) {
		collected := make(chan prometheus.Metric)
		go func() {
			defer close(collected)
			others(collected)
		}()
		d.forward(collected, to)
		var reachable int64
		if d.isReachable() {
			reachable = 1
		}
		to.Gauge("klogfs_bucket_reachable", "1 if the bucket can be read, otherwise 0.", reachable)
	}
}

// forward passes metrics on until they end, or until they stall during an outage.
func (d *Disk) forward(from <-chan prometheus.Metric, to metric.To) {
	for {
		select {
		case m, ok := <-from:
			if !ok {
				return
			}
			to <- m
		case <-time.After(2 * time.Second):
			if !d.isReachable() {
				go discard(from)
				return
			}
		}
	}
}

func discard(late <-chan prometheus.Metric) {
	for range late { // their collector must be able to end
	}
}
