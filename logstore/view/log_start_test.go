package view

import (
	"context"
	"strings"
	"testing"
	"time"

	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// TestLogStartWithinSegment checks that the records below the log start offset are never decoded, although
// their segment has others.
func TestLogStartWithinSegment(t *testing.T) {
	d := memdisk.New()
	s := newStore(d)
	l := s.open(t, "t", true, nil)
	for range 1000 {
		l.append(t, strings.Repeat("x", 99))
	}
	if _, err := l.Log.DeleteRecords(900); err != nil {
		t.Fatal(err)
	}
	v := l.View(format.TSV)
	want := strings.Repeat(`\N`+"\t"+strings.Repeat("x", 99)+"\n", 100)
	if got := readAll(t, v, 1000); got != want {
		t.Errorf("got %d bytes, want %d", len(got), len(want))
	}
	size, err := v.SizeContext(t.Context())
	if measured := s.opts.Measured.Load(); err != nil || size != int64(len(want)) || measured > l.Log.Bytes()/5 {
		t.Errorf("size %d, want %d; measured %d of %d bytes; %v", size, len(want), measured, l.Log.Bytes(), err)
	}
	if _, err := l.Log.DeleteRecords(950); err != nil {
		t.Fatal(err)
	}
	if err := l.Log.Dir.WriteCheckpoints(func(c *logdir.Checkpoints) {
		c.RecoveryPoints[l.Log.TopicPartition()], c.LogStarts[l.Log.TopicPartition()] = l.Log.CheckpointOffsets()
	}); err != nil {
		t.Fatal(err)
	}
	l.close(t)

	s = newStore(d)
	l = s.open(t, "t", true, nil)
	if got := readAll(t, l.View(format.TSV), 1000); got != want[:len(want)/2] || s.opts.Measured.Load() != 0 {
		t.Errorf("after a restart: %d bytes, want %d; measured %d", len(got), len(want)/2, s.opts.Measured.Load())
	}
}

// TestLookWhileMeasuringDeleted looks at a size while a reader measures text below the log start offset.
func TestLookWhileMeasuringDeleted(t *testing.T) {
	d := &blockedDisk{Disk: memdisk.New(), waiting: make(chan struct{}, 1), least: 4096}
	s := newStore(d)
	s.opts.MeasureAtOnce = 1
	s.opts.Background = func(func(context.Context)) {}
	l := s.open(t, "t", true, nil)
	for range 1000 {
		l.append(t, strings.Repeat("x", 99))
	}
	v := l.View(format.JSONL)
	r := v.Open()
	defer r.Close()
	read := func() error {
		b, err := r.Read(0, 1000)
		if err == nil {
			b.Release()
		}
		return err
	}
	if err := read(); err != nil { // now the start of the segment is measured
		t.Fatal(err)
	}
	if _, err := l.Log.DeleteRecords(900); err != nil {
		t.Fatal(err)
	}
	gate := make(chan struct{})
	d.gate.Store(&gate)
	done := make(chan error, 1)
	go func() { done <- read() }()
	<-d.waiting
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if exact, err := v.IsExact(ctx); err != nil || exact {
		t.Errorf("exact: %v, %v", exact, err)
	}
	d.gate.Store(nil)
	close(gate)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// slowLoadDisk calls meanwhile once, before it opens a text index.
type slowLoadDisk struct {
	*memdisk.Disk
	meanwhile func()
}

func (d *slowLoadDisk) Open(name string) (disk.File, error) {
	if f := d.meanwhile; f != nil && strings.HasSuffix(name, layout.TextIndexes[format.TSV]) {
		d.meanwhile = nil
		f()
	}
	return d.Disk.Open(name)
}

// TestDeleteWhileLoading lets two calls load the same text index. The slower one sees a later log start offset, but
// must not move the start of the text: readers would begin within a line.
func TestDeleteWhileLoading(t *testing.T) {
	d := &slowLoadDisk{Disk: memdisk.New()}
	l := newStore(d).open(t, "t", true, nil)
	l.append(t, "a", "b")
	l.append(t, "a longer line")
	deleteBelow := func(offset int64) {
		if _, err := l.Log.DeleteRecords(offset); err != nil {
			t.Fatal(err)
		}
	}
	r := l.View(format.TSV).Open()
	defer r.Close()
	deleteBelow(1)
	d.meanwhile = func() {
		if _, err := r.view.locate(t.Context(), 0, progress{}); err != nil { // as another reader does
			t.Fatal(err)
		}
		deleteBelow(2)
	}
	l.texts.get(l.Log.Segments()[0], l.Formatter(format.TSV)).load()
	if got, want := readFrom(t, r, 0, 1000), `\N`+"\ta longer line\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
