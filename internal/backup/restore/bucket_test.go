package restore_test

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/backup/restore"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/strict"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

const inBucket = "s3:/bucket/prod"

// uploaded shows a directory as the state of a bucket, even one that an upload would refuse.
type uploaded struct {
	disk.OS
	dir string
}

func (u uploaded) path(name string) string { return strings.Replace(name, inBucket, u.dir, 1) }

func (u uploaded) List(name string) ([]disk.Info, error)     { return u.OS.List(u.path(name)) }
func (u uploaded) ListDirs(name string) ([]disk.Info, error) { return u.OS.ListDirs(u.path(name)) }
func (u uploaded) Stat(name string) (disk.Info, error)       { return u.OS.Stat(u.path(name)) }
func (u uploaded) Open(name string) (disk.File, error)       { return u.OS.Open(u.path(name)) }
func (uploaded) Locked(string) (bool, error)                 { return true, nil } // the status decides
func (uploaded) State() *format.State                        { return &format.State{Number: 1} }
func (uploaded) Close() error                                { return nil }

// asBucket returns the disk for the backup inBucket. Without Options.CacheBytes, it counts as large.
func asBucket(t *testing.T, dir string) disk.FS {
	d, err := strict.Open(t.Context(), func(context.Context) (strict.State, error) { return uploaded{dir: dir}, nil })
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// withSegments returns a store in which a partition has these segments, by their base offsets.
func withSegments(t *testing.T, partition string, segments map[int64][]byte) string {
	dir := newSource(t, "a-0", naming.GroupsTopic+"-0").closed()
	for base, content := range segments {
		fixture.WriteFile(t, filepath.Join(dir, partition, layout.SegmentFile(base, layout.SuffixLog)), content)
	}
	return dir
}

// targets returns options for a new cluster, and for one that exists.
func targets(t *testing.T) []restore.Options {
	return []restore.Options{{}, stoppedBroker(t, noRetention...)}
}

// A large backup in a bucket is verified while it is copied. That must find what the check of a directory finds.
func TestLargeBucketWithDamage(t *testing.T) {
	t.Parallel()
	one := func(offset int64) []byte { return testbatch.Values(t, offset, 1+offset, "v") }
	hole := map[int64][]byte{0: one(0), 2: one(2)}
	overlap := append(testbatch.Values(t, 0, 1, "v", "v"), testbatch.Values(t, 1, 1, "v", "v")...)
	invalid := one(0)
	invalid[batch.HeaderSize] = 0x7e // the length of the record
	binary.BigEndian.PutUint32(invalid[17:], crc32.Checksum(invalid[21:], crc32.MakeTable(crc32.Castagnoli)))
	for name, test := range map[string]struct {
		partition string
		segments  map[int64][]byte
		until     *int64
	}{
		"missing segment":        {"a-0", hole, nil},
		"missing before the cut": {"a-0", hole, new(int64(2))},
		"missing commits":        {naming.GroupsTopic + "-0", hole, nil},
		"overlapping batches":    {"a-0", map[int64][]byte{0: overlap, 3: one(3)}, nil},
		"invalid record":         {"a-0", map[int64][]byte{0: invalid, 1: one(1)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			dir := withSegments(t, test.partition, test.segments)
			if test.partition != "a-0" {
				fixture.WriteFile(t, filepath.Join(dir, "a-0", layout.SegmentFile(0, layout.SuffixLog)), one(0))
			}
			if r := try(t, dir, restore.Options{Until: test.until, Verify: true}); !errors.Is(r.err, restore.ErrDamaged) {
				t.Fatalf("from the directory: %v", r.err)
			}
			for _, opts := range targets(t) {
				opts.Medium.FS = asBucket(t, dir)
				opts.Until = test.until
				if r := try(t, inBucket, opts); !errors.Is(r.err, restore.ErrDamaged) && !batch.IsCorruption(r.err) {
					t.Errorf("existing %v: got %v, want damage\n%s", opts.Existing, r.err, r.messages)
				}
			}
		})
	}
}

func TestLargeBucketWithDoubtfulGap(t *testing.T) {
	t.Parallel()
	dir := withSegments(t, "a-0", map[int64][]byte{0: testbatch.Log(t, 0, 1, "v"), 2: testbatch.Log(t, 2, 3, "v")})
	fixture.WriteFile(t, filepath.Join(dir, layout.CleanerFile), []byte("0\n1\na 0 0\n"))
	for _, opts := range targets(t) {
		opts.Medium.FS = asBucket(t, dir)
		run(t, inBucket, opts).says("can't tell whether the logs are complete", "1 to 1 of a-0")
	}
}

// Aborted records stay hidden, although the transaction index is lost.
func TestLargeBucketWithoutTxnIndex(t *testing.T) {
	t.Parallel()
	s := newSource(t, "a-0")
	s.value("a-0", 1, 7, "aborted")
	s.marker("a-0", 2, 7, batch.ControlAbort)
	s.value("a-0", 3, noProducer, "kept")
	dir := s.closed()
	s.must(os.Remove(filepath.Join(dir, "a-0", layout.SegmentFile(0, layout.SuffixTxn))))
	for _, opts := range targets(t) {
		opts.Medium.FS = asBucket(t, dir)
		if got := values(t, run(t, inBucket, opts).open(), "a-0"); got != "kept" {
			t.Errorf("existing %v: got %q", opts.Existing, got)
		}
	}
}

// A mirror that has been silent for long, but has never said that it stops, may have later records.
func TestFinalDoubtsStalledMirror(t *testing.T) {
	t.Parallel()
	b, s := newSource(t, "a-0"), newServer(t)
	b.count("a-0", 3)
	asMirror(t, b.closed(), "")
	b.setUpToDate(`"finished":true`, time.Now())
	a := attempt{Options: restore.Options{Medium: backup.Medium{FS: asBucket(t, b.dir)}}}
	a.running.HoldBack = true
	move := s.restore(inBucket, a).Move
	if got := doubtsOf(t, move); got != "" {
		t.Errorf("after a single run: %s", got)
	}
	b.setUpToDate(`"running":true`, time.Now().Add(-2*time.Minute))
	if got := doubtsOf(t, move); !strings.Contains(got, "the mirror has stopped, or is behind") {
		t.Errorf("got the doubts %q", got)
	}
}
