package segment

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// abortedTxns contains the state of a segment's transaction index: the size of its file and the
// entries that haven't been written yet. The format is that of
// org.apache.kafka.storage.internals.log.TransactionIndex.
type abortedTxns struct {
	written int64
	pending []byte
	// outdated is set while the file has bytes after written that must go.
	outdated bool
}

// WriteAborted appends the pending entries to the transaction index. If that fails, the next call
// tries again.
func (s *Segment) WriteAborted() error {
	a := &s.aborted
	if a.outdated {
		if err := s.cutTxnIndex(); err != nil {
			return err
		}
		a.outdated = false
	}
	if len(a.pending) == 0 {
		return nil
	}
	f, err := s.Env.Disk.Create(s.Path(layout.SuffixTxn))
	if err != nil {
		return err
	}
	_, err = f.WriteAt(a.pending, a.written)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	a.written += int64(len(a.pending))
	a.pending = a.pending[:0]
	return nil
}

// cutTxnIndex removes the outdated end of the transaction index, or the file if no entry is left.
func (s *Segment) cutTxnIndex() error {
	name := s.Path(layout.SuffixTxn)
	if s.aborted.written == 0 && len(s.aborted.pending) == 0 {
		return layout.IgnoreMissing(s.Env.Disk.Remove(name))
	}
	f, err := s.Env.Disk.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(s.aborted.written), f.Close())
}

// ReplaceTxnIndex replaces the entries of the transaction index. Without entries, it deletes the
// file. If they can't be written, WriteAborted tries again.
//
// It first cuts off the wrong entries, which needs no room. They would hide committed records.
func (s *Segment) ReplaceTxnIndex(entries []byte) error {
	name := s.Path(layout.SuffixTxn)
	have, err := layout.ReadFile(s.Env.Disk, name)
	right := commonEntries(have, entries)
	allRight := err == nil && right > 0 && right == len(have)
	s.aborted = abortedTxns{
		written:  int64(right),
		pending:  slices.Clone(entries[right:]),
		outdated: !allRight && !errors.Is(err, fs.ErrNotExist),
	}
	if !s.aborted.outdated && right == len(entries) {
		return nil
	}
	if err := s.WriteAborted(); err != nil {
		return err
	}
	return layout.SyncIfExists(s.Env.Disk, name)
}

// commonEntries returns the size of the entries with which two transaction indexes both begin.
func commonEntries(a, b []byte) (size int) {
	for entry := range slices.Chunk(a, index.AbortedTxnSize) {
		if len(entry) < index.AbortedTxnSize || !bytes.HasPrefix(b[size:], entry) {
			break
		}
		size += len(entry)
	}
	return size
}

// ResumeTxnIndex prepares for appending to the transaction index after a clean shutdown. files is
// the sorted list of the files in the partition's directory.
func (s *Segment) ResumeTxnIndex(files []disk.Info) {
	name := layout.SegmentFile(s.Base, layout.SuffixTxn)
	i, ok := slices.BinarySearchFunc(files, name, func(f disk.Info, name string) int { return strings.Compare(f.Name, name) })
	if ok {
		s.aborted.written = files[i].Size - files[i].Size%index.AbortedTxnSize
	}
}

// ReadAborted returns the entries of the segment's transaction index. whole is false if the index
// is missing or damaged.
func (s *Segment) ReadAborted() (txns []index.AbortedTxn, whole bool) {
	file, err := layout.ReadFile(s.Env.Disk, s.Path(layout.SuffixTxn))
	if err != nil || len(file) == 0 {
		return nil, false
	}
	for len(file) > 0 {
		a, err := index.ParseAbortedTxn(file)
		if err != nil || a.FirstOffset > a.LastOffset || a.LastOffset < s.Base {
			return nil, false
		}
		txns = append(txns, a)
		file = file[index.AbortedTxnSize:]
	}
	return txns, true
}

// AddAborted adds an entry to the transaction index of the active segment. If it can't be written,
// AddAborted returns an error, and the next call writes it.
func (s *Segment) AddAborted(txn index.AbortedTxn) error {
	s.aborted.pending = txn.Append(s.aborted.pending)
	return s.WriteAborted()
}
