package blocks

import (
	"math"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/lru"
	"klogfs/internal/bucket/format"
)

const (
	// A stream is sequential after this many reads and this much progress. Looking up one record needs less.
	leastReads    = 3
	leastProgress = 256 << 10
	// pieceProgress is the progress of a read that gets to another piece, which may have cost a request.
	pieceProgress = 64 << 10
	// leastSlack is how far a read may be from the end of a stream, and still belong to it. mostSlack is for long streams, whose
	// parts may be read by several goroutines.
	leastSlack = 128 << 10
	mostSlack  = 32 << 20
	// growth is the window for each byte of progress.
	growth = 8
	// decodedAhead is how many bytes are decoded before a stream needs them.
	decodedAhead = 3 << 20
)

// A stream is a series of reads of a file that follow each other, more or less.
type stream struct {
	// end is the end of its furthest read, and pieceEnd that of the piece there.
	end, pieceEnd   int64
	reads, progress int64
	// The file was requested up to fetched. More is requested when end passes refill.
	fetched, refill int64
	// decoded is how far the decoding has been started.
	decoded int64
	// period is the last one in which it has counted as active.
	period int64
}

func (s *stream) has(from int64) bool {
	slack := min(max(4*s.progress, leastSlack), mostSlack)
	return s.end-slack <= from && from <= s.end+slack
}

// streams has the streams of the files that were read last. The active ones share the memory for working ahead.
type streams struct {
	fetchBytes, decodeBytes int64
	began                   time.Time

	mu      sync.Mutex
	byInode lru.Cache[uint64, []*stream]
	// active counts the sequential streams in this period, and wasActive those in the one before.
	period, active, wasActive int64
	// readThrough is the progress of the last stream that has reached the end of its file, at the time ended.
	readThrough int64
	ended       time.Time
}

func newStreams(fetchBytes, decodeBytes int64) *streams {
	const files = 4096
	return &streams{fetchBytes: fetchBytes, decodeBytes: decodeBytes, began: time.Now(), byInode: lru.New[uint64, []*stream](files, nil)}
}

// find returns the stream that a read belongs to, or a new one.
func (all *streams) find(inode uint64, from int64) *stream {
	const perFile = 8
	known, _ := all.byInode.Get(inode)
	var best *stream
	for _, s := range known {
		if s.has(from) && (best == nil || s.progress > best.progress) {
			best = s
		}
	}
	if best == nil {
		best = &stream{end: from}
	}
	if len(known) == 0 || known[0] != best {
		known = slices.DeleteFunc(known, func(s *stream) bool { return s == best })
		known = slices.Insert(known, 0, best)
		all.byInode.Add(inode, known[:min(len(known), perFile)], 1)
	}
	return best
}

// countActive notes that a stream is active, and returns how many are.
func (all *streams) countActive(s *stream) int64 {
	period := 1 + int64(time.Since(all.began)/time.Second)
	if period != all.period {
		all.wasActive = 0
		if period == all.period+1 {
			all.wasActive = all.active
		}
		all.active = 0
		all.period = period
	}
	if s.period != period {
		s.period = period
		all.active++
	}
	return max(all.active, all.wasActive)
}

// finish notes that a sequential stream has reached the end of its file. It no longer needs a share of the memory.
func (all *streams) finish(s *stream) {
	switch s.period {
	case 0:
	case all.period:
		all.active--
	case all.period - 1:
		all.wasActive--
	}
	s.period = 0
	all.readThrough = min(s.progress, s.end)
	all.ended = time.Now()
}

// inherit makes a stream at the start of a file sequential at once, if another file was just read to its end. That saves a round
// trip for each segment and partition.
func (all *streams) inherit(s *stream) {
	if all.readThrough > 0 && time.Since(all.ended) < time.Second {
		s.reads = leastReads
		s.progress = max(min(all.readThrough, longestRequest)/growth, leastProgress)
	}
	all.readThrough = 0
}

// workAhead notes a read of a range, which ends in the piece last. If the reader is sequential, it starts to fetch and
// decode what follows.
func (r *Reader) workAhead(f *format.File, from, to int64, last placed) {
	all := r.streams
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.find(f.Inode, from)
	size := f.Size() - int64(len(f.Tail))
	if from == 0 && s.end >= size { // the file is read again
		*s = stream{}
	}
	if to <= s.end {
		return
	}
	if s.end == 0 && size >= leastProgress {
		all.inherit(s)
	}
	s.reads++
	s.progress += to - max(from, s.end)
	s.end = to
	if last.start >= s.pieceEnd && s.reads > 1 {
		s.progress += pieceProgress
	}
	s.pieceEnd = last.end()
	if s.reads < leastReads || s.progress < leastProgress {
		return
	}
	if s.end >= size {
		all.finish(s)
		return
	}
	active := all.countActive(s)
	if s.end >= s.refill {
		s.refill = math.MaxInt64 // until fetchAhead has found the pieces
		go r.fetchAhead(f, s, s.pieceEnd, min(growth*s.progress, all.fetchBytes/active))
	}
	decodeFrom := max(s.decoded, s.pieceEnd)
	decodeTo := min(s.pieceEnd+min(decodedAhead, all.decodeBytes/active-last.Block.Plain), s.fetched)
	if decodeTo-decodeFrom >= last.Size && last.Size == last.Block.Plain { // a shared block may be much larger than its piece
		s.decoded = decodeTo
		go r.decodeAhead(f, s, decodeFrom, decodeTo)
	}
}

// fetchAhead requests the pieces from a position on that fit into a window of stored bytes. The next call is due when a
// quarter of them was read, so that it has enough neighbors to join.
func (r *Reader) fetchAhead(f *format.File, s *stream, from, window int64) {
	var pieces []placed
	for p, err := range r.piecesOf(r.ctx, f, from, math.MaxInt64) {
		if err != nil { // the reader will get the error itself
			break
		}
		window -= p.weight()
		if window < 0 {
			break
		}
		pieces = append(pieces, p)
	}
	r.streams.mu.Lock()
	defer r.streams.mu.Unlock()
	pieces = slices.DeleteFunc(pieces, func(p placed) bool { return p.start < s.end }) // the reader was faster
	r.Prefetch(blocksOf(pieces))
	s.refill = from + 1
	if len(pieces) > 0 {
		s.refill = pieces[len(pieces)/4].start + 1
		s.fetched = pieces[len(pieces)-1].end()
	}
}

// decodeAhead decodes the blocks of a range that was requested, up to the first one that the file shares with others.
func (r *Reader) decodeAhead(f *format.File, s *stream, from, to int64) {
	for p, err := range r.piecesOf(r.ctx, f, from, to) {
		if err != nil || p.Size < p.Block.Plain {
			return
		}
		r.streams.mu.Lock()
		isRead := p.start < s.end
		r.streams.mu.Unlock()
		if isRead {
			continue
		}
		c, err := r.use(r.ctx, p.Block, nil)
		if err != nil { // the reader will get the error itself
			return
		}
		r.release(p.Block, c, 0)
	}
}
