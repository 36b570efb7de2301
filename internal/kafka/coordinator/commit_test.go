package coordinator

import (
	"bytes"
	"path/filepath"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// TestCommitsAreTheBrokers decodes the commits that a broker wrote, and encodes them again.
// The bytes must be the same.
func TestCommitsAreTheBrokers(t *testing.T) {
	dirs, err := filepath.Glob(filepath.Join(fixture.Unpack(t, "logs"), "__consumer_offsets-*"))
	if err != nil {
		t.Fatal(err)
	}
	n, tombstones := 0, 0
	for _, dir := range dirs {
		records(t, dir, func(r batch.Record) {
			c, ok := ParseOffsetCommit(r.Key, r.Value)
			if !ok {
				return
			}
			n++
			if c.Tombstone {
				tombstones++
			}
			if !bytes.Equal(c.Key(), r.Key) || !bytes.Equal(c.Value(), r.Value) {
				t.Errorf("%+v\nis   %x %x\nwant %x %x", c, c.Key(), c.Value(), r.Key, r.Value)
			}
			if !c.Tombstone && c.TopicID == [16]byte{} {
				t.Errorf("%+v has no topic ID", c)
			}
		})
	}
	if n < 10 {
		t.Errorf("%d commits, %d tombstones", n, tombstones)
	}
}
