package verdict

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// Retention, compaction and new records explain some differences between two logs. The others are reported, with a sample too.
func TestRecords(t *testing.T) {
	first := records(t, 0, "a=1", "b=1")
	second := records(t, 2, "a=2", "c=1")
	third := records(t, 4, "d=1")
	deletion := records(t, 2, "a", "c=1")
	transaction := testbatch.At(t, 2, batch.BuilderOptions{Producer: &batch.Producer{ID: 7}, Transactional: true}, func(b *batch.Builder) {
		b.Append(someTime, []byte("x"), []byte("1"), nil)
	})
	commit := testbatch.Marker(t, 3, 7, batch.ControlCommit)
	aborted := compactedOf(first, transaction, testbatch.Marker(t, 3, 7, batch.ControlAbort), third)
	aborted.aborted = []cluster.Aborted{{ProducerID: 7, FirstOffset: 2}}
	for name, tt := range map[string]struct {
		backup, cluster *testTopic
		want            string
		behind          int64
	}{
		"equal":                     {topicOf(first, second), topicOf(first, second), "", 0},
		"empty":                     {topicOf(), topicOf(), "", 0},
		"new records":               {topicOf(first), topicOf(first, second, third), "", 3},
		"retention, or an archive":  {topicOf(first, second, third), topicOf(second, third).from(3), "", 0},
		"retention beyond the end":  {topicOf(first), topicOf(third).from(4), "", 1},
		"the cluster has cleaned":   {compactedOf(first, second), compactedOf(keeping(t, first, 1), second), "", 0},
		"the backup has cleaned":    {compactedOf(keeping(t, first, 1), second), compactedOf(first, second), "", 0},
		"an emptied batch":          {compactedOf(first, second), compactedOf(keeping(t, first), second), "", 0},
		"a delete horizon":          {compactedOf(first, keeping(t, deletion, 2, 3)), compactedOf(first, deletion), "", 0},
		"an expired tombstone":      {compactedOf(keeping(t, first, 1), keeping(t, deletion, 3)), compactedOf(first, deletion), "", 0},
		"an aborted transaction":    {compactedOf(first, third), aborted, "", 0},
		"a removed marker":          {compactedOf(first, transaction, third), compactedOf(first, transaction, commit, third), "", 0},
		"ahead":                     {topicOf(first, second), topicOf(first), "the backup ends at offset 4, but the cluster at 2", 0},
		"other records":             {topicOf(first, records(t, 2, "a=3", "c=1")), topicOf(first, second), "the record batch at offset 2 has the checksum", 0},
		"other batches":             {topicOf(first, records(t, 2, "a=3"), records(t, 3, "c=1")), topicOf(first, second), "the backup has another record at offset 2", 0},
		"other records, cleaned":    {compactedOf(keeping(t, records(t, 0, "a=1", "b=9"), 1), second), compactedOf(first, second), "the backup has another record at offset 1", 0},
		"a later start":             {topicOf(second, third).from(2), topicOf(first, second, third), "the backup lacks the offsets 0 to 1", 0},
		"a later start, no records": {topicOf().from(4), topicOf(first, second), "the backup lacks the offsets 0 to 3", 0},
		"a hole":                    {topicOf(first, third), topicOf(first, second, third), "the backup lacks the offsets 2 to 3", 0},
		"a hole, compacted":         {compactedOf(first, third), compactedOf(first, second, third), "the backup lacks the record at offset 2", 0},
		"a committed transaction":   {compactedOf(first, third), compactedOf(first, transaction, commit, third), "the backup lacks the record at offset 2", 0},
	} {
		t.Run(name, func(t *testing.T) {
			dir := testMirror{topics: onlyT(tt.backup)}.write(t)
			var want []string
			if tt.want != "" {
				want = []string{"differs: t-0: " + tt.want}
			}
			v := expect(t, dir, Options{Cluster: &fakeCluster{topics: onlyT(tt.cluster)}, All: true}, want...)
			if v.Comparison.BehindRecords != tt.behind {
				t.Errorf("behind by %d records, want %d", v.Comparison.BehindRecords, tt.behind)
			}
			expect(t, dir, Options{Cluster: &fakeCluster{topics: onlyT(tt.cluster)}}, want...)
		})
	}
}

// longLog returns 200 batches of 20 kB, each with a key of its own.
func longLog(t *testing.T) (batches [][]byte) {
	for offset := range int64(200) {
		batches = append(batches, records(t, offset, fmt.Sprint(offset, "=", strings.Repeat("v", 20_000))))
	}
	return batches
}

