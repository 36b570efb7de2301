package fs

import (
	"bytes"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/source/local"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
)

var noRequests = kernel.New(fuse.NewDefaultRawFileSystem(), nil, kernel.Options{}).Metrics.Collect

// TestMetricsOfAnyDirectory checks the metrics of a directory whose name is invalid in a label.
func TestMetricsOfAnyDirectory(t *testing.T) {
	d := memdisk.New()
	if err := d.Mkdir("/\xff"); err != nil {
		t.Fatal(err)
	}
	store, err := logstore.Open([]string{"/\xff"}, logstore.Options{Disk: d})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	f := metricsFile{registry: newRegistry(local.New(store).Can.Metrics, noRequests)}
	if c, err := f.content(t.Context()); err != nil || !bytes.Contains(c.data, []byte("klogfs_segments{log_dir=\"/\uFFFD\"} 0")) {
		t.Errorf("%v: %s", err, c.data)
	}
}

// BenchmarkMetrics measures a scrape of stores with 1 and 10,000 partitions. The text has the
// same length for both; only listing the partitions takes longer.
func BenchmarkMetrics(b *testing.B) {
	for name, partitions := range map[string]int32{"partitions=1": 1, "partitions=10000": 10_000} {
		b.Run(name, func(b *testing.B) {
			d := memdisk.New()
			if err := d.Mkdir("/logs"); err != nil {
				b.Fatal(err)
			}
			store, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: d})
			if err == nil {
				err = store.CreateTopic("t", partitions, nil)
			}
			if err != nil {
				b.Fatal(err)
			}
			registry := newRegistry(local.New(store).Can.Metrics, noRequests)
			b.ReportAllocs()
			for b.Loop() {
				f := metricsFile{registry: registry}
				c, err := f.content(b.Context())
				if err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(float64(len(c.data)), "bytes/scrape")
			}
			if err := store.Close(); err != nil {
				b.Fatal(err)
			}
		})
	}
}
