package logstore_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
)

// errOutage has a cause that must not be taken for the end of a file.
var errOutage = fmt.Errorf("%w: %w", syscall.EIO, io.EOF)

func failAll(string, int64, int64) error { return errOutage }

// filledMirror returns a mirror whose first partition has a sealed segment and an active one, each with some batches.
func filledMirror(t *testing.T, l *leader, batches int, settings map[string]string) *bucketMirror {
	m := openBucketMirror(t, newFakeBucket(memdisk.New()))
	m.addTopic(3, settings)
	appendFetched(t, m.log(), l.batches(0, batches))
	orFail(t, m.log().Roll())
	appendFetched(t, m.log(), l.batches(m.log().EndOffset(), batches))
	return m
}

func TestOneRecordFromBucket(t *testing.T) {
	m := filledMirror(t, newLeader(1, 0), 1000, nil)
	for _, offset := range []int64{500, m.log().EndOffset() - 500} {
		state := m.state()
		s := openBucketReader(t, state)
		if len(s.Topics()) != 1 || len(state.touched) > 0 {
			t.Fatalf("opening uses %v", state.touched)
		}
		_, err := firstPartition(t, s).Locate(offset)
		orFail(t, err)
		costly := state.take()
		bytes := 0
		for _, read := range costly {
			var n int
			_, err := fmt.Sscanf(read, "read %d", &n)
			orFail(t, err)
			bytes += n
		}
		if bytes > 20<<10 || len(state.touched) != 1 || strings.Contains(fmt.Sprint(costly), layout.SuffixTime) {
			t.Errorf("offset %d: %q in %v", offset, costly, state.touched)
		}
	}
}

func TestBucketOutageIsNoDamage(t *testing.T) {
	m := filledMirror(t, newLeader(1, 0), 200, nil)
	end := m.log().EndOffset()
	for _, summarized := range []bool{true, false} {
		state := m.state()
		if !summarized {
			orFail(t, state.Remove(bucketDir+"/t-0/"+inbucket.SummaryFile))
		}
		state.fail = failAll
		p := firstPartition(t, openBucketReader(t, state))
		for _, offset := range []int64{0, 300, end - 1} {
			if _, err := p.Locate(offset); !errors.Is(err, syscall.EIO) {
				t.Errorf("offset %d during the outage: %v", offset, err)
			}
		}
		state.fail = nil
		orFail(t, p.Refresh())
		for _, offset := range []int64{0, 300, end - 1} {
			_, err := p.Locate(offset)
			orFail(t, err)
		}
		if p.CorruptBatches() > 0 || p.EndOffset() != end {
			t.Errorf("after the outage: %+v", p.Status())
		}
	}
}

func TestDamagedObjectFailsOnlyItsOffsets(t *testing.T) {
	m := filledMirror(t, newLeader(1, 0), 1000, nil)
	sealed := m.log().Segments()[0]
	state := m.state()
	state.fail = func(name string, _, to int64) error {
		if name == sealed.Path(layout.SuffixLog) && to > sealed.Size()-5000 {
			return errOutage
		}
		return nil
	}
	p := firstPartition(t, openBucketReader(t, state))
	for offset, fails := range map[int64]bool{500: false, sealed.Next() - 1: true, sealed.Next(): false} {
		if _, err := p.Locate(offset); (err != nil) != fails || fails && !errors.Is(err, syscall.EIO) {
			t.Errorf("offset %d: %v", offset, err)
		}
	}
}

// Without a summary, a mirror reads the log when it starts. Each of these reads fails once.
func TestMirrorStartsDuringOutage(t *testing.T) {
	m := filledMirror(t, newLeader(1, 4), 200, nil)
	want := m.state()
	for failing, failed := 0, true; failed; failing++ {
		state := want.clone()
		orFail(t, state.Remove(bucketDir+"/t-0/"+inbucket.SummaryFile))
		failed = false
		reads := 0
		state.fail = func(string, int64, int64) error {
			reads++
			if reads <= failing {
				return nil
			}
			failed = true
			return errOutage
		}
		if err := openBucketMirror(t, state).Close(); err != nil && !errors.Is(err, syscall.EIO) {
			t.Fatal(err)
		}
		wantSameFiles(t, want.Disk, state.Disk)
		state.fail = nil
		again := openBucketMirror(t, state)
		wantSameFiles(t, want.Disk, restartMirror(t, again, true).bucket.Disk)
	}
}

