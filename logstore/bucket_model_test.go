package logstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Two mirrors get the same changes, and one of them is restarted from its states. A reader follows the other one. What
// it shows is compared with a reader that knows nothing of buckets.
func TestBucketStates(t *testing.T) {
	const beginIsDeleted = 80 // of a transaction that stays open
	for _, seed := range fixture.Sample([]uint64{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, beginIsDeleted}, 4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runBucketModel(t, seed) })
	}
}

func runBucketModel(t *testing.T, seed uint64) {
	l := newLeader(seed, []int64{0, 4, 14}[seed%3])
	settings := map[string]string{"segment.bytes": "1048576", "index.interval.bytes": "300", "segment.index.bytes": "400"}
	if seed%2 == 1 {
		settings["cleanup.policy"] = "compact"
		settings["delete.retention.ms"] = fmt.Sprint(math.MaxInt64) // else the time of a cleaning is in the files
	}
	steady := openBucketMirror(t, newFakeBucket(memdisk.New()))
	restarted := openBucketMirror(t, newFakeBucket(memdisk.New()))
	steady.addTopic(1, settings)
	restarted.addTopic(1, settings)
	steady.state()
	follower := openBucketReader(t, steady.bucket)
	for step := range 50 {
		what, change := nextChange(t, l, steady.log(), settings)
		t.Log(step, what)
		change(steady)
		change(restarted)
		if l.rng.IntN(3) == 0 {
			continue
		}
		state := steady.state()
		wantNoDamage(t, state.clone())
		wantSameReads(t, follower, steady, state)
		wantSameStoppedReads(t, state.clone())
		restarted = restartMirror(t, restarted, l.rng.IntN(2) == 0)
		wantSameFiles(t, state.Disk, restarted.bucket.Disk)
		if !maps.Equal(steady.log().LastRecords(), restarted.log().LastRecords()) || !maps.Equal(steady.log().Txns.Open(), restarted.log().Txns.Open()) {
			t.Fatal("the restart has changed the producers")
		}
	}
}

func nextChange(t *testing.T, l *leader, log *partition.Log, settings map[string]string) (string, func(*bucketMirror)) {
	start, end := log.LogStartOffset(), log.EndOffset()
	within := start + l.rng.Int64N(end-start+1)
	switch l.rng.IntN(25) {
	case 0, 1:
		return "roll", func(m *bucketMirror) { orFail(t, m.log().Roll()) }
	case 2, 3:
		l.epoch++
		return "truncate", func(m *bucketMirror) {
			_, err := m.log().TruncateTo(max(within, end-40))
			orFail(t, err)
		}
	case 4:
		return "start anew", func(m *bucketMirror) { orFail(t, m.log().StartAt(within+20)) }
	case 5:
		return "delete records", func(m *bucketMirror) { orFail(t, m.FollowLogStarts(map[*partition.Log]int64{m.log(): within})) }
	case 6, 7, 8:
		return "clean", func(m *bucketMirror) { orFail(t, m.Clean(t.Context(), []string{"t"})) }
	case 9:
		if l.rng.IntN(3) == 0 {
			return "delete the topic", func(m *bucketMirror) {
				_, err := m.SetTopicAside("t")
				orFail(t, err)
				m.addTopic(1, settings)
			}
		}
	}
	data := l.batches(end, 1+l.rng.IntN(1+l.rng.IntN(60)))
	return "append", func(m *bucketMirror) { appendFetched(t, m.log(), data) }
}

// restartMirror opens a state of a mirror, or what Close leaves. That must cost nothing, and change no log.
func restartMirror(t *testing.T, m *bucketMirror, frozen bool) *bucketMirror {
	var state *fakeBucket
	if frozen {
		state = m.state()
	}
	orFail(t, m.Close())
	if !frozen {
		state = m.bucket.clone()
	}
	before, err := state.Disk.List(bucketDir + "/t-0")
	orFail(t, err)
	m = openBucketMirror(t, state)
	_, err = m.KeptFrom(m.log(), m.log().EndOffset())
	orFail(t, err)
	m.state()
	if costly := state.take(); len(costly) > 0 {
		t.Fatalf("a start reads: %q", costly)
	}
	after, err := state.Disk.List(bucketDir + "/t-0")
	orFail(t, err)
	for _, f := range after {
		if !slices.Contains(before, f) && f.Name != layout.EpochFile {
			t.Fatalf("a start writes %s", f.Name)
		}
	}
	return m
}

