package format

import (
	"bytes"
	"maps"
	"slices"
	"strings"
)

// AppendPieces appends the lines of some pieces. They are also the content of a table.
func AppendPieces(dst []byte, pieces []Piece) []byte {
	for i := range pieces {
		p := &pieces[i]
		kind := "piece"
		if p.Table {
			kind = "table"
		}
		dst = appendBlock(dst, kind, &p.Block)
		dst = appendNumbers(dst, p.Skip, p.Size)
		dst = append(dst, '\n')
	}
	return dst
}

// ParseTable returns the pieces of a table, cut to its size. content is that of its block.
func ParseTable(table *Piece, content []byte) ([]Piece, error) {
	s := scanner{rest: content}
	var pieces []Piece
	for s.nextIs("piece") {
		pieces = append(pieces, s.piece(false))
	}
	if (&File{Pieces: pieces}).Size() < table.Size {
		s.fail("the table is too short")
	}
	return FirstBytes(pieces, table.Size), s.end()
}

// FirstBytes returns the pieces with the first size bytes of some pieces, which it doesn't change.
func FirstBytes(pieces []Piece, size int64) []Piece {
	for i, p := range pieces {
		switch {
		case size == 0:
			return pieces[:i:i]
		case size < p.Size:
			p.Size = size
			return append(pieces[:i:i], p)
		}
		size -= p.Size
	}
	return pieces
}

func (s *scanner) piece(table bool) Piece {
	p := Piece{Block: s.block(), Table: table}
	if table {
		p.Skip = s.upTo(0)
		p.Size = s.upTo(maxSize)
	} else {
		p.Skip = s.upTo(p.Block.Plain)
		p.Size = s.upTo(p.Block.Plain - p.Skip)
	}
	if p.Size == 0 {
		s.fail("empty piece")
	}
	return p
}

// AppendLayer appends the layer that turns one listing into another. old may be nil.
func AppendLayer(dst []byte, old, next Listing) []byte {
	var changed []string
	for path := range old {
		if next[path] == nil {
			changed = append(changed, path)
		}
	}
	for path, f := range next {
		if !f.equal(old[path]) {
			changed = append(changed, path)
		}
	}
	slices.Sort(changed)
	for _, path := range changed {
		dst = appendEntry(dst, path, old[path], next[path])
	}
	return dst
}

func (f *File) equal(g *File) bool {
	if f == g || g == nil {
		return f == g
	}
	sameContent := slices.Equal(f.Pieces, g.Pieces) && bytes.Equal(f.Tail, g.Tail)
	return sameContent && f.Inode == g.Inode && f.Dir == g.Dir && f.Modified.Equal(g.Modified)
}

func appendEntry(dst []byte, path string, old, f *File) []byte {
	switch {
	case f == nil:
		dst = appendWord(append(dst, "remove"...), path)
		return append(dst, '\n')
	case f.Dir:
		dst = appendWord(append(dst, "dir"...), path)
		dst = appendNumbers(dst, int64(f.Inode))
		return append(dst, '\n')
	}
	kept := 0
	for old != nil && kept < min(len(old.Pieces), len(f.Pieces)) && old.Pieces[kept] == f.Pieces[kept] {
		kept++
	}
	dst = appendWord(append(dst, "file"...), path)
	dst = appendNumbers(dst, int64(f.Inode), nanoseconds(f.Modified), int64(kept))
	dst = append(dst, '\n')
	dst = AppendPieces(dst, f.Pieces[kept:])
	if len(f.Tail) > 0 {
		dst = appendWord(append(dst, "tail"...), f.Tail)
		dst = append(dst, '\n')
	}
	return dst
}

// Apply returns a listing with the changes of a layer. It doesn't change l, which may be nil.
func (l Listing) Apply(layer []byte) (Listing, error) {
	next := make(Listing, len(l))
	maps.Copy(next, l)
	s := scanner{rest: layer}
	s.entries(next)
	return next, s.end()
}

func (s *scanner) entries(l Listing) {
	for {
		switch {
		case s.nextIs("remove"):
			delete(l, s.path())
		case s.nextIs("dir"):
			path := s.path()
			l[path] = &File{Dir: true, Inode: uint64(s.integer())}
		case s.nextIs("file"):
			path := s.path()
			l[path] = s.file(l[path])
		default:
			return
		}
	}
}

// path reads a path that can't lead out of the root.
func (s *scanner) path() string {
	path := string(s.bytes())
	for name := range strings.SplitSeq(path, "/") {
		if name == "" || name == "." || name == ".." || strings.Contains(name, "\x00") {
			s.fail("invalid path")
		}
	}
	return path
}

func (s *scanner) file(old *File) *File {
	if old == nil {
		old = new(File)
	}
	f := &File{Inode: uint64(s.integer())}
	f.Modified = s.time()
	kept := s.upTo(int64(len(old.Pieces)))
	f.Pieces = old.Pieces[:kept:kept]
	for {
		table := s.nextIs("table")
		if !table && !s.nextIs("piece") {
			break
		}
		f.Pieces = append(f.Pieces, s.piece(table))
	}
	if s.nextIs("tail") {
		f.Tail = s.bytes()
	}
	return f
}
