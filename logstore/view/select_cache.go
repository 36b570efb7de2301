package view

import (
	"klogfs/logstore/format"
	"klogfs/logstore/locks"
)

// selectionsMemory is the maximum size in bytes of the views of selections that are kept although
// nobody uses them.
const selectionsMemory = 32 << 20

// selectionKey identifies the view of a selection in the cache.
type selectionKey struct {
	set        *samples // those of the viewSet
	format     format.Format
	selection  Selection
	generation generation
}

// Select returns the view of the selected records in a format. Views that were used recently are
// cached, so that their text needn't be measured again.
func (v *Views) Select(f format.Format, s Selection) *View {
	all := v.View(f)
	s.IsStable = s.IsStable && v.Log.MayPass() // elsewhere, all readers stop there
	if s == Everything() {
		return all
	}
	key := selectionKey{all.samples, f, s, v.generation(s.From)}
	if cached, ok := v.opts.selections.Get(key); ok {
		return cached
	}
	selected := all.with(s)
	selected.cacheKey, selected.cachedSize, selected.generation = &key, viewSize, key.generation
	v.opts.selections.Add(key, selected, viewSize)
	return selected
}

// with returns a new view like v, with another selection.
func (v *View) with(s Selection) *View {
	return &View{views: v.views, format: v.format, samples: v.samples, selection: &s, generation: v.views.generation(s.From), mu: locks.NewTurn[locks.ViewMu]()}
}

// The memory in bytes that a view takes: for itself, for each piece, and for each entry of a text
// index.
const (
	viewSize  = 544
	pieceSize = 544
	entrySize = 16
)

// updateCachedSize tells the cache how much memory the view takes. The caller must hold mu.
func (v *View) updateCachedSize() {
	if v.cacheKey == nil {
		return
	}
	size := viewSize + int64(len(v.pieces))*pieceSize + v.endOf(v.reached)/selectionInterval*entrySize
	if size > v.cachedSize+v.cachedSize/4 {
		v.cachedSize = size
		v.views.opts.selections.Add(*v.cacheKey, v, size)
	}
}
