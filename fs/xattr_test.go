package fs

import (
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/logstore/record"
)

// TestXattrsStayWithinBounds checks that attributes respect the kernel's limits. Otherwise, copying the file would fail. A
// value may have 64 KiB, and so may all names together. Attributes beyond that are missing; offset/<n>.json has their content.
func TestXattrsStayWithinBounds(t *testing.T) {
	r := &record.Record{Key: make([]byte, maxXattrBytes+1), Value: []byte("v")}
	for range 5000 {
		r.Headers = append(r.Headers, batch.RecordHeader{Key: []byte(strings.Repeat("n", 300)), Value: []byte("x")})
	}
	names := map[string]bool{}
	list := 0
	for _, x := range recordXattrs(r) {
		if len(x.name) > maxXattrName || len(x.value) > maxXattrBytes || names[x.name] {
			t.Errorf("attribute %.40s has a name of %d bytes and a value of %d", x.name, len(x.name), len(x.value))
		}
		names[x.name] = true
		list += len(x.name) + 1
	}
	if list > maxXattrBytes || len(names) < 200 {
		t.Errorf("%d attributes have names of %d bytes in total", len(names), list)
	}
	if names[xattrPrefix+"key"] {
		t.Error("the key exceeds the limit for values, but has an attribute")
	}
}
