package status

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"klogfs/internal/base/metric"
	"klogfs/logstore/layout"
)

// Collect sends the metrics of a mirror.
func (s *Status) Collect(to metric.To) {
	running := int64(0)
	if s.Running {
		running = 1
	}
	to.Gauge("klogfs_mirror_running", "1 if the mirror runs, otherwise 0.", running)
	upToDate := int64(0)
	if !s.UpToDate.IsZero() {
		upToDate = s.UpToDate.Unix()
	}
	to.Gauge("klogfs_mirror_up_to_date_timestamp_seconds", "Time before which the mirror has every record, or 0 if it has never caught up.", upToDate)
	to.Gauge("klogfs_mirror_problems", "Problems that keep the mirror from copying.", int64(len(s.Problems)))
	to.Counter("klogfs_mirror_copied_bytes_total", "Copied bytes.", s.CopiedBytes)
	to.Counter("klogfs_mirror_missed_offsets_total", "Offsets that the cluster deleted before they were copied.", s.MissedOffsets)
	to.Counter("klogfs_mirror_truncated_offsets_total", "Copied offsets that the cluster has lost.", s.TruncatedOffsets)
	to.Counter("klogfs_mirror_set_aside_offsets_total", "Offsets that the cluster deleted early, and that were set aside.", s.SetAsideOffsets)
	s.Quotas.Collect(to, "klogfs_mirror_quota_wait_seconds_total")
	if s.Bucket != nil {
		s.Bucket.collect(to)
	}
	for name, p := range s.Partitions {
		tp, err := layout.ParseTopicPartition(name)
		if err != nil {
			to <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
			continue
		}
		labels := []string{"topic", tp.Topic, "partition", strconv.Itoa(int(tp.Partition))}
		to.Gauge("klogfs_mirror_lag_records", "Offsets of a partition that aren't copied yet.", p.Records, labels...)
		to.Gauge("klogfs_mirror_lag_bytes", "Estimated size of the records that aren't copied yet.", p.Bytes, labels...)
		to.Send(prometheus.GaugeValue, "klogfs_mirror_lag_seconds", "Age from which on all records of a partition are copied.", p.Seconds, labels)
	}
}

func (b *Bucket) collect(to metric.To) {
	committed := int64(0)
	if !b.LastCommit.IsZero() {
		committed = b.LastCommit.Unix()
	}
	to.Gauge("klogfs_mirror_last_commit_timestamp_seconds", "Time of the newest state in the bucket, or 0 before the first commit.", committed)
	to.Gauge("klogfs_mirror_spool_bytes", "Bytes that wait on the local disk to be uploaded.", b.SpoolBytes)
	to.Gauge("klogfs_mirror_spool_limit_bytes", "Size of the spool at which the mirror waits.", b.SpoolLimitBytes)
}
