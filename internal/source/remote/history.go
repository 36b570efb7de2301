package remote

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"sync"

	"klogfs/internal/base/fingerprint"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/disk"
	"klogfs/logstore/shifts"
)

// history keeps what the numbering of a partition's texts depends on.
type history struct {
	p    *Partition
	file *shifts.File

	// mu is held while losses are noted. truncations is how many of the log's were.
	mu          sync.Mutex
	truncations int
}

// readHistory returns the saved history. It has not been compared with the log.
func (p *Partition) readHistory() *shifts.File {
	opts := shifts.Options{Disk: disk.OS{}, InCache: true, Topic: p.topic.id, Gone: p.Deleted, Log: p.s.opts.Log}
	if dir := p.s.opts.HistoryDir; dir != "" {
		name := fingerprint.OfNames(p.s.client.ID(), "false") // another name would lose the saved histories
		opts.Path = filepath.Join(dir, fmt.Sprintf("%016x", name), p.Name(), shifts.FileName)
	}
	f := shifts.Open(opts)
	if at, ok := p.s.replaced.Load(p.tp.Topic); ok {
		f.Renew(at.(int64))
	}
	return f
}

// openHistory returns the history. The first call asks the leader whether it still has what an earlier mount has shown.
func (p *Partition) openHistory(ctx context.Context) (*history, error) {
	if h := p.history.Load(); h != nil {
		return h, nil
	}
	h := &history{p: p, file: p.savedHistory()}
	mark := h.file.Mark()
	from, err := p.lostFrom(ctx, mark)
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if p.history.CompareAndSwap(nil, h) {
		h.file.Lose(from, mark.End)
	}
	return p.history.Load(), nil
}

// lostFrom returns the offset from which on the leader no longer has the records below a mark, or the end of the mark.
func (p *Partition) lostFrom(ctx context.Context, mark shifts.Mark) (from int64, _ error) {
	if mark.End <= p.state().start {
		return mark.End, nil
	}
	err := p.ask(ctx, func(ctx context.Context, r cluster.Replica) (err error) {
		now := cluster.EpochEnd{EndOffset: -1}
		if mark.Epoch >= 0 && r.LeaderEpoch >= 0 {
			now, err = p.s.client.EpochEnd(ctx, r, mark.Epoch)
		}
		if err == nil && now.EndOffset < 0 { // the leader knows no epochs
			now.EndOffset, _, err = p.s.client.ListOffset(ctx, r, cluster.Latest)
		} else if now.LeaderEpoch != mark.Epoch { // it has no record of that epoch
			now.EndOffset = 0
		}
		from = min(now.EndOffset, mark.End)
		return err
	})
	return from, err
}

// noteShown saves how far the log was fetched, and what an index has found out about it.
func (h *history) noteShown(x *index) {
	log := h.noteTruncations()
	count := x.counted()
	h.file.Move(func(m *shifts.Mark) {
		if log.truncation.Next.Load() != nil { // the next call notes it
			return
		}
		m.Aborted = max(m.Aborted, log.abortedEnd)
		if log.newest.EndOffset > m.End {
			m.End = log.newest.EndOffset
			m.Epoch = log.newest.LeaderEpoch
		}
		if x.isWhole() && x.history == log.truncation && isNewer(count, m.Count) {
			m.Count = count
		}
	})
	h.file.NoteAnswers(x.format)
}

// noteTruncations notes what the log has lost since the last call, and returns its state.
func (h *history) noteTruncations() logState {
	h.mu.Lock()
	defer h.mu.Unlock()
	log := h.p.state()
	for _, end := range log.truncations[h.truncations:] {
		h.file.Lose(end, math.MaxInt64) // sizes may have shown more than was fetched
	}
	h.truncations = len(log.truncations)
	return log
}
