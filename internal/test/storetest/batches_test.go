package storetest

import (
	"testing"
	"time"

	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// now returns the time in milliseconds since 1970.
func now() int64 { return time.Now().UnixMilli() }

// memBroker creates the log directory /logs of a broker in memory. It has a partition p-0 with these
// segments, by base offset.
func memBroker(t testing.TB, segments map[int64][]byte) *memdisk.Disk {
	t.Helper()
	d := memdisk.New()
	if err := d.Mkdir("/logs/p-0"); err != nil {
		t.Fatal(err)
	}
	if err := layout.WriteFile(d, "/logs/"+layout.MetaPropertiesFile, nil, true); err != nil {
		t.Fatal(err)
	}
	for base, content := range segments {
		writeSegment(t, d, base, layout.SuffixLog, content)
	}
	return d
}

// writeSegment writes a file of a segment of a memBroker.
func writeSegment(t testing.TB, d *memdisk.Disk, base int64, suffix string, content []byte) {
	t.Helper()
	if err := layout.WriteFile(d, "/logs/p-0/"+layout.SegmentFile(base, suffix), content, true); err != nil {
		t.Fatal(err)
	}
}
