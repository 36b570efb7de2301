package replicas

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

// TestWrongBytes flips each bit, and overwrites runs of bytes, in a log before its last batch. A consumer must get the right batches
// until it gets an error, and with SkipCorrupt all that are intact. No checksum covers the leader epoch.
func TestWrongBytes(t *testing.T) {
	whole := testbatch.Log(t, 0, 6, "v")
	size := len(whole) / 6
	withoutEpochs := func(b []byte) []byte {
		for i := 0; i < len(b); i += size {
			batch.SetPartitionLeaderEpoch(b[i:], 0)
		}
		return b
	}
	b, whole := teststore.NewBroker(t, nil), withoutEpochs(whole)
	type run struct {
		at    int
		bytes []byte
	}
	var runs []run
	for at := range 5 * size {
		for bit := range 8 {
			runs = append(runs, run{at, []byte{whole[at] ^ 1<<bit}})
		}
		for _, wrong := range []string{"\x01\x01", "1BSd", "\xff\xff\xff\xff", "\x00\x00\x00\x00\x00\x00\x00\x00"} {
			if at%size < batch.HeaderSize && at/size >= 2 { // the end of the older segment, and the active one
				runs = append(runs, run{at, []byte(wrong)})
			}
		}
	}
	for _, r := range fixture.Sample(runs, 23) {
		log, hit := slices.Clone(whole), r.at/size
		copy(log[r.at:], r.bytes)
		b.Write(0, log[:3*size])
		b.Write(3, log[3*size:])
		for _, skip := range []bool{false, true} {
			s := openSet(t, "", logstore.Options{SkipCorrupt: skip}, b.Dir)
			for _, from := range []int{0, 0, hit, hit + 1} {
				got, err := consume(firstLog(s), int64(from), 1<<20, false)
				got, want := withoutEpochs(got), whole[from*size:]
				intact := slices.Concat(whole[min(from, hit)*size:hit*size], whole[(hit+1)*size:])
				if all := err == nil && bytes.Equal(got, want); !all &&
					(skip && (err != nil || !bytes.Equal(got, intact)) || !skip && (!batch.IsCorruption(err) || !bytes.HasPrefix(want, got))) {
					t.Errorf("batch %d, %x at byte %d, skip %v, from %d: got %d batches, %v", hit, r.bytes, r.at%size, skip, from, len(got)/size, err)
				}
			}
			s.Close()
		}
	}
}

// TestDamageAfterTheFirstFetch overwrites a file whose batches have been verified.
func TestDamageAfterTheFirstFetch(t *testing.T) {
	t.Run("same size", func(t *testing.T) { testDamageAfterTheFirstFetch(t, nil) })
	t.Run("grown", func(t *testing.T) { testDamageAfterTheFirstFetch(t, testbatch.Log(t, 3, 4, "v")) })
}