// A mirror on a disk continues a copy of a bucket, and is then uploaded.
func TestBucketCopiedToDiskAndBack(t *testing.T) {
	l := newLeader(1, 14)
	m := filledMirror(t, l, 200, nil)
	state := m.state()
	summary, err := layout.ReadFile(state, bucketDir+"/t-0/"+inbucket.SummaryFile)
	orFail(t, err)
	local, err := logstore.OpenMirror(bucketDir, logstore.MirrorOptions{ClusterID: "c", Disk: state.Disk})
	orFail(t, err)
	data := l.batches(m.log().EndOffset(), 100)
	appendFetched(t, m.log(), data)
	appendFetched(t, local.Logs("t")[0], data)
	orFail(t, local.Close())
	// An earlier release would leave the summary there.
	orFail(t, layout.WriteFile(state, bucketDir+"/t-0/"+inbucket.SummaryFile, summary, false))
	uploaded := restartMirror(t, openBucketMirror(t, state), false)
	wantNoDamage(t, uploaded.state())
	wantSameFiles(t, m.state().Disk, uploaded.state().Disk)
}

func TestSummaryOfRewrittenLogIsIgnored(t *testing.T) {
	m := filledMirror(t, newLeader(1, 0), 10, nil)
	state := m.state()
	orFail(t, layout.WriteSynced(state, m.log().Segments()[1].Path(layout.SuffixLog), []byte{0}, 0)) // as it was
	state.take()
	if p := firstPartition(t, openBucketReader(t, state)); p.EndOffset() != m.log().EndOffset() || len(state.take()) == 0 {
		t.Errorf("the log wasn't read, or ends at %d", p.EndOffset())
	}
}

func TestSummaryOfManyProducersIsSmall(t *testing.T) {
	l := newLeader(1, 2000)
	m := filledMirror(t, l, 2000, nil)
	before, err := m.state().Stat(bucketDir + "/t-0/" + layout.BookmarkFile)
	orFail(t, err)
	l.producers = 3
	for range 20 {
		appendFetched(t, m.log(), l.batches(m.log().EndOffset(), 5))
		m = restartMirror(t, m, true)
	}
	file, err := layout.ReadFile(m.bucket, bucketDir+"/t-0/"+inbucket.SummaryFile)
	orFail(t, err)
	summary, err := inbucket.ParseSummary(file)
	orFail(t, err)
	after, err := m.bucket.Stat(bucketDir + "/t-0/" + layout.BookmarkFile)
	orFail(t, err)
	if len(summary.Producers) > 3 || after != before {
		t.Errorf("the summary has %d producers, and the bookmark has changed from %v to %v", len(summary.Producers), before, after)
	}
	entries, offset, err := firstPartition(t, openBucketReader(t, m.state())).ReadBookmark()
	if err != nil || offset != m.log().EndOffset() || len(entries) != len(m.log().LastRecords()) {
		t.Errorf("a restore gets %d producers at offset %d: %v", len(entries), offset, err)
	}
}

func TestCleanerSparesBucket(t *testing.T) {
	l := newLeader(1, 0)
	m := filledMirror(t, l, 200, map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "max.compaction.lag.ms": "1000"})
	cleans := func(batches int) bool {
		appendFetched(t, m.log(), l.batches(m.log().EndOffset(), batches))
		orFail(t, m.log().Roll())
		orFail(t, m.Clean(t.Context(), []string{"t"}))
		return m.log().FirstDirty() == m.log().EndOffset()
	}
	if !cleans(1) {
		t.Fatal("the log isn't cleaned")
	}
	m = restartMirror(t, m, true)
	if cleans(1) {
		t.Error("an overdue batch is cleaned twice a day")
	}
	m = restartMirror(t, m, true)
	orFail(t, m.Clean(t.Context(), []string{"t"}))
	if costly := m.bucket.take(); len(costly) > 0 {
		t.Errorf("looking for dirty logs reads: %q", costly)
	}

	state := m.state()
	name := bucketDir + "/t-0/" + inbucket.SummaryFile
	file, err := layout.ReadFile(state, name)
	orFail(t, err)
	summary, err := inbucket.ParseSummary(file)
	orFail(t, err)
	summary.CleanedAt -= 25 * 3600_000
	orFail(t, layout.WriteFile(state, name, summary.Append(nil), false))
	m = openBucketMirror(t, state)
	if !cleans(1) {
		t.Error("an overdue batch isn't cleaned after a day")
	}
	if !cleans(200) {
		t.Error("a log that is mostly dirty isn't cleaned")
	}
}

func TestFreezeWhileCleaning(t *testing.T) {
	l := newLeader(1, 4)
	m := filledMirror(t, l, 100, map[string]string{"cleanup.policy": "compact", "segment.index.bytes": "100", "index.interval.bytes": "100"})
	// Each read of the cleaner waits for a state, as if the bucket were slow.
	reads, done := make(chan struct{}), make(chan error)
	m.bucket.fail = func(string, int64, int64) error {
		reads <- struct{}{}
		return nil
	}
	go func() { done <- m.Clean(t.Context(), []string{"t"}) }()
	for {
		state := m.state()
		wantNoDamage(t, state.clone())
		restartMirror(t, openBucketMirror(t, state), true)
		select {
		case <-reads:
		case err := <-done:
			orFail(t, err)
			if m.log().FirstDirty() == 0 {
				t.Error("the log wasn't cleaned")
			}
			return
		}
	}
}
