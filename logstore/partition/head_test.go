package partition

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// TestRetentionLeavesWhatComesMeanwhile checks that retention keeps records that are appended, and
// rolled, after it has found that all earlier ones can be deleted.
func TestRetentionLeavesWhatComesMeanwhile(t *testing.T) {
	s := openStore(t, "/log", options{disk: memdisk.New(), topic: map[string]string{"segment.bytes": "200"}})
	p := s.log(t, "t-0")
	put(t, p, "old")
	end := p.EndOffset()
	for i := range 10 {
		put(t, p, fmt.Sprint("new", i))
	}
	if from, err := p.rollAt(end); err != nil || from > end {
		t.Errorf("the log will start at %d, %v, and offset %d is new", from, err, end)
	}
}

// TestDeletionInRetention deletes a partition during retention and creates it again. The new one
// must lose nothing.
func TestDeletionInRetention(t *testing.T) {
	d := memdisk.New()
	s := openStore(t, "/log", options{disk: d, topic: map[string]string{"segment.bytes": "200", "file.delete.delay.ms": "0"}})
	old := s.log(t, "t-0")
	for i := range 10 {
		put(t, old, fmt.Sprint("old", i))
	}
	old.raiseLogStart(old.EndOffset())
	if err := errors.Join(old.Drop(), d.Rename("/log/t-0", "/log/deleted")); err != nil {
		t.Fatal(err)
	}
	p := s.log(t, "t-0")
	put(t, p, "new")
	_ = old.dropHead(1) // this may return an error, because the partition was deleted
	if _, err := d.Stat(p.Path(layout.SegmentFile(0, layout.SuffixLog))); err != nil {
		t.Errorf("the log of the new partition was deleted: %v", err)
	}
}

// TestRetainedSegments checks that retention deletes the same segments as Kafka.
//
// retention.ms deletes a segment whose newest record is older. Without timestamps, the age of the file counts.
// retention.bytes deletes a segment if the log has that size even without it. A segment below the log start is always
// deleted. Without delete in cleanup.policy, only that rule applies.
func TestRetainedSegments(t *testing.T) {
	t.Parallel()
	const now = testNow
	for _, test := range []struct {
		name   string
		config map[string]string
		ages   []int64 // of the segments, one record each; below 0 in the future
		start  int64   // the log start that was moved before
		want   []int64
	}{
		{"nothing is old", map[string]string{"retention.ms": "1000"}, []int64{900, 500, 0}, 0, []int64{0, 1, 2}},
		{"the oldest goes", map[string]string{"retention.ms": "1000"}, []int64{5000, 900, 0}, 0, []int64{1, 2}},
		{"one that is not old keeps those behind it", map[string]string{"retention.ms": "1000"}, []int64{5000, 900, 5000, 0}, 0, []int64{1, 2, 3}},
		{"a future timestamp pins (KAFKA-20609)", map[string]string{"retention.ms": "1000"}, []int64{now - 4102444800000, 5000, 5000}, 0, []int64{0, 1, 2}},
		{"never", map[string]string{"retention.ms": "-1"}, []int64{5000, 5000, 5000}, 0, []int64{0, 1, 2}},
		{"all, the active one too", map[string]string{"retention.ms": "1000"}, []int64{5000, 5000, 5000}, 0, []int64{3}},
		{"size keeps at least its bytes", map[string]string{"retention.bytes": "150"}, []int64{0, 0, 0, 0}, 0, []int64{1, 2, 3}},
		{"size of nothing", map[string]string{"retention.bytes": "0"}, []int64{0, 0, 0}, 0, []int64{3}},
		{"size, then time", map[string]string{"retention.bytes": "210", "retention.ms": "1000"}, []int64{0, 5000, 0, 0}, 0, []int64{2, 3}},
		{"what is below the log start", map[string]string{"retention.ms": "-1"}, []int64{0, 0, 0, 0}, 2, []int64{2, 3}},
		{"a compacted log keeps what is old", map[string]string{"cleanup.policy": "compact", "retention.ms": "1000"}, []int64{5000, 5000, 0}, 0, []int64{0, 1, 2}},
		{"a compacted log loses what is below its start", map[string]string{"cleanup.policy": "compact"}, []int64{0, 0, 0}, 1, []int64{1, 2}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			topic := map[string]string{"segment.bytes": "80", "segment.ms": "9223372036854775807"}
			maps.Copy(topic, test.config)
			s := openStore(t, "/log", options{disk: memdisk.New(), topic: topic})
			p := s.log(t, "t-0")
			for _, age := range test.ages {
				putAt(t, p, now-age, "v1")
			}
			if n := len(p.Segments()); n != len(test.ages) {
				t.Fatalf("%d segments of %d records", n, len(test.ages))
			}
			p.logStart.Store(test.start)
			if err := ApplyRetention(s.env, []*Log{p}, now); err != nil {
				t.Fatal(err)
			}
			var got []int64
			for _, s := range p.Segments() {
				got = append(got, s.Base)
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("segments %v are left, not %v", got, test.want)
			}
			if st := p.Status(); (test.ages[0] < 0) != (len(st.Future) == 1 && st.Future[0] == FutureSegment{Segment: 0, MaxTimestamp: 4102444800000}) {
				t.Errorf("status names %+v", st.Future)
			}
		})
	}
}
