package spool

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sort"
	"time"

	"klogfs/internal/bucket/format"
)

// origin says when some objects were begun: before the state with a number, and at a time.
type origin struct {
	number int64
	begun  time.Time
}

// rewrite gives the same bytes of a file other pieces.
type rewrite struct {
	node *node
	// old has the pieces that the file had. They become kept, followed by the stretches.
	old, kept []format.Piece
	stretches []stretch
	// fold is set if the stretches become one table.
	fold bool
}

// stretch is some pieces in a row, none of them a table. If move is set, their bytes are uploaded again.
type stretch struct {
	pieces []format.Piece
	move   bool
}

// planner returns the rewrite of a file with some pieces, or nil if none is needed.
type planner func(n *node, pieces []format.Piece) (*rewrite, error)

// fetchAtOnce limits the stored blocks that a round of rewrites needs, so that they fit into the cache.
const fetchAtOnce = 8 << 20

// rewriteAll rewrites some files, many at a time.
func (s *Spool) rewriteAll(ctx context.Context, nodes []*node, plan planner) error {
	s.mu.Lock()
	nodes = sortedByPath(nodes, func(n *node) *node { return n })
	s.mu.Unlock()
	for len(nodes) > 0 {
		done, err := s.rewriteSome(ctx, nodes, plan)
		if err != nil {
			return err
		}
		nodes = nodes[done:]
	}
	return nil
}

// rewriteSome rewrites the first few files, and returns their number.
func (s *Spool) rewriteSome(ctx context.Context, nodes []*node, plan planner) (done int, err error) {
	// The first two bound the memory, and the last how long other rewrites wait.
	const mostFiles, mostPieces, longest = 8192, 100_000, time.Second
	s.rewriting.Lock()
	defer s.rewriting.Unlock()
	var rewrites []*rewrite
	needed := blockSet{blocks: map[format.Block]bool{}}
	begun := time.Now()
	isFull := func() bool {
		return needed.bytes >= fetchAtOnce || len(rewrites) >= mostFiles || needed.pieces >= mostPieces || time.Since(begun) > longest
	}
	for ; done == 0 || done < len(nodes) && !isFull(); done++ {
		r, err := plan(nodes[done], s.piecesOf(nodes[done]))
		if err != nil {
			return 0, err
		}
		if r != nil {
			rewrites = append(rewrites, r)
			needed.addMoved(r)
		}
	}
	if err := s.reader.Fetch(ctx, slices.Collect(maps.Keys(needed.blocks))); err != nil {
		return 0, err
	}
	return done, s.apply(ctx, rewrites)
}

// piecesOf returns the pieces of a file, or none if it was removed.
func (s *Spool) piecesOf(n *node) []format.Piece {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(n.links) == 0 {
		return nil
	}
	return n.pieces
}

// blockSet has blocks to fetch together. It leaves out those after the first few, which are fetched when they are read.
type blockSet struct {
	blocks map[format.Block]bool
	bytes  int64
	// pieces counts those of all rewrites, moved or not.
	pieces int
}

func (set *blockSet) addMoved(r *rewrite) {
	for _, st := range r.stretches {
		set.pieces += len(st.pieces)
		for _, p := range st.pieces {
			if st.move && !set.blocks[p.Block] && set.bytes < 2*fetchAtOnce {
				set.blocks[p.Block] = true
				set.bytes += p.Block.Length
			}
		}
	}
}

// apply uploads what some rewrites need, and changes the files that still begin with the old pieces.
func (s *Spool) apply(ctx context.Context, rewrites []*rewrite) error {
	s.mu.Lock()
	s.moving = &origin{s.next.Number, time.Now()}
	p := s.newPacker(ctx, s.moving.number)
	s.mu.Unlock()
	p.remember = true
	results, err := s.pack(p, rewrites)
	p.flush()
	err = errors.Join(err, p.wait())

	s.mu.Lock()
	defer s.mu.Unlock()
	s.moving = nil
	if err != nil {
		return err
	}
	for i, r := range rewrites {
		n := r.node
		if len(n.pieces) >= len(r.old) && slices.Equal(n.pieces[:len(r.old)], r.old) {
			n.pieces = slices.Concat(results[i], n.pieces[len(r.old):])
			s.touch(n)
		}
	}
	return nil
}

// pack returns the new pieces of each rewrite.
func (s *Spool) pack(p *packer, rewrites []*rewrite) ([][]format.Piece, error) {
	var sources []source
	for _, r := range rewrites {
		for _, st := range r.stretches {
			if st.move {
				sources = append(sources, s.sourceOf(p.ctx, st.pieces))
			}
		}
	}
	moved, err := p.addFiles(sources)
	if err != nil {
		return nil, err
	}
	results := make([][]format.Piece, len(rewrites))
	for i, r := range rewrites {
		var pieces []format.Piece
		for _, st := range r.stretches {
			if st.move {
				st.pieces = moved[0]
				moved = moved[1:]
			}
			pieces = append(pieces, st.pieces...)
		}
		if r.fold && len(pieces) > mergeCount {
			table, err := p.addText(format.AppendPieces(nil, pieces))
			if err != nil {
				return nil, err
			}
			pieces = []format.Piece{{Block: table, Size: sizeOf(pieces), Table: true}}
		}
		results[i] = slices.Concat(r.kept, pieces)
	}
	return results, nil
}

func sizeOf(pieces []format.Piece) int64 { return (&format.File{Pieces: pieces}).Size() }

// sourceOf reads pieces from the bucket.
func (s *Spool) sourceOf(ctx context.Context, pieces []format.Piece) source {
	ends := make([]int64, len(pieces))
	size := int64(0)
	for i, p := range pieces {
		size += p.Size
		ends[i] = size
	}
	return source{size: size, read: func(dst []byte, off int64) error {
		for i := sort.Search(len(ends), func(i int) bool { return ends[i] > off }); len(dst) > 0; i++ {
			content, err := s.reader.Content(ctx, pieces[i].Block)
			if err != nil {
				return err
			}
			end := pieces[i].Skip + pieces[i].Size
			n := copy(dst, content[end-(ends[i]-off):end])
			dst = dst[n:]
			off += int64(n)
		}
		return nil
	}}
}