func testDamageAfterTheFirstFetch(t *testing.T, appended []byte) {
	whole := testbatch.Log(t, 0, 3, "v")
	b := teststore.NewBroker(t, whole)
	if err := os.Chtimes(b.Path(0), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	log := firstLog(openSet(t, "", logstore.Options{}, b.Dir))
	if got, err := consume(log, 0, 1<<20, false); err != nil || !bytes.Equal(got, whole) {
		t.Fatalf("got %d bytes, %v", len(got), err)
	}
	fixture.EditFile(t, b.Path(0), func(b []byte) []byte { return append(fixture.Flip(len(whole)/3*2-2)(b), appended...) })
	if got, err := consume(log, 0, 1<<20, false); !batch.IsCorruption(err) || !bytes.Equal(got, whole[:len(whole)/3]) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
}

// TestDamagedMarker checks that the records of a transaction are not taken for committed if damage hides its abort.
func TestDamagedMarker(t *testing.T) {
	plain, marker := testbatch.Values(t, 0, 1, "a"), testbatch.Marker(t, 2, 7, batch.ControlAbort)
	marker[len(marker)-3] ^= 1
	dir := testbatch.Broker(t, map[int64][]byte{0: slices.Concat(plain, testbatch.Txn(t, 1, 7, 1), marker, testbatch.Values(t, 3, 1, "b"))})
	for _, skip := range []bool{false, true} {
		got, err := consume(firstLog(openSet(t, "", logstore.Options{SkipCorrupt: skip}, dir)), 0, 1<<20, true)
		if !bytes.HasPrefix(got, plain) || bytes.Contains(got, []byte("v1")) || skip && err != nil || !skip && !batch.IsCorruption(err) {
			t.Errorf("skip %v: got %q, %v", skip, got, err)
		}
	}
}

// TestSkipKeepsOtherTransactions zeroes a batch that may have ended one transaction. That of another producer must stay whole.
func TestSkipKeepsOtherTransactions(t *testing.T) {
	want := slices.Concat(testbatch.Txn(t, 2, 8, 1), testbatch.Txn(t, 3, 8, 1))
	log := slices.Concat(testbatch.Txn(t, 0, 7, 1), make([]byte, 300), want, testbatch.Marker(t, 4, 8, batch.ControlCommit))
	s := openSet(t, "", logstore.Options{SkipCorrupt: true}, testbatch.Broker(t, map[int64][]byte{0: log}))
	if got, err := consume(firstLog(s), 0, 1<<20, true); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d bytes, want %d: %v", len(got), len(want), err)
	}
}

// TestLostSegment loses the segment with an abort marker. The producer's next transaction is committed.
func TestLostSegment(t *testing.T) {
	plain, aborted, committed := testbatch.Values(t, 0, 1, "a"), testbatch.Txn(t, 1, 7, 1), testbatch.Txn(t, 3, 7, 1)
	segments := map[int64][]byte{0: slices.Concat(plain, aborted), 3: slices.Concat(committed, testbatch.Marker(t, 4, 7, batch.ControlCommit))}
	for _, emptied := range []bool{false, true} {
		if emptied {
			segments[2] = nil
		}
		dir := testbatch.Broker(t, segments)
		fixture.WriteFile(t, filepath.Join(dir, layout.CleanerFile), nil)
		for _, c := range []struct {
			skip, committed bool
			want            [][]byte
		}{
			{false, false, [][]byte{plain, aborted}},
			{false, true, [][]byte{plain}},
			{true, false, [][]byte{plain, aborted, committed}},
			{true, true, [][]byte{plain, committed}},
		} {
			got, err := consume(firstLog(openSet(t, "", logstore.Options{SkipCorrupt: c.skip}, dir)), 0, 1<<20, c.committed)
			if !bytes.Equal(got, slices.Concat(c.want...)) || c.skip && err != nil || !c.skip && !batch.IsCorruption(err) {
				t.Errorf("emptied %v, skip %v, committed %v: got %d bytes, %v", emptied, c.skip, c.committed, len(got), err)
			}
		}
	}
}

func firstSegment(dir, partition string) string {
	return filepath.Join(dir, partition, layout.SegmentFile(0, layout.SuffixLog))
}

// TestOtherReplicaFillsIn damages each of two replicas in another place. A former leader's records must never fill in.
func TestOtherReplicaFillsIn(t *testing.T) {
	a, want := newReplica(t, 2, 0, 5)
	b, _ := newReplica(t, 2, 0, 5)
	former, _ := newReplica(t, 1, 0, 5)
	size := len(want) / 5
	fixture.EditFile(t, firstSegment(a, "p-0"), fixture.Flip(2*size-2))
	fixture.EditFile(t, firstSegment(b, "p-0"), fixture.Flip(4*size-2))
	for _, skip := range []bool{false, true} {
		for _, dirs := range [][]string{{a, former, b}, {b, former, a}} {
			if got, err := consume(firstLog(openSet(t, "", logstore.Options{SkipCorrupt: skip}, dirs...)), 0, 1<<20, skip); err != nil || !bytes.Equal(got, want) {
				t.Errorf("skip %v: got %d batches, %v", skip, len(got)/size, err)
			}
		}
	}
	if got, err := consume(firstLog(openSet(t, "", logstore.Options{}, a, former)), 0, 1<<20, false); !batch.IsCorruption(err) || !bytes.Equal(got, want[:size]) {
		t.Errorf("beside the former leader: got %d batches, %v", len(got)/size, err)
	}
}

