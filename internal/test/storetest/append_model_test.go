package storetest

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
)

// TestAppendAgainstModel appends random lines to a log with a random configuration, sometimes
// reopens it, and compares it with a list.
//
// A new segment begins if the active one would exceed segment.bytes. It also begins if an index has reached
// segment.index.bytes, or if the segment's offsets would span more than 2³¹ − 1.
func TestAppendAgainstModel(t *testing.T) {
	t.Parallel()
	fixture.Check(t, func(rt *rapid.T) {
		const dir = "/logs"
		opts := logstore.Options{Disk: memdisk.New(), MaxOpenFiles: 3}
		config := map[string]string{
			"segment.bytes":        fmt.Sprint(rapid.IntRange(2000, 20000).Draw(rt, "segment.bytes")),
			"index.interval.bytes": fmt.Sprint(rapid.IntRange(0, 5000).Draw(rt, "index.interval.bytes")),
			"compression.type":     rapid.SampledFrom([]string{"producer", "gzip", "snappy", "lz4", "zstd"}).Draw(rt, "compression.type"),
		}
		s, err := logstore.Open([]string{dir}, opts)
		if err != nil {
			rt.Fatal(err)
		}
		defer func() { _ = s.Close() }() // it may be closed already
		if err := s.CreateTopic("t", 1, config); err != nil {
			rt.Fatal(err)
		}
		var model []string
		for range rapid.IntRange(1, 12).Draw(rt, "steps") {
			if rapid.IntRange(0, 5).Draw(rt, "reopen") == 0 {
				if err := s.Close(); err != nil {
					rt.Fatal(err)
				}
				if s, err = logstore.Open([]string{dir}, opts); err != nil {
					rt.Fatal(err)
				}
			}
			p := teststore.Partition(t, s, "t-0")
			lines := rapid.SliceOfN(rapid.StringOfN(rapid.RuneFrom([]rune("abcé\x00")), 0, 100, 100), 1, 40).Draw(rt, "lines")
			teststore.Produce(t, p, lines...)
			model = append(model, lines...)
			checkModel(rt, t, p, model)
		}
		if err := s.Close(); err != nil {
			rt.Fatal(err)
		}
	})
}

func checkModel(rt *rapid.T, t *testing.T, p *logstore.Partition, model []string) {
	if p.EndOffset() != int64(len(model)) {
		rt.Fatalf("end offset %d, want %d", p.EndOffset(), len(model))
	}
	want := strings.Join(model, "\n") + "\n"
	if got := teststore.Text(t, p, format.Values); got != want {
		rt.Fatalf("values differ: %d bytes, want %d", len(got), len(want))
	}
	if size, err := p.View(format.Values).SizeContext(t.Context()); err != nil || size != int64(len(want)) {
		rt.Fatalf("size %d (%v), want %d", size, err, len(want))
	}
	at := rapid.IntRange(0, len(want)).Draw(rt, "at")
	r := p.View(format.Values).Open()
	defer r.Close()
	b, err := r.Read(int64(at), 50)
	if err != nil || string(b.B) != want[at:min(at+50, len(want))] {
		rt.Fatalf("read at %d: %q, %v", at, b.B, err)
	}
	b.Release()
	offset := rapid.IntRange(0, len(model)-1).Draw(rt, "offset")
	if got := teststore.Value(t, p, int64(offset)); got != model[offset] {
		rt.Fatalf("offset %d is %q, want %q", offset, got, model[offset])
	}
	var listed int64
	o := p.Offsets(int64(offset))
	for o.Next() {
		if o.Offset() != int64(offset)+listed {
			rt.Fatalf("listed %d after %d", o.Offset(), listed)
		}
		listed++
	}
	o.Close()
	if listed != int64(len(model)-offset) {
		rt.Fatalf("listed %d offsets", listed)
	}
}
