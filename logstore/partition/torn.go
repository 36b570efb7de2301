package partition

import (
	"klogfs/batch"
	"klogfs/logstore/layout"
)

// Tail describes the bytes after the last complete batch of a log.
type Tail struct {
	// Segment is the base offset of the segment, Position the position of the bytes in its file,
	// and Bytes their number.
	Segment  int64 `json:"segment"`
	Position int64 `json:"position"`
	Bytes    int64 `json:"bytes"`
}

// tornTail returns the bytes after the last complete batch of a broker's log: a batch that is being
// written, or what a crash has left. It returns nil if there are none, or only preallocated zeros.
func (p *Log) tornTail() *Tail {
	segs := p.Segments()
	if p.Env.Own || len(segs) == 0 {
		return nil
	}
	s := segs[len(segs)-1]
	if s.Summary() != nil {
		return nil // a bucket has only whole batches
	}
	at := s.Size()
	info, err := p.Env.Disk.Stat(s.Path(layout.SuffixLog))
	if err != nil || info.Size <= at {
		return nil
	}
	head := make([]byte, min(info.Size-at, batch.LeastSize))
	if err := s.ReadFull(head, at); err != nil || batch.AllZeros(head) {
		return nil
	}
	return &Tail{s.Base, at, info.Size - at}
}
