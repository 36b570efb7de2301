package view

import (
	"cmp"
	"context"
	"math"
	"sync"

	"klogfs/batch"
	"klogfs/internal/base/fingerprint"
	"klogfs/internal/base/system"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
	"klogfs/logstore/shifts"
)

// lossWatch finds out whether a log has lost records that its views have shown. It is safe for concurrent use.
type lossWatch struct {
	log     *partition.Log
	file    *shifts.File
	cleaner cleanerWatch

	// mu guards the fields below, and is held while the mark moves.
	mu sync.Mutex
	// shortened and truncation are the last ones that were noted.
	shortened  int64
	truncation *partition.Truncation
	boot       uint64 // 0 until it is needed
}

// updatedWatch returns the watch, whose history has all that has happened to the log.
func (v *Views) updatedWatch(ctx context.Context) (*lossWatch, error) {
	select {
	case v.updating <- struct{}{}:
		defer func() { <-v.updating }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	w := v.watch.Load()
	if w == nil {
		var err error
		if w, err = v.newWatch(); err != nil {
			return nil, err
		}
		v.watch.Store(w)
	}
	w.moveMark(func(m *shifts.Mark, synced bool) {
		if synced { // a power failure can't take what was shown
			m.Boot = 0
		}
	})
	return w, w.cleaner.update(ctx)
}

// newWatch reads the history, and compares the log with its mark.
func (v *Views) newWatch() (*lossWatch, error) {
	log := v.Log
	if err := log.CheckOpen(); err != nil {
		return nil, err
	}
	// Without an ID, the history would count as that of another topic, and be replaced.
	recorded, _ := log.Shared.Topic(log.TopicPartition().Topic)
	opts := shifts.Options{Disk: log.Env.Disk, Topic: cmp.Or(log.TopicID(), recorded.ID), Gone: log.Deleted, Log: log.Env.Log}
	switch {
	case log.Env.Own:
		opts.Path = log.Path(shifts.FileName)
	case v.opts.CacheDir != "":
		opts.Path = v.cachePath(shifts.FileName)
		opts.InCache = true
	}
	if !log.Env.Own { // it may be a store that is only read now
		opts.Original = log.Path(shifts.FileName)
	}
	w := &lossWatch{log: log, file: shifts.Open(opts), shortened: log.TimesShortened(), truncation: log.LastTruncation()}
	mark := w.file.Mark()
	from, err := partition.Retry(log, func() (int64, error) { return lostFrom(log, mark) })
	if err != nil {
		return nil, err
	}
	if mark.Boot != 0 && (mark.Boot != w.currentBoot() || mark.Boot == unknownBoot) {
		w.file.Lose(from, math.MaxInt64) // nobody knows how much was shown
	} else {
		w.file.Lose(from, mark.End)
	}
	w.cleaner.begin(v, w.file)
	return w, nil
}

// lostFrom returns the offset from which on a log no longer has the records below a mark, or the end of the mark.
// The log may have grown again, but then its records have another leader epoch.
func lostFrom(log *partition.Log, mark shifts.Mark) (int64, error) {
	if mark.End <= log.LogStartOffset() {
		return mark.End, nil
	}
	last, err := batchAt(log, mark.End-1)
	if err != nil {
		return 0, err
	}
	if last != nil && last.NextOffset() == mark.End && last.PartitionLeaderEpoch == mark.Epoch && last.CRC == mark.CRC {
		return mark.End, nil
	}
	end := min(mark.End, log.EndOffset())
	if mark.Epoch < 0 {
		return end, nil
	}
	epoch, err := log.FindEpochEnd(mark.Epoch)
	if err != nil {
		return 0, err
	}
	if epoch.EndOffset >= 0 {
		end = min(end, epoch.EndOffset)
	}
	mayBeCleaned := epoch.LeaderEpoch == mark.Epoch && log.EverCleaned()
	if end == mark.End && !mayBeCleaned { // it has other records, and the epochs don't tell since when
		return 0, nil
	}
	return end, nil
}

// batchAt returns the header of the batch with an offset, or nil if that is missing or damaged.
func batchAt(log *partition.Log, offset int64) (found *batch.Header, err error) {
	for _, s := range (&Selection{From: offset, To: offset + 1}).segments(log.Segments()) {
		err = walkFrom(s, offset, func(w *segment.Walker) bool {
			if w.Err == nil && w.Header.LeastOffset() <= offset {
				found = new(w.Header)
			}
			return w.Err != nil
		})
	}
	return found, err
}

// walkFrom calls visit for the batches of a segment that have an offset or later ones, and for damage near them, until
// it returns false.
func walkFrom(s *segment.Segment, offset int64, visit func(*segment.Walker) bool) error {
	pos, err := s.SeekOffset(offset)
	if err != nil {
		return err
	}
	w := s.Walk(pos)
	defer w.Close()
	for w.Next() {
		if (w.Err != nil || w.Header.LastOffset() >= offset) && !visit(w) {
			break
		}
	}
	return w.IOErr
}

// noteRead must be called after text was read, and before a program gets it.
func (w *lossWatch) noteRead(f format.Formatter) {
	w.moveMark(func(m *shifts.Mark, synced bool) {
		if !synced {
			m.Boot = w.currentBoot()
		}
	})
	w.file.NoteAnswers(f)
}

// close saves the last mark, which then holds in any boot.
func (w *lossWatch) close() {
	w.moveMark(func(m *shifts.Mark, _ bool) { m.Boot = 0 })
}

// moveMark moves the mark to the end of the log, and lets setBoot change it. synced tells whether the log is durable up to there.
func (w *lossWatch) moveMark(setBoot func(m *shifts.Mark, synced bool)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.noteTruncations()
	mark := w.file.Mark()
	end := w.log.EndOffset()
	if end > mark.End || end == mark.End && mark.CRC == 0 {
		mark = shifts.Mark{End: end, Epoch: -1, Boot: mark.Boot}
		if last, _ := batchAt(w.log, end-1); last != nil { // without it, the next mount compares only the ends
			mark.Epoch, mark.CRC = last.PartitionLeaderEpoch, last.CRC
		}
	}
	durable, _ := w.log.CheckpointOffsets()
	setBoot(&mark, mark.End <= durable)
	w.file.Move(func(m *shifts.Mark) { *m = mark })
}

// noteTruncations notes what the log has lost since the last call. The caller must hold mu.
func (w *lossWatch) noteTruncations() {
	shortened := w.log.TimesShortened()
	if shortened == w.shortened {
		return
	}
	from, last := w.truncation.After(math.MaxInt64)
	if last == w.truncation { // a broker's log without leader epochs
		from = 0
	}
	w.file.Lose(min(from, w.log.EndOffset()), w.file.Mark().End)
	w.shortened, w.truncation = shortened, last
}

// unknownBoot is the boot of a machine that doesn't tell it.
const unknownBoot = 1

// currentBoot returns the value for Mark.Boot. The caller must hold mu, unless it is opening the history.
func (w *lossWatch) currentBoot() uint64 {
	if w.boot != 0 {
		return w.boot
	}
	w.boot = unknownBoot
	if name := system.BootOf(w.log.Env.Dir); name != "" {
		w.boot = fingerprint.OfNames(name)
	}
	return w.boot
}
