package segment

import (
	"errors"
	"math"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// A failed append leaves the segment as it was, even if the disk has stored a part of it.
func TestFailedAppend(t *testing.T) {
	for _, c := range []struct {
		name     string
		truncate error // the result of removing the partly written data
	}{{"removed", nil}, {"not removed", syscall.EIO}} {
		t.Run(c.name, func(t *testing.T) {
			s, d := newSegment(t, nil)
			appendBatch(t, s, 1, "one")
			size, next := s.Size(), s.Next()
			d.Fail(func(op memdisk.Op) error {
				switch op.Name {
				case "WriteAt":
					return errors.Join(memdisk.ErrShort, syscall.ENOSPC)
				case "Truncate":
					return c.truncate
				}
				return nil
			})
			raw, b := newBatch(t, next, 1, "two")
			err := s.Append(raw, []Batch{b})
			if !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrPartlyWritten) != (c.truncate != nil) {
				t.Error(err)
			}
			if s.Size() != size || s.Next() != next {
				t.Errorf("the segment ends at position %d, offset %d", s.Size(), s.Next())
			}
			d.Fail(nil)
			appendBatch(t, s, 1, "again")
			if got, damaged := walkAll(t, s); len(got) != 2 || got[1] != "1again" || damaged > 0 {
				t.Errorf("then the segment has %q, and %d damaged parts", got, damaged)
			}
		})
	}
}

// OpenTail finds the last complete batch, whatever follows it.
func TestOpenTail(t *testing.T) {
	torn, _ := newBatch(t, 3, 1, "torn")
	wrong := append([]byte{}, torn...)
	wrong[len(wrong)-1] ^= 1
	for _, c := range []struct {
		name string
		tail []byte
		want batch.StopReason
	}{
		{"nothing", nil, batch.EndOfData},
		{"zeros", make([]byte, 10_000), batch.ZeroTail},
		{"an incomplete batch", torn[:len(torn)-2], batch.TornTail},
		{"a wrong checksum", wrong, batch.Damaged},
	} {
		for _, trust := range []bool{false, true} {
			s, _ := newSegment(t, map[string]string{"index.interval.bytes": "0"})
			for _, v := range []string{"a", "b", "c"} {
				appendBatch(t, s, 1, v)
			}
			edit(t, s, layout.SuffixLog, s.Size(), c.tail...)
			again, read := New(s.Env, File{}), int64(0)
			stop, err := again.OpenTail(s.Size()+int64(len(c.tail)), trust, &TailRules{
				Gapless: math.MaxInt64, EpochAt: func(int64) int32 { return 0 },
				Progress: func(n int64) error { read += n; return nil },
				Damaged:  func(err error) { t.Error(err) },
			})
			if err != nil || stop != c.want || again.Size() != s.Size() || again.Next() != 3 {
				t.Errorf("%s, trust %t: stopped at position %d, offset %d, because of %v, %v; want %d and %v", c.name, trust, again.Size(), again.Next(), stop, err, s.Size(), c.want)
			}
			if read < s.Size() {
				t.Errorf("%s, trust %t: the progress is %d of %d bytes", c.name, trust, read, s.Size())
			}
			appendBatch(t, again, 1, "d")
		}
	}
}
