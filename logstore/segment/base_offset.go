package segment

import (
	"fmt"
	"math"
	"slices"

	"klogfs/batch"
)

// A misplaced batch is intact, except for its base offset.
type misplaced struct {
	// header is as in the file.
	header batch.Header
	// base is the right base offset, or unknownBase.
	base int64
}

// original returns the header as it was before the damage, if that is known.
func (m *misplaced) original() (batch.Header, bool) {
	h := m.header
	h.BaseOffset = m.base
	return h, m.base != unknownBase
}

// cause describes the damage.
func (m *misplaced) cause() error {
	if m.base == unknownBase {
		return fmt.Errorf("wrong base offset %d: %w", m.header.BaseOffset, batch.ErrOffsetOrder)
	}
	return fmt.Errorf("base offset %d instead of %d: %w", m.header.BaseOffset, m.base, batch.ErrOffsetOrder)
}

// checkBaseOffset turns the current step into damage if its batch is misplaced.
func (w *Walker) checkBaseOffset() {
	if m := w.Segment.misplacedAt(w.Pos); m != nil && m.header == w.Header {
		w.markMisplaced(m)
		return
	}
	if w.offsetUnknown {
		w.checkFirst()
		return
	}
	moved := w.Header.BaseOffset != w.Before
	// A batch that continues the previous one can only be misplaced if it has moved down by a whole gap.
	disputed := (moved && !w.Header.Wrapper() || w.gaps) && w.indexDisputes()
	if moved || disputed {
		w.judge(disputed || w.Header.BaseOffset < w.Before)
	}
}

// checkFirst is checkBaseOffset for the first batch of a walk that starts in the middle of a segment. Unless
// something confirms the batch, it gets the verdict of a walk that starts earlier.
func (w *Walker) checkFirst() {
	next, ok := w.following()
	continued := ok && next.BaseOffset == w.Header.NextOffset() || !ok && w.Segment.Next() == w.Header.NextOffset()
	if continued && (!w.gaps || !w.indexDisputes()) || w.indexConfirms() {
		return
	}
	if w.looksBack {
		w.judge(false)
		return
	}
	earlier := w.Segment.WalkTo(w.earlierStart(), w.limit(), math.MaxInt64)
	defer earlier.Close()
	earlier.hints.ix, earlier.looksBack = w.hints.ix, true
	const mostSteps = 1024 // without an index, the start can be far away
	for steps := 0; steps < mostSteps && earlier.Pos < w.Pos && earlier.Next(); {
		steps++
		if earlier.Err != nil && earlier.Stop > w.Pos {
			break
		}
	}
	switch {
	case earlier.IOErr != nil:
		w.IOErr = earlier.IOErr
	case earlier.Err != nil && earlier.misplaced == nil && earlier.Pos <= w.Pos && w.Pos < earlier.Stop:
		w.setDamage(min(earlier.Stop, w.End), earlier.Err)
	case earlier.Pos != w.Pos:
		w.judge(false)
	case earlier.misplaced != nil:
		w.Stop = min(earlier.Stop, w.End)
		w.markMisplaced(earlier.misplaced)
	}
}

// judge asks the witnesses about the current batch, if it overlaps with the next one, is the last one of the log, is near
// other damage, or is disputed already.
func (w *Walker) judge(disputed bool) {
	next, ok := w.following()
	overlaps := ok && next.BaseOffset < w.Header.NextOffset()
	beforeDamage := w.Stop < w.limit() && (!ok || !w.offsetsPossible(&next) || int64(next.Size()) > w.limit()-w.Stop)
	gap := w.Header.LeastOffset() > w.Before
	returns := gap && (overlaps || beforeDamage || w.surprisingGap()) && w.logReturns()
	w.passedGap = w.passedGap || gap && w.exact && !returns
	last := w.endsTail(w.Stop, &next)
	if !overlaps && !disputed && !last && !beforeDamage && !returns && !w.Restored {
		return
	}
	if !w.checksumRight(w.Pos, &w.Header) { // then its length may be wrong, and what follows is no witness
		if w.IOErr == nil && !w.Restored {
			w.markDamaged()
		}
		return
	}
	h, ok := w.Header, true
	if h.Wrapper() {
		h, ok = w.decodedHeader(w.Pos)
	}
	if !ok || h.BaseOffset == w.Before && !disputed { // a compressed message only seemed to follow a gap
		return
	}
	this := w.suspect(w.Pos, h, w.Before, w.exact)
	nearDamage := overlaps || beforeDamage || w.afterDamage()
	needsWitness := w.lengthOverwritten() || w.gapOverflows() || nearDamage && w.endedInGap()
	var wrong, both bool
	switch {
	case returns, needsWitness && this.count(h.BaseOffset) == 0:
		wrong = true
	case overlaps && w.checksumRight(w.Stop, &next):
		wrong, both = w.blame(this)
	case w.exact:
		wrong = this.outvoted()
	case last && w.skipped > 0:
		this = w.suspect(w.Pos, h, w.Before+w.skipped, true)
		wrong = this.outvoted()
	case last && w.afterDamage():
		wrong = this.onlyContradicted()
	}
	if !wrong {
		return
	}
	end := w.NextOffset
	m := &misplaced{header: w.Header, base: unknownBase}
	if !both && !w.Header.Wrapper() {
		m.base = this.likelyBase()
	}
	w.markMisplaced(m)
	if both {
		w.scanner.ContinueAt(end) // so the next batch is out of order
	}
}

