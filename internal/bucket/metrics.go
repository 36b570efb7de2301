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
		for goesOn := true; goesOn; {
			select {
			case m := <-collected:
				goesOn = m != nil
				if goesOn {
					to <- m
				}
			case <-time.After(2 * time.Second):
				goesOn = d.isReachable()
			}
		}
		go func() {
			for range collected { //nolint:revive // these come too late
			}
		}()
		var reachable int64
		if d.isReachable() {
			reachable = 1
		}
		to.Gauge("klogfs_bucket_reachable", "1 if the bucket can be read, otherwise 0.", reachable)
	}
}
