package segment

import (
	"fmt"
	"math"

	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
)

// readPastLoss goes on with a read of the log that has ended after n bytes, if the next ones are lost.
func (s *Segment) readPastLoss(f disk.File, b []byte, off int64, n int, err error) (int, error) {
	for {
		lost := inbucket.Lost(s.Env.Disk, err)
		if lost == 0 {
			return n, inbucket.MarkFailed(err)
		}
		end := int64(n) + lost
		s.losses.Store(off+end, err.Error())
		for ; n < len(b) && int64(n) < end; n++ {
			b[n] = 0xFF // no batch begins with it, so walks treat it like damage on a disk
		}
		var more int
		more, err = f.ReadAt(b[n:], off+int64(n))
		n += more
	}
}

// explainLoss adds the next lost object, if there is one, to the cause of damage at a position.
func (s *Segment) explainLoss(position int64, cause error) error {
	nearest := int64(math.MaxInt64)
	explained := cause
	for key, reason := range s.losses.Range {
		if end := key.(int64); end > position && end < nearest {
			nearest = end
			explained = fmt.Errorf("%w: %s", cause, reason)
		}
	}
	return explained
}

// readIntactEntries reads a range of an index without its lost entries: a sparser index is right, too.
func (s *Segment) readIntactEntries(suffix string, from, to int64) (entries []byte, omitted int, _ error) {
	size := entrySizes[suffix]
	for {
		read, err := inbucket.ReadRange(s.Env.Disk, s.Path(suffix), from, to)
		lost := inbucket.Lost(s.Env.Disk, err)
		if lost == 0 && omitted == 0 {
			return read, 0, err
		}
		whole := len(read) / size
		entries = append(entries, read[:whole*size]...)
		if lost == 0 {
			return entries, omitted, err
		}
		passed := (int(min(int64(len(read))+lost, to-from)) + size - 1) / size
		omitted += passed - whole
		from += int64(passed * size)
	}
}

var entrySizes = map[string]int{layout.SuffixOffset: index.OffsetEntrySize, layout.SuffixTime: index.TimeEntrySize}