// blame reports whether the current batch is the misplaced one of two that overlap. If it can't tell, both count as
// damaged: neither may be shown with offsets that it doesn't have.
func (w *Walker) blame(this *suspect) (wrong, both bool) {
	h, ok := w.decodedHeader(w.Stop)
	if !ok || w.Segment.misplacedAt(w.Stop) != nil {
		return false, false
	}
	next := w.suspect(w.Stop, h, w.NextOffset, true)
	if this.proven() != next.proven() {
		return this.proven(), false
	}
	ours, theirs := this.guilt(), next.guilt()
	wrong = ours > 0 && theirs < ours+lead
	return wrong, wrong && ours < theirs+lead
}

// suspect collects the votes for the batch at a position. The batches before it end at the offset from or, unless exact
// is set, later.
func (w *Walker) suspect(pos int64, h batch.Header, from int64, exact bool) *suspect {
	s := &suspect{header: h, from: from, to: w.maxNextOffset()}
	if exact {
		s.votes = append(s.votes, vote{base: from, weight: 1})
	}
	stop := pos + int64(h.Size())
	next, ok := w.headerAt(stop)
	if ok {
		if decoded, ok := w.decodedHeader(stop); ok {
			next = decoded
		}
		s.votes = append(s.votes, vote{base: next.BaseOffset - s.offsets(), weight: 1})
		if w.checksumRight(stop, &next) {
			s.to = min(s.to, next.BaseOffset)
		}
	}
	neighbors := len(s.votes)
	w.addIndexVotes(s, pos)
	if !ok && !w.pastPublished() {
		// A cleaned segment may end in a gap, so its end doesn't speak for the header against an index.
		atEnd := vote{base: s.to - s.offsets(), weight: 1}
		disputed := slices.ContainsFunc(s.votes[neighbors:], func(v vote) bool { return v.base != h.BaseOffset && v.weight > 0 })
		if !w.gaps || !disputed || atEnd.base != h.BaseOffset {
			s.votes = slices.Insert(s.votes, neighbors, atEnd)
		}
	}
	if w.endsTail(stop, &next) && w.rules.Witnesses != nil {
		for _, base := range w.rules.Witnesses(&s.header, from) {
			s.votes = append(s.votes, vote{base: base, weight: 1, weak: base > h.BaseOffset})
		}
	}
	return s
}

// stepOverMisplaced makes the batch after the current step the current one, if it is intact but for a base offset that
// is out of order. The current step has been judged already, so that batch is the misplaced one.
func (w *Walker) stepOverMisplaced() bool {
	b, err := w.Segment.Peek(w.Stop, w.End)
	if w.IOErr = err; err != nil {
		return false
	}
	stated := statedBase(b)
	batch.SetBaseOffset(b, 0) // ParseHeader refuses a negative one
	h, err := batch.ParseHeader(b)
	if err != nil || h.Wrapper() || int64(h.Size()) > w.End-w.Stop || !w.checksumRight(w.Stop, &h) {
		return false
	}
	h.BaseOffset = stated
	w.Pos, w.Stop, w.Before = w.Stop, w.Stop+int64(h.Size()), w.NextOffset
	w.markMisplaced(&misplaced{header: h, base: w.suspect(w.Pos, h, w.Before, w.exact).likelyBase()})
	return true
}

// markMisplaced turns the current step into damage.
func (w *Walker) markMisplaced(m *misplaced) {
	if !w.pastPublished() { // otherwise, recovery may cut it off
		w.Segment.rememberMisplaced(w.Pos, m)
	}
	w.setDamage(w.Stop, m.cause())
	w.misplaced = m
}

// setDamage turns the current step into damage that ends at a position.
func (w *Walker) setDamage(stop int64, cause error) {
	w.Stop, w.NextOffset = stop, w.Before
	w.Err, w.Restored = w.Segment.Corruption(w.Pos, cause), false
	if w.Before >= w.skipBelow {
		w.Stop = w.End
	}
	w.scanner.Reset(w.Segment, w.Stop, w.End)
	w.scanner.ContinueAt(w.Before)
}

// original returns the header of the current batch. If the batch is misplaced, the header has the right base offset. It
// returns false for other damage, or if that offset is unknown.
func (w *Walker) original() (batch.Header, bool) {
	if w.misplaced != nil {
		return w.misplaced.original()
	}
	return w.Header, w.Err == nil
}

// misplacedAt returns the misplaced batch that a walk has found at a position, or nil. Later walks may lack its witnesses.
func (s *Segment) misplacedAt(pos int64) *misplaced {
	if !s.hasMisplaced.Load() {
		return nil
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.misplaced[pos]
}

func (s *Segment) rememberMisplaced(pos int64, m *misplaced) {
	const most = 1 << 12
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.misplaced == nil {
		s.misplaced = map[int64]*misplaced{}
	}
	if len(s.misplaced) < most {
		s.misplaced[pos] = m
	}
	s.hasMisplaced.Store(true)
}

func (s *Segment) forgetMisplaced() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.misplaced = nil
	s.hasMisplaced.Store(false)
}