// TestFlippedEpochWinsNothing flips a bit in the leader epoch of an outdated replica's last batch.
func TestFlippedEpochWinsNothing(t *testing.T) {
	best, want := newReplica(t, 2, 0, 9)
	outdated, log := newReplica(t, 1, 0, 3)
	fixture.EditFile(t, firstSegment(outdated, "p-0"), fixture.Flip(len(log)/3*2+13))
	if got, err := consume(firstLog(openSet(t, "", logstore.Options{}, outdated, best)), 0, 1<<20, false); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d bytes, want %d: %v", len(got), len(want), err)
	}
}

// A flipped bit in the base offset of a replica's last batch looks like a gap. That replica must neither win, nor fill in
// where the best one is damaged.
func TestFlippedBaseOffsetWinsNothing(t *testing.T) {
	for _, end := range []int64{4, 5, 6, 9} {
		intact, want := newReplica(t, 1, 0, end)
		for _, base := range []int64{5, 0, 8, 4 ^ 1<<16, 4 ^ -1<<63} {
			if base < 4 && end == 4 {
				continue // the damage is plain, and that replica is the only one to know of offset 4
			}
			flipped, log := newReplica(t, 1, 0, 5)
			batch.SetBaseOffset(log[len(log)/5*4:], base)
			fixture.WriteFile(t, firstSegment(flipped, "p-0"), log)
			for _, dirs := range [][]string{{flipped, intact}, {intact, flipped}, {flipped, fixture.Copy(t, flipped), intact}} {
				if len(dirs) == 3 && end == 4 {
					continue // two replicas have the gap, and none contradicts it
				}
				if got, err := consume(firstLog(openSet(t, "", logstore.Options{}, dirs...)), 0, 1<<20, false); err != nil || !bytes.Equal(got, want) {
					t.Errorf("at %d, beside a log that ends at %d: got %d bytes, want %d: %v", base, end, len(got), len(want), err)
				}
			}
		}
	}
	best, want := newReplica(t, 1, 0, 9)
	size := len(want) / 9
	fixture.EditFile(t, firstSegment(best, "p-0"), fixture.Flip(5*size-2))
	flipped, _ := newReplica(t, 1, 0, 5)
	fixture.EditFile(t, firstSegment(flipped, "p-0"), fixture.Flip(4*size+5))
	if got, err := consume(firstLog(openSet(t, "", logstore.Options{}, best, flipped)), 0, 1<<20, false); !batch.IsCorruption(err) || !bytes.Equal(got, want[:4*size]) {
		t.Errorf("both are damaged: got %d batches, %v", len(got)/size, err)
	}
}

// A gap before the last batch counts if a file or another replica confirms it.
func TestConfirmedGapWins(t *testing.T) {
	lagging, _ := newReplica(t, 1, 0, 4)
	withGap := func(name, content string) (dir string, log []byte) {
		dir, log = newReplica(t, 1, 0, 5)
		batch.SetBaseOffset(log[len(log)/5*4:], 20)
		fixture.WriteFile(t, firstSegment(dir, "p-0"), log)
		fixture.WriteFile(t, filepath.Join(dir, name), []byte(content))
		return dir, log
	}
	const id = "PQosm9YERRCKZBcUN54Gyg"
	for name, content := range map[string]string{
		layout.RecoveryPointFile: "0\n1\np 0 21\n",
		layout.HighWatermarkFile: "0\n1\np 0 21\n",
		layout.MirrorFile:        `{"version":1,"clusterId":"x","keep":"forever","missed":{"` + id + `":{"0":[{"from":4,"to":20}]}}}`,
		"another replica":        "",
	} {
		dir, want := withGap(name, content)
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.PartitionMetadataFile), layout.EncodePartitionMetadata(id))
		fixture.WriteFile(t, filepath.Join(lagging, "p-0", layout.PartitionMetadataFile), layout.EncodePartitionMetadata(id))
		dirs := []string{lagging, dir}
		if content == "" {
			dirs = append(dirs, fixture.Copy(t, dir))
		}
		if got, err := consume(firstLog(openSet(t, "", logstore.Options{}, dirs...)), 0, 1<<20, false); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %d bytes, want %d: %v", name, len(got), len(want), err)
		}
	}
}

