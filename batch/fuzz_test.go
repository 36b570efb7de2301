package batch

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
)

// seeds returns a few batches of each partition that a broker wrote.
func seeds(f *testing.F) [][]byte {
	f.Helper()
	logs, err := filepath.Glob(filepath.Join(fixture.Unpack(f, "logs"), "*", "*.log"))
	if err != nil || len(logs) == 0 {
		f.Fatalf("%d logs, %v", len(logs), err)
	}
	var all [][]byte
	for _, log := range logs {
		b, err := os.ReadFile(log)
		if err != nil {
			f.Fatal(err)
		}
		s := NewScanner(bytes.NewReader(b), 0, int64(len(b)))
		const few, small = 3, 20000
		for n := 0; n < few && s.Next(); n++ {
			raw, err := s.Batch()
			if err != nil {
				f.Fatal(err)
			}
			if len(raw) < small {
				all = append(all, append([]byte{}, raw...))
			}
		}
	}
	return all
}

// FuzzDecode decodes batches with any header and records. It sets the right checksum, so
// that the decoder reaches the records.
func FuzzDecode(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) < HeaderSize {
			return
		}
		b = append([]byte{}, b...)
		h, err := ParseHeader(b)
		if err != nil {
			return
		}
		b = seal(b, h.Count)
		d := Decoder{MaxBytes: 1 << 20}
		var rs Records
		if d.Decode(b, &rs) != nil {
			return
		}
		valid := rs.Validate() == nil
		n, text := int32(0), []byte{}
		var r Record
		for rs.Next(&r) {
			n++
			text = append(append(text, r.Value...), '\n')
			if len(r.AppendHeaders(nil)) != int(r.headerCount) {
				t.Fatal("wrong number of headers")
			}
			if h.Attributes.Codec() == CodecNone && !bytes.Equal(b[r.ValuePos:r.ValuePos+len(r.Value)], r.Value) {
				t.Fatal("wrong ValuePos")
			}
		}
		if valid != (rs.Err() == nil) || valid && n != rs.Header.Count {
			t.Fatalf("%d of %d records, %v", n, rs.Header.Count, rs.Err())
		}
		got, err := rs.AppendValues(nil, 0)
		if (err == nil) != valid || valid && !bytes.Equal(got, text) {
			t.Fatalf("values %q, want %q, %v", got, text, err)
		}
		checkSkip(t, &rs)
	})
}

// checkSkip skips to the places around the end of each record that Next can read.
func checkSkip(t *testing.T, rs *Records) {
	t.Helper()
	var r, got Record
	rs.Reset()
	for first, before := *rs, *rs; rs.Next(&r); before = *rs {
		for _, from := range []Records{first, before} {
			size := len(from.Unread()) - len(rs.Unread())
			short, exact := from, from
			if short.Skip(size - 1); !short.Next(&got) || got.Offset != r.Offset {
				t.Fatalf("offset %d was skipped, although it ends later", r.Offset)
			}
			if exact.Skip(size); exact.at != rs.at || exact.seen != rs.seen {
				t.Fatalf("offset %d wasn't skipped", r.Offset)
			}
		}
	}
	valid := rs.Err() == nil
	rs.Reset()
	if rs.Skip(rs.Size() + 1); rs.Next(&r) || valid && rs.Err() != nil {
		t.Fatalf("after skipping everything: offset %d, %v", r.Offset, rs.Err())
	}
}

// FuzzScanner scans any bytes. The batches must lie within them, and the scanner must find
// them again if the rest is cut off.
func FuzzScanner(f *testing.F) {
	all := seeds(f)
	for i, b := range all {
		f.Add(b)
		f.Add(b[:len(b)-1])
		f.Add(append(append([]byte{}, b...), all[(i+1)%len(all)]...))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s, n := scan(b)
		if s.End() > int64(len(b)) {
			t.Fatalf("end %d of %d", s.End(), len(b))
		}
		if again, m := scan(b[:s.End()]); m != n || again.Stop() != EndOfData || again.Err() != nil {
			t.Fatalf("%d batches, then %d: %v", n, m, again.Err())
		}
		var all []byte
		for h, raw := range All(b) {
			if all = append(all, raw...); len(raw) != h.Size() {
				t.Fatalf("%d bytes for %+v", len(raw), h)
			}
		}
		if !bytes.HasPrefix(b, all) || int64(len(all)) < s.End() { // All doesn't check the order of offsets
			t.Fatalf("All has %d bytes, and the scanner %d", len(all), s.End())
		}
	})
}

// FuzzHeader parses any header. Computing with its offsets and its size must not overflow.
func FuzzHeader(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add(b[:HeaderSize])
		old := append([]byte{}, b[:HeaderSize]...)
		old[offsetMagic] = 1
		f.Add(old)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := ParseHeader(b)
		least := HeaderSize
		if h.Magic < Magic {
			least = LogOverhead + legacyLeast(h.Magic)
		}
		if err == nil && (h.Size() < least || h.LastOffset() < h.BaseOffset || h.NextOffset() <= h.LastOffset()) {
			t.Fatalf("%+v", h)
		}
	})
}

// FuzzDecompress decompresses any bytes with each codec. The result must respect the limit.
func FuzzDecompress(f *testing.F) {
	for _, b := range seeds(f) {
		h, err := ParseHeader(b)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(int8(h.Attributes.Codec()), b[HeaderSize:])
	}
	f.Add(int8(CodecZstd), []byte("\x28\xb5\x2f\xfd\x61\x01\x00\x00")) // a frame that needs a dictionary
	f.Fuzz(func(t *testing.T, codec int8, b []byte) {
		const limit = 1 << 16
		var d decompressors
		got, err := d.decompress(Codec(codec), append(make([]byte, 0, limit+1), 'x'), b)
		if Codec(codec) != CodecNone && err == nil && len(got) > limit+1 {
			t.Fatalf("%d bytes", len(got))
		}
		if len(got) == 0 || got[0] != 'x' {
			t.Fatal("the existing bytes of dst have changed")
		}
	})
}
