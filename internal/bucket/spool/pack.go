package spool

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

const (
	// blockSize is the content of a full block.
	blockSize = 1 << 20
	// Pieces below smallPiece share blocks of up to sharedSize, because they would hardly compress alone.
	smallPiece = 64 << 10
	sharedSize = 256 << 10
	// ownObject is the size from which on the bytes of a file share no object, which can then be deleted with the file.
	ownObject = 8 << 20
	// objectSize is the stored size at which an object ends. It and parallelUploads bound the memory.
	objectSize      = 12 << 20
	parallelUploads = 3
)

// source is some bytes of a file. read may be called concurrently.
type source struct {
	size int64
	read func(p []byte, off int64) error
}

// packer puts blocks into objects, and sends those in the background. One goroutine calls its methods, and finally flush
// and wait. No state may name a block before that.
type packer struct {
	s   *Spool
	ctx context.Context //nolint:containedctx // it lives as long as the call that has the context
	// number is for the keys. remember is set if shared blocks should be cached, because they will be merged soon.
	number   int64
	remember bool

	key     string
	content []byte
	sending errgroup.Group
}

func (s *Spool) newPacker(ctx context.Context, number int64) *packer {
	return &packer{s: s, ctx: ctx, number: number}
}

// plan is a block that is yet to be made.
type plan struct {
	ranges []sourceRange
	size   int64
	// first is set if the block begins an object.
	first bool
}

// sourceRange is a range of the source with an index.
type sourceRange struct {
	source    int
	off, size int64
}

// planBlocks divides sources into blocks. Those that get their own objects come last.
func planBlocks(sources []source) []plan {
	var common, own []plan
	shared := -1
	for i, src := range sources {
		if src.size < smallPiece {
			if shared < 0 || common[shared].size+src.size > sharedSize {
				shared = len(common)
				common = append(common, plan{})
			}
			common[shared].ranges = append(common[shared].ranges, sourceRange{i, 0, src.size})
			common[shared].size += src.size
			continue
		}
		for off := int64(0); off < src.size; {
			size := src.size - off
			if size >= blockSize+smallPiece { // leaves no small piece
				size = blockSize
			}
			block := plan{ranges: []sourceRange{{i, off, size}}, size: size}
			if src.size >= ownObject {
				block.first = off == 0
				own = append(own, block)
			} else {
				common = append(common, block)
			}
			off += size
		}
	}
	return append(common, own...)
}

// buffers has memory for blocks.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// addFiles compresses sources on all cores, and returns the pieces of each. No source may be empty.
func (p *packer) addFiles(sources []source) ([][]format.Piece, error) {
	pieces := make([][]format.Piece, len(sources))
	var g errgroup.Group
	g.SetLimit(min(runtime.GOMAXPROCS(0)+2, 8))
	turn := make(chan struct{})
	close(turn)
	var failed error // only the goroutine whose turn it is uses it
	for _, block := range planBlocks(sources) {
		mine, next := turn, make(chan struct{})
		turn = next
		g.Go(func() error {
			defer close(next)
			stored := buffers.Get().(*[]byte)
			defer buffers.Put(stored)
			err := p.seal(stored, &block, sources)
			<-mine
			if failed == nil {
				failed = err
			}
			if failed == nil {
				p.place(*stored, &block, pieces)
			}
			return nil
		})
	}
	_ = g.Wait() // failed has the error
	return pieces, failed
}

// seal reads the content of a block, and replaces stored by the block.
func (p *packer) seal(stored *[]byte, block *plan, sources []source) error {
	if p.ctx.Err() != nil {
		return context.Cause(p.ctx)
	}
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	*buffer = slices.Grow((*buffer)[:0], int(block.size))
	content := (*buffer)[:block.size]
	at := int64(0)
	for _, r := range block.ranges {
		if err := sources[r.source].read(content[at:at+r.size], r.off); err != nil {
			return err
		}
		at += r.size
	}
	var err error
	*stored, err = p.s.opts.Codec.Seal((*stored)[:0], content)
	return err
}

// place adds a block to the object, and its ranges to the pieces of their sources.
func (p *packer) place(stored []byte, block *plan, pieces [][]format.Piece) {
	if block.first {
		p.flush()
	}
	b := p.addBlock(stored, block.size)
	if p.remember && block.ranges[0].size < smallPiece {
		p.s.reader.Remember(b, stored)
	}
	skip := int64(0)
	for _, r := range block.ranges {
		pieces[r.source] = append(pieces[r.source], format.Piece{Block: b, Skip: skip, Size: r.size})
		skip += r.size
	}
}

// addText adds a block with a layer or a table.
func (p *packer) addText(text []byte) (format.Block, error) {
	stored, err := p.s.opts.Codec.Seal(nil, text)
	if err != nil {
		return format.Block{}, err
	}
	return p.addBlock(stored, int64(len(text))), nil
}

func (p *packer) addBlock(stored []byte, plain int64) format.Block {
	if len(p.content)+len(stored) > objectSize {
		p.flush()
	}
	if p.key == "" {
		p.key = format.NewDataKey(p.number)
	}
	if needed := len(p.content) + len(stored); needed > cap(p.content) { // append would copy large objects too often
		p.content = slices.Grow(p.content, max(len(stored), min(8*needed, objectSize)-len(p.content)))
	}
	b := format.Block{Object: p.key, Position: int64(len(p.content)), Length: int64(len(stored)), Hash: format.HashOf(stored), Plain: plain}
	p.content = append(p.content, stored...)
	return b
}

// flush ends the object, and begins to send it. It waits while too many are being sent.
func (p *packer) flush() {
	key, content := p.key, p.content
	if key == "" {
		return
	}
	p.key = ""
	p.content = nil
	select {
	case p.s.uploads <- struct{}{}:
	case <-p.ctx.Done():
		p.sending.Go(func() error { return context.Cause(p.ctx) })
		return
	}
	p.sending.Go(func() error {
		defer func() { <-p.s.uploads }()
		if err := p.s.create(p.ctx, key, content); !errors.Is(err, objects.ErrExists) { // nobody else knows the key
			return err
		}
		return nil
	})
}

// wait returns nil when all objects are stored.
func (p *packer) wait() error { return p.sending.Wait() }
