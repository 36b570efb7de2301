package search

import (
	"encoding/binary"

	"klogfs/batch"
	"klogfs/internal/base/recycle"
)

// An overflow has the lines of a batch from the record at which a job has stopped. It saves decoding the batch again for
// each part of it that fits into memory. It is only a cache: without it, the search reads the batch again.
type overflow struct {
	tape // has a lineHeader before each line
	// first is the header of the first unread line.
	first lineHeader
	// These say what comes after the last line, as the fields of a job do. bytes is the size of the batch.
	next, nextTime, newest, bytes int64
	stopped                       bool
	err                           error
}

type lineHeader struct {
	offset, timestamp int64
	length            int
}

// lineHeaderSize is no less than runSize, so lines need no more memory than they take on a tape.
const lineHeaderSize = 32

func (h lineHeader) put(b []byte) {
	binary.LittleEndian.PutUint64(b, uint64(h.offset))
	binary.LittleEndian.PutUint64(b[8:], uint64(h.timestamp))
	binary.LittleEndian.PutUint64(b[16:], uint64(h.length))
}

func parseLineHeader(b []byte) lineHeader {
	return lineHeader{int64(binary.LittleEndian.Uint64(b)), int64(binary.LittleEndian.Uint64(b[8:])), int(binary.LittleEndian.Uint64(b[16:]))}
}

// saveRest returns the lines of r and of the selected records after it, or nil if they can't be saved.
func (j *job) saveRest(c *candidates, r *batch.Record) *overflow {
	if r.Size() > largeRecord || !j.s.memory.spill.hasRoom() {
		return nil
	}
	h := &c.recs.Header
	o := &overflow{tape: tape{spill: &j.s.memory.spill}, newest: -1}
	buf, failures := recycle.Get(largeRecord)[:0], j.failures
	defer func() { recycle.Put(buf) }()
	var last int64
	for more, lines := true, int64(0); more; lines++ {
		start := len(buf)
		buf = j.appendLine(append(buf, make([]byte, lineHeaderSize)...), h, r)
		last = r.Offset
		line := lineHeader{r.Offset, r.Timestamp, len(buf) - start - lineHeaderSize}
		if line.put(buf[start:]); lines == 0 {
			o.first = line
		}
		// The line of a large record would need too much memory now.
		if more = c.next(r); more && (r.Size() > largeRecord || j.s.reachesLimit(lines+1)) {
			o.next, o.nextTime, o.stopped, more = r.Offset, r.Timestamp, true, false
		}
		var err error
		if buf, err = o.write(buf, !more); err != nil {
			o.discard(o.unread())
			j.failures = failures // another job finds the later ones again
			return nil
		}
	}
	if !o.stopped {
		o.next, o.bytes = min(h.NextOffset(), j.only.To), int64(h.Size())
		o.newest, o.err = j.endBatch(c.recs)
	}
	switch {
	case j.aborted != nil:
		o.next = j.abortedAt
	case o.err != nil && !j.s.opts.SkipCorrupt: // a group must not pass the damage
		o.next = last + 1
	}
	return o
}

// load gives a job the next line of an overflow, and as many more as its partition has memory for.
func (j *job) load(o *overflow) error {
	size := max(lineHeaderSize+o.first.length, int(min(j.s.memory.share(), mostText)))
	n := min(size+lineHeaderSize, o.unread()) // with the header of the line that doesn't fit
	buf := recycle.Get(n)
	if err := o.peek(buf); err != nil {
		o.discard(o.unread())
		return err
	}
	at := 0
	for j.text = buf[:0]; at < n; {
		o.first = parseLineHeader(buf[at:])
		end := at + lineHeaderSize + o.first.length
		if end > size {
			break
		}
		j.text, at = append(j.text, buf[at+lineHeaderSize:end]...), end
		j.addToRuns(o.first.timestamp, 1, o.first.offset+1)
	}
	if o.discard(at); at < n {
		j.next, j.nextTime, j.stopped, j.overflow = o.first.offset, o.first.timestamp, true, o
		j.account(0)
		return nil
	}
	j.next, j.nextTime, j.stopped, j.newest = o.next, o.nextTime, o.stopped, o.newest
	j.noteError(o.err)
	j.account(o.bytes)
	return nil
}
