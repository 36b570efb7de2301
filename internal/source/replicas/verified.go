package replicas

import (
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	"klogfs/logstore/disk"
	"klogfs/logstore/segment"
)

// verified remembers the parts of a log's segments that have only valid batches of format 2. These can be sent again
// without being read.
type verified struct {
	mu sync.Mutex
	of map[*segment.Segment]*verifiedFile
}

type verifiedFile struct {
	// spans are in order, and don't touch each other.
	spans []span
	// file describes the file before the first span was added, or after an own append. since is the time of the former.
	file  disk.Info
	since time.Time
}

// A span is a sequence of whole batches in a segment.
type span struct {
	pos, stop int64
	// next is the offset after the last batch.
	next int64
	// transactional is false if no batch belongs to a transaction.
	transactional bool
}

const (
	// verifiedFor limits how long a span is trusted. The page cache may have dropped it, and the disk may return other bytes.
	verifiedFor = 5 * time.Minute
	mostSpans   = 64
)

// check forgets the spans of a segment if they are old, or if the file has changed. A file that has grown may also have been
// overwritten, unless this process appends to it. Call it before at and add.
func (v *verified) check(s *segment.Segment, appended bool) error {
	f, err := s.File.Acquire()
	if err != nil {
		return err
	}
	now, err := f.Stat()
	if s.File.Release(); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	known := v.of[s]
	if known != nil && appended && now.Size > known.file.Size {
		known.file = now
	}
	if known == nil || time.Since(known.since) > verifiedFor || now.Size != known.file.Size || !now.ModTime.Equal(known.file.ModTime) {
		if v.of == nil {
			v.of = map[*segment.Segment]*verifiedFile{}
		}
		maps.DeleteFunc(v.of, func(s *segment.Segment, f *verifiedFile) bool { return s.Gone() || time.Since(f.since) > verifiedFor })
		v.of[s] = &verifiedFile{file: now, since: time.Now()}
	}
	return nil
}

// at returns the span that has a position. It is empty if there is none.
func (v *verified) at(s *segment.Segment, pos int64) span {
	v.mu.Lock()
	defer v.mu.Unlock()
	if f := v.of[s]; f != nil {
		if i := sort.Search(len(f.spans), func(i int) bool { return f.spans[i].stop > pos }); i < len(f.spans) && f.spans[i].pos <= pos {
			return f.spans[i]
		}
	}
	return span{}
}

// after returns the position of the batch with an offset if the last span ends there. That is where a consumer waits.
func (v *verified) after(s *segment.Segment, offset int64) (pos int64, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	f := v.of[s]
	if f == nil || len(f.spans) == 0 {
		return 0, false
	}
	last := f.spans[len(f.spans)-1]
	return last.stop, last.next == offset
}

// add adds a span, and joins it with those that it touches.
func (v *verified) add(s *segment.Segment, added span) {
	v.mu.Lock()
	defer v.mu.Unlock()
	f := v.of[s]
	if f == nil || added.stop == added.pos {
		return
	}
	first := sort.Search(len(f.spans), func(i int) bool { return f.spans[i].stop >= added.pos })
	last := first
	for ; last < len(f.spans) && f.spans[last].pos <= added.stop; last++ {
		old := f.spans[last]
		added.pos, added.transactional = min(added.pos, old.pos), added.transactional || old.transactional
		if old.stop > added.stop {
			added.stop, added.next = old.stop, old.next
		}
	}
	if f.spans = slices.Replace(f.spans, first, last, added); len(f.spans) > mostSpans {
		smallest := slices.MinFunc(f.spans, func(a, b span) int { return int(a.stop - a.pos - (b.stop - b.pos)) })
		f.spans = slices.DeleteFunc(f.spans, func(s span) bool { return s == smallest })
	}
}
