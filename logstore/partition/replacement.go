package partition

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
)

// Replacement has the new segments that will replace others. That is usually one, but more if their
// offsets differ by more than 32 bits, as in segments of old brokers
// (UnifiedLog.splitOverflowedSegment).
type Replacement struct {
	Log  *Log
	segs []*cleanedSegment
	// next is the offset after the last batch, or 0.
	next int64
}

// Begin creates the next segment. It returns ErrDeleted if the partition was deleted.
func (l *Replacement) Begin(base int64) error {
	s, err := l.Log.createCleaned(base)
	l.segs = append(l.segs, s)
	return err
}

// Append adds complete batches.
func (l *Replacement) Append(b []byte) error {
	for at := 0; at < len(b); {
		h, err := batch.ParseHeader(b[at:])
		if err != nil {
			return fmt.Errorf("cleaned batch: %w", err)
		}
		s := l.segs[len(l.segs)-1]
		if h.LastOffset()-s.base > math.MaxInt32 {
			if err := s.append(b[:at]); err != nil {
				return err
			}
			if err := l.Begin(h.BaseOffset); err != nil {
				return err
			}
			b, at = b[at:], 0
			continue
		}
		s.builder.Add(h.LastOffset(), h.MaxTimestamp, s.size+int64(len(s.buf)+at), h.Size())
		l.next = h.NextOffset()
		at += h.Size()
	}
	return l.segs[len(l.segs)-1].append(b)
}

// Finish completes the segments and makes them durable. txns has the entries of the transaction
// indexes, each of which belongs to the segment with its marker.
func (l *Replacement) Finish(txns []byte) error {
	for i, s := range l.segs {
		for len(txns) > 0 {
			txn, err := index.ParseAbortedTxn(txns)
			if err != nil {
				return err
			}
			if i+1 < len(l.segs) && txn.LastOffset >= l.segs[i+1].base {
				break
			}
			s.txns = txn.Append(s.txns)
			txns = txns[index.AbortedTxnSize:]
		}
		if err := s.finish(); err != nil {
			return err
		}
	}
	return nil
}

// Discard deletes the new segments. The log of the first one gets or keeps SuffixCleaned until the
// deletion of the others is durable: as long as it exists, a start ignores them all
// (unfinishedSplit).
func (l *Replacement) Discard() error {
	l.Log.replaceMu.Lock()
	defer l.Log.replaceMu.Unlock()
	return l.discard()
}

// discard is like Discard, but the caller must hold the log's replaceMu.
func (l *Replacement) discard() error {
	for _, s := range l.segs {
		_ = s.close() // nobody needs the content
	}
	p, first := l.Log, l.segs[0].path(layout.SuffixLog)
	if p.closed || p.deleted.Load() {
		return nil // another log may have files with these names
	}
	if err := layout.IgnoreMissing(p.Env.Disk.Rename(first+layout.SuffixSwap, first+layout.SuffixCleaned)); err != nil {
		return err
	}
	if err := p.Env.Disk.SyncDir(p.Env.Dir); err != nil {
		return err
	}
	var names []string
	for i, s := range l.segs {
		for _, suffix := range s.files {
			if i > 0 || suffix != layout.SuffixLog {
				names = append(names, s.path(suffix)+layout.SuffixSwap, s.path(suffix)+layout.SuffixCleaned)
			}
		}
	}
	if err := errors.Join(p.removeFiles(names), p.Env.Disk.SyncDir(p.Env.Dir)); err != nil {
		return err
	}
	err := p.removeFiles([]string{first + layout.SuffixCleaned})
	p.cleaning = err != nil
	return err
}

// commit renames the files to end in SuffixSwap, the log of the first segment last: until then, a
// start after a crash ignores them all (unfinishedSplit).
func (l *Replacement) commit() error {
	return l.Log.changeFiles(len(l.segs), func(i int, suffix string) error {
		s := l.segs[i]
		if !slices.Contains(s.files, suffix) {
			return nil
		}
		if i == 0 && suffix == layout.SuffixLog && len(l.segs) > 1 {
			if err := l.Log.Env.Disk.SyncDir(l.Log.Env.Dir); err != nil {
				return err
			}
		}
		return l.Log.Env.Disk.Rename(s.path(suffix)+layout.SuffixCleaned, s.path(suffix)+layout.SuffixSwap)
	})
}

// cleanedSegment is a new segment that will replace others.
type cleanedSegment struct {
	p       *Log
	base    int64
	log     disk.File // nil if it is closed
	size    int64     // bytes that were written
	buf     []byte
	builder *index.Builder
	txns    []byte // the content of its transaction index
	files   []string
}

// createCleaned creates a segment with SuffixCleaned. Starts delete such files.
func (p *Log) createCleaned(base int64) (*cleanedSegment, error) {
	s := &cleanedSegment{p: p, base: base, builder: index.NewBuilder(base, p.Env.IndexInterval())}
	var err error
	s.log, err = s.create(layout.SuffixLog)
	return s, err
}

// create creates an empty file of the segment.
func (s *cleanedSegment) create(suffix string) (disk.File, error) {
	s.p.replaceMu.Lock()
	defer s.p.replaceMu.Unlock()
	if err := s.p.checkNames(); err != nil {
		return nil, err
	}
	f, err := s.p.Env.Disk.Create(s.path(suffix) + layout.SuffixCleaned)
	if err != nil {
		return nil, err
	}
	s.p.cleaning = true
	s.files = append(s.files, suffix)
	if err := f.Truncate(0); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (s *cleanedSegment) path(suffix string) string {
	return s.p.Path(layout.SegmentFile(s.base, suffix))
}

// writeBytes is the size of the write buffer.
const writeBytes = 1 << 20

// append adds complete batches. The caller has added them to the indexes.
func (s *cleanedSegment) append(b []byte) error {
	if s.buf = append(s.buf, b...); len(s.buf) < writeBytes {
		return nil
	}
	return s.flush()
}

func (s *cleanedSegment) flush() error {
	_, err := s.log.WriteAt(s.buf, s.size)
	s.size += int64(len(s.buf))
	s.buf = s.buf[:0]
	return err
}

// finish writes the buffer and the indexes, and makes the segment durable.
func (s *cleanedSegment) finish() error {
	err := s.flush()
	if err == nil {
		err = s.log.Sync()
	}
	if err = errors.Join(err, s.close()); err != nil {
		return err
	}
	s.builder.Close()
	if err := s.write(layout.SuffixOffset, s.builder.Offsets()); err != nil {
		return err
	}
	if err := s.write(layout.SuffixTime, s.builder.Times()); err != nil {
		return err
	}
	if s.p.Env.Bucket != nil {
		if err := s.inlineLastTime(); err != nil {
			return err
		}
	}
	if len(s.txns) == 0 {
		return nil
	}
	return s.write(layout.SuffixTxn, s.txns)
}

func (s *cleanedSegment) inlineLastTime() error {
	s.p.replaceMu.Lock()
	defer s.p.replaceMu.Unlock()
	if err := s.p.checkNames(); err != nil {
		return err
	}
	return inbucket.InlineLastTime(s.p.Env.Disk, s.path(layout.SuffixTime)+layout.SuffixCleaned, s.builder.Times())
}

// close closes the log, unless that was done.
func (s *cleanedSegment) close() error {
	if s.log == nil {
		return nil
	}
	log := s.log
	s.log = nil
	return log.Close()
}

func (s *cleanedSegment) write(suffix string, content []byte) error {
	f, err := s.create(suffix)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(content, 0); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
