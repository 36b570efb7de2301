// Package status describes how far a mirror is behind its cluster. The mirror writes that to a file, and mounts of
// the mirror read it.
package status

import (
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"klogfs/internal/base/metric"
	"klogfs/internal/kafka/quota"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// Status is the content of layout.MirrorStatusFile.
type Status struct {
	Summary
	// Partitions has the partitions that are being copied, by name.
	Partitions map[string]Partition `json:"partitions"`
}

// Summary describes the whole mirror.
type Summary struct {
	ClusterID string      `json:"clusterId"`
	Keep      layout.Keep `json:"keep"`
	Running   bool        `json:"running"`
	Updated   time.Time   `json:"updated"`
	// CaughtUp is set once all records were copied that the cluster had when the mirror started.
	CaughtUp bool `json:"caughtUp"`
	// Lag has the sums of records and bytes of all partitions, and their largest time.
	Lag
	// What has happened since the start: the bytes that were copied, the offsets that the cluster deleted before they
	// were copied, and the offsets that were removed because the cluster has lost them.
	CopiedBytes      int64 `json:"copiedBytes"`
	MissedOffsets    int64 `json:"missedOffsets"`
	TruncatedOffsets int64 `json:"truncatedOffsets"`
	// Problems has what keeps the mirror from copying.
	Problems []string `json:"problems"`
	// Quotas has those that brokers have enforced since the start. They slow the mirror down, but are no problems.
	Quotas quota.List `json:"quotas,omitempty"`
}

// Lag tells how far a copy is behind.
type Lag struct {
	// Records is the number of offsets up to the last known end of the leader's log, and Bytes an estimate of their size.
	Records int64 `json:"lagRecords"`
	Bytes   int64 `json:"lagBytes"`
	// Seconds is the age from which on all records are in the copy. It also grows while the leader doesn't answer.
	Seconds float64 `json:"lagSeconds"`
}

// Seconds returns a duration in seconds, rounded to tenths.
func Seconds(d time.Duration) float64 { return math.Round(max(d, 0).Seconds()*10) / 10 }

// Duration returns Seconds.
func (l Lag) Duration() time.Duration { return time.Duration(l.Seconds * float64(time.Second)) }

// Partition describes the copy of a partition.
type Partition struct {
	// LogEndOffset is the end of the copy. HighWatermark is the leader's, or −1 until it has answered.
	LogEndOffset  int64 `json:"logEndOffset"`
	HighWatermark int64 `json:"highWatermark"`
	Lag
	// Missed has the offsets that the cluster deleted before they were copied, also in earlier runs.
	Missed []layout.OffsetRange `json:"missed,omitempty"`
	// Error is the reason if the partition isn't being copied.
	Error string `json:"error,omitempty"`
}

// Reader reads the status of a mirror that another process writes. It is safe for concurrent use.
type Reader struct {
	// Dir is the log directory.
	Dir string

	mu   sync.Mutex
	last *Status
	read time.Time
}

// Read returns the status, which the caller must not change. If the mirror has stopped or hangs, the time since its
// last update is added to the lag.
func (r *Reader) Read() *Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.read) > time.Second {
		var err error
		if r.last, err = read(r.Dir); err != nil {
			r.last = &Status{Summary: Summary{Problems: []string{fmt.Sprintf("the lag is unknown: %v", err)}}}
		}
		r.read = time.Now()
	}
	return r.last
}

func read(dir string) (*Status, error) {
	const hanging = time.Minute
	file, err := layout.ReadFile(disk.OS{}, filepath.Join(dir, layout.MirrorStatusFile))
	if err != nil {
		return nil, err
	}
	var s Status
	if err := json.Unmarshal(file, &s); err != nil {
		return nil, err
	}
	age := time.Since(s.Updated)
	locked, err := disk.OS{}.Locked(filepath.Join(dir, logdir.LockFile)) // if that is unknown, the age decides
	if s.Running = s.Running && age < hanging && (locked || err != nil); s.Running {
		return &s, nil
	}
	quota.End(s.Quotas)
	s.Seconds = Seconds(s.Duration() + age)
	for name, p := range s.Partitions {
		p.Seconds = Seconds(p.Duration() + age)
		s.Partitions[name] = p
	}
	return &s, nil
}

// Collect sends the metrics of a mirror.
func (s *Status) Collect(to metric.To) {
	running := int64(0)
	if s.Running {
		running = 1
	}
	to.Gauge("klogfs_mirror_running", "1 if the mirror runs, otherwise 0.", running)
	to.Gauge("klogfs_mirror_problems", "Problems that keep the mirror from copying.", int64(len(s.Problems)))
	to.Counter("klogfs_mirror_copied_bytes_total", "Copied bytes.", s.CopiedBytes)
	to.Counter("klogfs_mirror_missed_offsets_total", "Offsets that the cluster deleted before they were copied.", s.MissedOffsets)
	to.Counter("klogfs_mirror_truncated_offsets_total", "Copied offsets that the cluster has lost.", s.TruncatedOffsets)
	quota.Collect(to, "klogfs_mirror_quota_wait_seconds_total", s.Quotas)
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
