package blocks

import (
	"context"
	"fmt"
	"io"
	"iter"

	"klogfs/internal/bucket/format"
)

// A placed piece is no table, and begins at start in its file.
type placed struct {
	*format.Piece
	start int64
}

func (p placed) end() int64 { return p.start + p.Size }

// weight is what a piece counts against the limits for reading at once. It also limits the number of tiny blocks.
func (p placed) weight() int64 { return max(p.Block.Length, 64<<10) }

// piecesOf returns the pieces of a file that have bytes from one position up to another. It reads only the tables for those.
func (r *Reader) piecesOf(ctx context.Context, f *format.File, from, to int64) iter.Seq2[placed, error] {
	return func(yield func(placed, error) bool) {
		for outer := range overlapping(f.Pieces, 0, from, to) {
			if !outer.Table {
				if !yield(outer, nil) {
					return
				}
				continue
			}
			pieces, err := r.table(ctx, *outer.Piece)
			if err != nil {
				yield(placed{}, withExtent(err, outer.end()-max(from, outer.start)))
				return
			}
			for inner := range overlapping(pieces, outer.start, from, to) {
				if !yield(inner, nil) {
					return
				}
			}
		}
	}
}

// overlapping returns those of some pieces that have bytes of a range. The first piece begins at start.
func overlapping(pieces []format.Piece, start, from, to int64) iter.Seq[placed] {
	return func(yield func(placed) bool) {
		for i := 0; i < len(pieces) && start < to; i++ {
			p := placed{&pieces[i], start}
			if p.end() > from && !yield(p) {
				return
			}
			start = p.end()
		}
	}
}

// ReadAt reads from a file, like io.ReaderAt. It tells files apart by their inode numbers, and fetches ahead if one is read
// sequentially. The pieces of f must not change afterwards.
func (r *Reader) ReadAt(ctx context.Context, f *format.File, p []byte, off int64) (int, error) {
	if off < 0 {
		return 0, fmt.Errorf("read at the negative position %d", off)
	}
	size := f.Size()
	if off >= size && len(p) > 0 {
		return 0, io.EOF
	}
	tailStart := size - int64(len(f.Tail))
	n := int(min(max(tailStart-off, 0), int64(len(p))))
	if n > 0 {
		if n, err := r.readPieces(ctx, f, p[:n], off); err != nil {
			return n, err
		}
	}
	if n < len(p) {
		n += copy(p[n:], f.Tail[off+int64(n)-tailStart:])
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// readPieces fills p from the pieces of a file. It fetches many of them at once, but not more than the memory allows.
func (r *Reader) readPieces(ctx context.Context, f *format.File, p []byte, off int64) (n int, _ error) {
	for n < len(p) {
		from := off + int64(n)
		pieces, err := r.firstPieces(ctx, f, from, off+int64(len(p)))
		if err != nil {
			return n, err
		}
		copied, err := r.copyPieces(ctx, f, pieces, p[n:], from)
		n += copied
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// firstPieces returns as many pieces of a range as one caller may fetch at once. The range must not be empty.
func (r *Reader) firstPieces(ctx context.Context, f *format.File, from, to int64) (pieces []placed, _ error) {
	room := int64(4 << 20)
	for piece, err := range r.piecesOf(ctx, f, from, to) {
		if err != nil && len(pieces) == 0 {
			return nil, err
		}
		if err != nil || room <= 0 { // the next call begins there
			break
		}
		pieces = append(pieces, piece)
		room -= piece.weight()
	}
	return pieces, nil
}

// copyPieces copies some pieces to p, from the position off of their file on.
func (r *Reader) copyPieces(ctx context.Context, f *format.File, pieces []placed, p []byte, off int64) (n int, _ error) {
	downloads := r.start(blocksOf(pieces), false)
	last := pieces[len(pieces)-1]
	r.workAhead(f, off, min(off+int64(len(p)), last.end()), last)
	for i, piece := range pieces {
		c, err := r.use(ctx, piece.Block, downloads[i])
		if err != nil {
			return n, withExtent(err, piece.end()-off-int64(n))
		}
		within := c.bytes[piece.Skip : piece.Skip+piece.Size]
		served := copy(p[n:], within[off+int64(n)-piece.start:])
		n += served
		if piece.Size < piece.Block.Plain {
			served = 0
		}
		r.release(piece.Block, c, served)
	}
	return n, nil
}

func blocksOf(pieces []placed) []format.Block {
	blocks := make([]format.Block, 0, len(pieces))
	for _, p := range pieces {
		blocks = append(blocks, p.Block)
	}
	return blocks
}
