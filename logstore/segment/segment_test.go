package segment

import (
	"log/slog"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// newSegment creates an empty segment on a disk in memory.
func newSegment(t testing.TB, topic map[string]string) (*Segment, *memdisk.Disk) {
	t.Helper()
	d := memdisk.New()
	e := &Env{
		Disk: d, Log: slog.New(slog.DiscardHandler), Dir: "/p-0", Own: true,
		Renumbered: func() bool { return false },
		Rebuilt:    func(*Segment, []byte, []byte) {},
		Retired:    func(*Segment) {},
	}
	e.Shared = NewShared(e.Disk, time.Now, Limits{Files: 10, Indexes: 1 << 20, Decoded: 1 << 20, Budget: 1 << 20})
	c := config.NewTopic(nil, topic, batch.CodecNone)
	e.Config.Store(&c)
	if err := e.Disk.Mkdir(e.Dir); err != nil {
		t.Fatal(err)
	}
	s, err := Create(e, 0)
	if err != nil {
		t.Fatal(err)
	}
	return s, d
}

// newBatch returns a record batch and its description.
func newBatch(t testing.TB, offset, timestamp int64, values ...string) ([]byte, Batch) {
	t.Helper()
	text := 0
	raw := testbatch.At(t, offset, batch.BuilderOptions{}, func(b *batch.Builder) {
		for _, v := range values {
			b.AppendValue(timestamp, []byte(v))
			text += len(v) + 1
		}
	})
	return raw, Batch{Size: len(raw), Text: int64(text), Records: int64(len(values)), MaxTimestamp: timestamp}
}

func appendBatch(t testing.TB, s *Segment, timestamp int64, values ...string) {
	t.Helper()
	raw, b := newBatch(t, s.Next(), timestamp, values...)
	if err := s.Append(raw, []Batch{b}); err != nil {
		t.Fatal(err)
	}
}

// seal completes a segment as when the log is rolled.
func seal(t testing.TB, s *Segment) {
	t.Helper()
	if err := s.FinishIndexes(); err != nil {
		t.Fatal(err)
	}
	s.Seal(s.Next())
}

// reopen returns the segment of the same files, as after a start.
func reopen(s *Segment) *Segment {
	again := New(s.Env, File{Base: s.Base})
	again.SealAt(s.Size(), s.Next())
	return again
}

// edit changes bytes of one of a segment's files.
func edit(t testing.TB, s *Segment, suffix string, pos int64, b ...byte) {
	t.Helper()
	f, err := s.Env.Disk.Edit(s.Path(suffix))
	if err == nil {
		_, err = f.WriteAt(b, pos)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A preallocated log file has the size of a full segment until Trim.
func TestTrim(t *testing.T) {
	s, d := newSegment(t, map[string]string{"preallocate": "true", "segment.bytes": "1000"})
	appendBatch(t, s, 1, "value")
	for _, want := range []int64{1000, s.Size()} {
		if info, err := d.Stat(s.Path(layout.SuffixLog)); err != nil || info.Size != want {
			t.Errorf("the file has %d bytes, want %d: %v", info.Size, want, err)
		}
		if err := s.Trim(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRemoveFiles checks that no file of a segment is left, because another segment may get the names.
func TestRemoveFiles(t *testing.T) {
	s, d := newSegment(t, nil)
	for _, suffix := range layout.Indexes {
		if err := layout.WriteFile(d, s.Path(suffix), nil, false); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.RemoveFiles(d); err != nil {
		t.Fatal(err)
	}
	if left, err := d.List(s.Env.Dir); len(left) > 0 || err != nil {
		t.Errorf("%v are left, %v", left, err)
	}
}