// A sample has few batches, so only All is sure to find a single other one.
func TestSample(t *testing.T) {
	batches := longLog(t)
	dir := testMirror{topics: onlyT(topicOf(batches...))}.write(t)
	other := slices.Clone(batches)
	other[1] = records(t, 1, "a=1")
	c := &fakeCluster{topics: onlyT(topicOf(other...))}
	if v := expect(t, dir, Options{Cluster: c}); v.Comparison.Batches != 16 {
		t.Errorf("compared %d batches, want 16", v.Comparison.Batches)
	}
	expect(t, dir, Options{Cluster: c, All: true}, "differs: t-0: the record batch at offset 1")
}

// A sample has a batch of each segment.
func TestReplacedSegment(t *testing.T) {
	topic := topicOf(longLog(t)...)
	topic.settings["segment.bytes"] = "100000" // 4 batches
	dir := testMirror{topics: onlyT(topic)}.write(t)
	for offset := range int64(4) {
		topic.batches[4+offset] = records(t, 4+offset, "a=1")
	}
	expect(t, dir, Options{Cluster: &fakeCluster{topics: onlyT(topic)}}, "differs: t-0: the record batch at offset 4")
}

// Records that the cluster has deleted since the last run are missed, although the mirror doesn't know it yet.
func TestOvertaken(t *testing.T) {
	dir := testMirror{topics: onlyT(topicOf(records(t, 0, "a=1")))}.write(t)
	c := &fakeCluster{topics: onlyT(topicOf().from(4))}
	text := strings.Join(expect(t, dir, Options{Cluster: c}).Lines(), "\n")
	if !strings.Contains(text, "behind by 3 deleted offsets") || !strings.Contains(text, "; 3 offsets missed") {
		t.Error(text)
	}
	expect(t, dir, Options{Cluster: c, MaxAge: time.Hour}, "incomplete: t-0: the cluster has deleted 3 offsets")

	// An unreadable lock counts as in use, but excuses nothing.
	opts := Options{Medium: backup.Medium{FS: hiddenLocks{}}, Cluster: c, MaxAge: time.Hour}
	v := expect(t, dir, opts, "incomplete: t-0: the cluster has deleted 3 offsets")
	text = strings.Join(v.Lines(), "\n")
	if !v.InUse || strings.Count(text, "its lock can't be read") != 1 || strings.Contains(text, "running") {
		t.Errorf("in use: %t\n%s", v.InUse, text)
	}
}

// hiddenLocks is the disk of a user who may not read lock files.
type hiddenLocks struct{ disk.OS }

func (hiddenLocks) Locked(string) (bool, error) { return false, os.ErrPermission }

// The files of a compacted log can't tell that a segment is missing. A sample looks where one may be.
func TestMissingSegment(t *testing.T) {
	topic := compactedOf(longLog(t)...)
	topic.settings["segment.bytes"] = "1048576"
	dir := testMirror{topics: onlyT(topic)}.write(t)
	must(t, os.Remove(filepath.Join(dir, "t-0", layout.SegmentFile(52, layout.SuffixLog))))
	expect(t, dir, Options{Cluster: &fakeCluster{topics: onlyT(topic)}}, "differs: t-0: the backup lacks the record at offset 52")
}

// The cluster goes on while it is compared.
func TestChangesMeanwhile(t *testing.T) {
	first := records(t, 0, "a=1", "b=1")
	second := records(t, 2, "a=2")
	for name, tt := range map[string]struct {
		backup *testTopic
		// change is called before the nth request of a kind.
		request string
		n       int
		change  func(*fakeCluster) error
	}{
		"retention":                     {topicOf(first, second), "Fetch", 1, func(c *fakeCluster) error { c.topics["t"].start = 2; return nil }},
		"retention that was followed":   {topicOf(second).from(2), "Ends", 3, func(c *fakeCluster) error { c.topics["t"].start = 2; return nil }},
		"deletion of the topic":         {topicOf(first, second), "Fetch", 1, func(c *fakeCluster) error { clear(c.topics); return nil }},
		"election before a fetch":       {topicOf(first, second), "Fetch", 2, func(*fakeCluster) error { return cluster.ErrNoLeader }},
		"election before the ends":      {topicOf(first, second), "Ends", 1, func(*fakeCluster) error { return cluster.ErrNoLeader }},
		"a quota before the first list": {topicOf(first, second), "Metadata", 1, func(*fakeCluster) error { return cluster.ErrThrottled }},
	} {
		t.Run(name, func(t *testing.T) {
			c := &fakeCluster{topics: onlyT(topicOf(first, second))}
			seen := map[string]int{}
			c.before = func(request string) error {
				seen[request]++
				if request == tt.request && seen[request] == tt.n {
					return tt.change(c)
				}
				return nil
			}
			expect(t, testMirror{topics: onlyT(tt.backup)}.write(t), Options{Cluster: c, All: true})
			if seen[tt.request] < tt.n {
				t.Error("nothing has changed")
			}
		})
	}
}
