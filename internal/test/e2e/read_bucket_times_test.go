package e2e

import (
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/partition"
)

// TestReadBucketTimeRange: in a bucket, a range of times has its late records, unless --grace ends it before them.
func TestReadBucketTimeRange(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	h := newHandMirror(t)
	log := h.addTopic("a", 1)[0]
	const until = 1700000000000
	for _, r := range []struct {
		timestamp int64
		value     string
	}{{until - 2, "punctual"}, {until + 1000, "later"}, {until - 1, "late"}} {
		var fetched partition.Fetched
		h.check(fetched.Parse(testbatch.Values(t, log.EndOffset(), r.timestamp, r.value)))
		h.check(log.AppendFetched(&fetched))
	}
	h.commit()
	h.run(`klogfs mount --daemon $B m
		echo whole $(cat m/a-0/time/..1700000000000 m/topics/a/time/..1700000000000)
		klogfs umount m
		klogfs mount --daemon --grace 1s $B m
		echo ended $(cat m/a-0/time/..1700000000000 m/topics/a/time/..1700000000000)
		klogfs umount m`,
		`(?m)^whole punctual late punctual late$`, `(?m)^ended punctual punctual$`)
}