// Another replica fills in for a batch with a flipped base offset, wherever that is.
func TestOtherReplicaFillsInForBaseOffset(t *testing.T) {
	for hit := range 5 {
		for _, bit := range []int{0, 1, 2, 16, 63} {
			longer, want := newReplica(t, 1, 0, 6)
			shorter, _ := newReplica(t, 1, 0, 5)
			log := slices.Clone(want)
			batch.SetBaseOffset(log[hit*len(log)/6:], int64(hit)^1<<bit)
			fixture.WriteFile(t, firstSegment(longer, "p-0"), log)
			for from := range 6 {
				s := openSet(t, "", logstore.Options{}, longer, shorter)
				if got, err := consume(firstLog(s), int64(from), 1<<20, false); err != nil || !bytes.Equal(got, want[from*len(want)/6:]) {
					t.Errorf("batch %d, bit %d, from %d: got %d bytes, %v", hit, bit, from, len(got), err)
				}
				s.Close()
			}
		}
	}
}

// TestLostCommits checks that a group gets its commit from an intact replica, and an error otherwise, unless the loss is
// accepted. The groups of other partitions aren't affected.
func TestLostCommits(t *testing.T) {
	var log []byte
	for i, group := range []string{"b", "other"} { // "b" belongs to partition 0 of 2
		c := coordinator.OffsetCommit{Group: group, Topic: "p", Offset: 3}
		log = append(log, testbatch.At(t, int64(i), batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(1, c.Key(), c.Value(), nil) })...)
	}
	disk := func(partitions map[int][]byte) string {
		dir, _ := newReplica(t, 0, 0, 5)
		for p, log := range partitions {
			fixture.MkdirAll(t, filepath.Join(dir, fmt.Sprint(naming.GroupsTopic, "-", p)))
			fixture.WriteFile(t, firstSegment(dir, fmt.Sprint(naming.GroupsTopic, "-", p)), log)
		}
		return dir
	}
	intact, lacking := disk(map[int][]byte{0: log}), disk(map[int][]byte{1: nil})
	damaged := disk(map[int][]byte{0: fixture.Flip(70)(slices.Clone(log)), 1: nil})
	fixture.WriteFile(t, filepath.Join(damaged, "recovery-point-offset-checkpoint"), []byte("0\n1\n__consumer_offsets 0 2\n"))
	if _, err := openSet(t, "", logstore.Options{}, lacking).Group("b"); !errors.Is(err, groups.ErrMissingCommits) {
		t.Errorf("without the partition: got %v", err)
	}
	s := openSet(t, t.TempDir(), logstore.Options{}, damaged)
	if got, err := s.Group("b"); len(got) != 0 || !errors.Is(err, groups.ErrMissingCommits) {
		t.Errorf("with a damaged commit: got %v, %v", got, err)
	}
	if _, err := s.Group("a"); err != nil {
		t.Errorf("in another partition: got %v", err)
	}
	if err := s.Commit("b", map[naming.TopicPartition]groups.Committed{p0: {Offset: 4}}); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Group("b"); got[p0].Offset != 4 || !errors.Is(err, groups.ErrMissingCommits) {
		t.Errorf("after a new commit: got %v, %v", got, err)
	}
	if got, err := openSet(t, "", logstore.Options{AcceptLoss: true}, damaged).Group("b"); len(got) != 0 || err != nil {
		t.Errorf("if the loss is accepted: got %v, %v", got, err)
	}
	for i, dirs := range [][]string{{lacking, intact}, {damaged, intact}} {
		if got, err := openSet(t, "", logstore.Options{}, dirs...).Group("b"); err != nil || got[p0].Offset != 3 {
			t.Errorf("case %d: got %v, %v", i, got, err)
		}
	}
}