func wantSameFiles(t *testing.T, a, b disk.FS) {
	t.Helper()
	contents := func(d disk.FS) map[string][]byte {
		infos, err := d.List(bucketDir + "/t-0")
		orFail(t, err)
		files := map[string][]byte{}
		for _, f := range infos {
			if f.Name == inbucket.SummaryFile || f.Name == layout.BookmarkFile || f.Name == layout.EpochFile || strings.HasSuffix(f.Name, layout.SuffixProducers) {
				continue // a start removes what is of no use there
			}
			files[f.Name], err = layout.ReadFile(d, filepath.Join(bucketDir, "t-0", f.Name))
			orFail(t, err)
		}
		return files
	}
	want, got := contents(a), contents(b)
	if len(got) != len(want) {
		t.Fatalf("the files are %q, not %q", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
	}
	for name, content := range want {
		if !bytes.Equal(got[name], content) {
			t.Fatalf("%s is\n%x, not\n%x", name, got[name], content)
		}
	}
}

// describeLog returns what a reader can know of a log without its records.
func describeLog(t *testing.T, p *logstore.Partition) string {
	t.Helper()
	orFail(t, p.Refresh())
	stable, err := p.LastStableOffset()
	orFail(t, err)
	return describeLogWith(t, p.Log, stable)
}

func describeLogWith(t *testing.T, log *partition.Log, stable int64) string {
	t.Helper()
	newest := int64(-1)
	for _, s := range log.Segments() {
		timestamp, err := s.MaxTimestamp()
		orFail(t, err)
		newest = max(newest, timestamp)
	}
	return fmt.Sprint(log.LogStartOffset(), log.EndOffset(), stable, log.Bytes(), newest)
}

func listRecords(t *testing.T, p *logstore.Partition) (all []string) {
	t.Helper()
	for r, err := range p.Records((p.LogStartOffset()*3 + p.EndOffset()) / 4) {
		orFail(t, err)
		line := fmt.Sprint(r.Offset, string(r.Value))
		if r.Offset%16 == 0 {
			l, err := p.OffsetForTime(r.Timestamp)
			if !errors.Is(err, layout.ErrNoRecord) {
				orFail(t, err)
			}
			line += fmt.Sprint(" ", l.Offset)
		}
		all = append(all, line)
	}
	return all
}

func wantSameReads(t *testing.T, follower *logstore.Store, writer *bucketMirror, state *fakeBucket) {
	t.Helper()
	plain := firstPartition(t, openBucketReader(t, state.Disk))
	want, wantRecords := describeLog(t, plain), listRecords(t, plain)
	// Like a broker, a summary knows an open transaction whose first segment was deleted. The remaining files may not show that transaction.
	first, err := writer.log().Txns.FirstOpen()
	orFail(t, err)
	if first < writer.log().LiveSegments()[0].Base {
		want = describeLogWith(t, plain.Log, plain.LogStartOffset())
		wantRecords = nil
	}
	followed := writer.bucket
	followed.take()
	for b, s := range map[*fakeBucket]*logstore.Store{followed: follower, state: openBucketReader(t, state)} {
		p := firstPartition(t, s)
		if got := describeLog(t, p); got != want {
			t.Fatalf("the log is %s, not %s (follower: %t)", got, want, s == follower)
		}
		if costly := b.take(); len(costly) > 0 {
			t.Fatalf("without reading records: %q", costly)
		}
		if got := listRecords(t, p); !slices.Equal(got, wantRecords) {
			t.Fatalf("the records are\n%q, not\n%q (follower: %t)", got, wantRecords, s == follower)
		}
	}
}

// wantSameStoppedReads compares readers that go on behind open transactions.
func wantSameStoppedReads(t *testing.T, state *fakeBucket) {
	t.Helper()
	want := listRecords(t, firstPartition(t, openBucketState(t, state.Disk, false)))
	got := listRecords(t, firstPartition(t, openBucketState(t, state, false)))
	if !slices.Equal(got, want) {
		t.Fatalf("without a mirror, the records are\n%q, not\n%q", got, want)
	}
}
