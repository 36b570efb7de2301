package spool

import (
	"os"
	"sort"
	"time"

	"klogfs/internal/base/system"
	"klogfs/internal/bucket/format"
)

// batch is a temporary file with what was written to all files for some time. It is sealed, uploaded, and then closed.
// Spool.mu guards it. Once it is sealed, only the uploader changes it.
type batch struct {
	file *os.File
	size int64
	runs []*run
	// number is that of the next state when the batch was sealed. sealed is zero until then.
	number int64
	sealed time.Time
	// uploaded is closed when the runs have their pieces, also those of all batches before.
	uploaded chan struct{}
}

// run is the bytes of one file in a batch.
type run struct {
	batch *batch
	node  *node
	spans []span
	size  int64
	// pieces is set when the run is uploaded.
	pieces []format.Piece
}

// span is a range of a batch. start is its position in the run.
type span struct{ position, size, start int64 }

// newBatch creates a file without a name, which no crash leaves behind.
func newBatch(dir string) (*batch, error) {
	f, err := system.CreateUnlinked(dir, ".klogfs-spool-")
	if err != nil {
		return nil, err
	}
	return &batch{file: f, uploaded: make(chan struct{})}, nil
}

// append adds a range of the open batch to a file without a tail.
func (b *batch) append(n *node, at span) {
	if len(n.parts) == 0 || n.parts[len(n.parts)-1].run.batch != b {
		r := &run{batch: b, node: n}
		b.runs = append(b.runs, r)
		n.parts = append(n.parts, part{run: r})
	}
	last := &n.parts[len(n.parts)-1]
	r := last.run
	at.start = r.size
	r.spans = append(r.spans, at)
	r.size += at.size
	last.size = r.size
}

// shorten keeps bytes out of the bucket that a file has lost. It leaves a sealed run, which a snapshot may need.
func (r *run) shorten(size int64) {
	if !r.batch.sealed.IsZero() {
		return
	}
	r.size = size
	r.spans = r.spans[:sort.Search(len(r.spans), func(i int) bool { return r.spans[i].start >= size })]
	if n := len(r.spans); n > 0 {
		r.spans[n-1].size = size - r.spans[n-1].start
	}
}

// find returns the range of the batch from a position of the run to the end of its span.
func (r *run) find(off int64) span {
	at := r.spans[sort.Search(len(r.spans), func(i int) bool { return r.spans[i].start > off })-1]
	skip := off - at.start
	return span{position: at.position + skip, size: at.size - skip, start: off}
}

// read fills p from a position of a sealed run.
func (r *run) read(p []byte, off int64) error {
	for len(p) > 0 {
		at := r.find(off)
		n, err := r.batch.file.ReadAt(p[:min(int64(len(p)), at.size)], at.position)
		if err != nil {
			return err
		}
		p = p[n:]
		off += int64(n)
	}
	return nil
}
