package spool

import (
	"context"
	"maps"
	"slices"

	"klogfs/internal/bucket/format"
)

const (
	// mergeCount is how many small pieces are merged at least.
	mergeCount = 8
	// foldCount is how many pieces in a row become a table.
	foldCount = 32
)

// Tidy keeps the lists of pieces short: it turns long ones into tables. With merge, it also uploads the small pieces at
// the end of a file again as one, so that reading them needs fewer requests, and their objects can be deleted.
func (s *Spool) Tidy(ctx context.Context, merge bool) error {
	ctx, stop := s.whileAlive(ctx)
	defer stop()
	nodes := s.takeGrown(merge)
	err := s.rewriteAll(ctx, slices.Collect(maps.Keys(nodes)), func(n *node, pieces []format.Piece) (*rewrite, error) {
		return planTidy(n, pieces, merge), nil
	})
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		maps.Copy(s.grown, nodes)
	}
	return err
}

// takeGrown returns the files that Tidy must look at.
func (s *Spool) takeGrown(merge bool) map[*node]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	nodes := s.grown
	s.grown = map[*node]bool{}
	maps.DeleteFunc(nodes, func(n *node, _ bool) bool { return len(n.pieces) < mergeCount })
	if merge {
		maps.Copy(nodes, s.unmerged)
		clear(s.unmerged)
	} else {
		maps.Copy(s.unmerged, nodes)
	}
	return nodes
}

func planTidy(n *node, pieces []format.Piece, merge bool) *rewrite {
	afterTables := len(pieces)
	for afterTables > 0 && !pieces[afterTables-1].Table {
		afterTables--
	}
	loose := pieces[afterTables:]
	large := len(loose) - smallAtEnd(loose)
	merged := 0
	if merge {
		merged = mergeable(loose[large:])
	}
	switch from := len(pieces) - merged; {
	case large >= foldCount: // the small ones stay, to be merged
		return &rewrite{node: n, old: pieces[:afterTables+large], kept: pieces[:afterTables], stretches: []stretch{{pieces: loose[:large]}}, fold: true}
	case merged > 0:
		return &rewrite{node: n, old: pieces, kept: pieces[:from], stretches: []stretch{{pieces: pieces[from:], move: true}}}
	case len(loose) >= 2*foldCount:
		return &rewrite{node: n, old: pieces, kept: pieces[:afterTables], stretches: []stretch{{pieces: loose}}, fold: true}
	}
	return nil
}

// smallAtEnd returns the number of small pieces at the end.
func smallAtEnd(pieces []format.Piece) (n int) {
	for n < len(pieces) && pieces[len(pieces)-1-n].Size < smallPiece {
		n++
	}
	return n
}

// mergeable returns how many pieces at the end should be merged. The result is several times as large as each of them, so a
// byte is merged only a few times.
func mergeable(pieces []format.Piece) (count int) {
	const leastGrowth = 5
	var sum, largest int64
	for n := 1; n <= len(pieces); n++ {
		size := pieces[len(pieces)-n].Size
		sum += size
		largest = max(largest, size)
		if n >= mergeCount && sum >= leastGrowth*largest {
			count = n
		}
	}
	return count
}
