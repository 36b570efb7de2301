package powercut

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sort"
)

const (
	// sector is the number of bytes that a disk writes atomically.
	sector = 512
	// superblock is the end of the file system's first block. The journal doesn't protect
	// it. So ext4 relies on the disk to write it completely.
	superblock = 4096
)

// Recording has the writes and flushes of a disk in order.
type Recording struct {
	start   *os.File
	entries []entry
}

// entry is a write or a flush.
type entry struct {
	end  int64 // moment after the entry
	off  int64
	data []byte // empty for a flush
}

// Now returns the current moment, as the size of the recording.
func (d *Disk) Now() int64 {
	info, err := d.recording.Stat()
	if err != nil {
		panic(err) // a file in memory can't fail
	}
	return info.Size()
}

func newRecording(start *os.File, written []byte) *Recording {
	r := &Recording{start: start}
	for at := 0; at < len(written); {
		e := entry{off: int64(binary.LittleEndian.Uint64(written[at:]))}
		length := int(binary.LittleEndian.Uint64(written[at+8:]))
		at += entryHeader
		e.data = written[at : at+length]
		at += length
		e.end = int64(at)
		r.entries = append(r.entries, e)
	}
	return r
}

// Len returns the number of writes and flushes.
func (r *Recording) Len() int { return len(r.entries) }

// At returns the number of writes and flushes up to a moment.
func (r *Recording) At(moment int64) int {
	return sort.Search(len(r.entries), func(i int) bool { return r.entries[i].end > moment })
}

// Cut simulates a power failure after n writes and flushes. It returns this moment, and the
// content that the disk may have afterwards. The content has everything that was flushed, and
// all, some or none of the sectors of each later write.
func (r *Recording) Cut(rng *rand.Rand, n int) (moment int64, content *os.File, err error) {
	flushed := n
	for flushed > 0 && len(r.entries[flushed-1].data) > 0 {
		flushed--
	}
	if n > 0 {
		moment = r.entries[n-1].end
	}
	info, err := r.start.Stat()
	if err != nil {
		return 0, nil, err
	}
	content, err = newMemory("disk", info.Size())
	if err != nil {
		return 0, nil, err
	}
	err = copyData(content, r.start)
	for _, e := range r.entries[:flushed] {
		_, werr := content.WriteAt(e.data, e.off)
		err = errors.Join(err, werr)
	}
	kept, torn := rng.Float64(), rng.Float64()/2
	for _, e := range r.entries[flushed:n] {
		switch {
		case e.off >= superblock && rng.Float64() < torn:
			err = errors.Join(err, tear(rng, content, e))
		case rng.Float64() < kept:
			_, werr := content.WriteAt(e.data, e.off)
			err = errors.Join(err, werr)
		}
	}
	if err != nil {
		return 0, nil, fmt.Errorf("cut at %d: %w", n, err)
	}
	return moment, content, nil
}

// tear executes a part of a write: either the sectors before a random one, or a random
// selection of sectors.
func tear(rng *rand.Rand, content *os.File, e entry) error {
	sectors := len(e.data) / sector
	first, anywhere := rng.IntN(sectors), rng.IntN(2) == 0
	for i := range sectors {
		if anywhere && rng.IntN(2) == 0 || !anywhere && i >= first {
			continue
		}
		if _, err := content.WriteAt(e.data[i*sector:][:sector], e.off+int64(i*sector)); err != nil {
			return err
		}
	}
	return nil
}
