package groups

import (
	"context"
	"fmt"

	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// Reader reads the records of a partition that a consumer group hasn't read yet, as text, and
// commits the offset after them. Its methods may be called by several goroutines at once.
type Reader struct {
	*textfile.Reader
	of Subscription

	mu locks.Mutex[locks.GroupReaderMu]
	at Position // when the reader was opened, or after its last commit
	// read is the length of the text that was read from the beginning without gaps, in bytes.
	read int64
	// done is the offset up to which all records were read.
	done int64
}

// Subscription is a consumer group in one partition, of a store or of a cluster.
type Subscription interface {
	// Writable reports whether offsets can be committed.
	Writable() bool
	// StableEnd returns an offset below which the next read of the partition gets all records.
	StableEnd() (int64, error)
	// Advance commits an offset, unless another commit was made since the group was at a position. It returns the
	// position after its commit, or else the one that it was given.
	Advance(ctx context.Context, from Position, to int64) (Position, error)
}

// NewReader returns a reader of a group that is at a position. text must begin there.
func NewReader(of Subscription, at Position, text *textfile.Reader) *Reader {
	return &Reader{Reader: text, of: of, at: at, done: at.Next}
}

// Open returns a reader of the records that a group hasn't read yet.
func (g *Groups) Open(group string, p *view.Views, f format.Format) (*Reader, error) {
	at, err := g.position(group, p.Log)
	if err != nil {
		return nil, err
	}
	return NewReader(subscription{p.Log, g, group}, at, textfile.Open(p.Select(f, view.StableFrom(at.Next)))), nil
}

// Position returns the position of the group when the reader was opened, or after its last commit.
func (r *Reader) Position() Position {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.at
}

// Read reads text from a position on. Position 0 is where the group was when the reader was opened.
func (r *Reader) Read(pos int64, size int) (*view.Bytes, error) {
	return r.ReadContext(context.Background(), pos, size)
}

// ReadContext is like Read, but returns early if the context ends.
func (r *Reader) ReadContext(ctx context.Context, pos int64, size int) (*view.Bytes, error) {
	return r.note(pos, size, func() (*view.Bytes, error) { return r.Reader.ReadContext(ctx, pos, size) })
}

// ReadPages is like ReadContext, for reads with which the kernel fills its page cache.
func (r *Reader) ReadPages(ctx context.Context, pos int64, size int) (*view.Bytes, error) {
	return r.note(pos, size, func() (*view.Bytes, error) { return r.Reader.ReadPages(ctx, pos, size) })
}

// note calls read, and notes how far the group has got.
func (r *Reader) note(pos int64, size int, read func() (*view.Bytes, error)) (*view.Bytes, error) {
	end, err := r.of.StableEnd() // before the read, whose text has all records below this offset
	if err != nil {
		return nil, err
	}
	b, err := read()
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case pos > r.read: // there is a gap
	case len(b.B) > 0:
		r.read = max(r.read, pos+int64(len(b.B)))
	case pos == r.read && size > 0:
		r.done = max(r.done, end)
	}
	return b, nil
}

// Pending reports whether CommitContext has anything to commit.
func (r *Reader) Pending() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pending()
}

func (r *Reader) pending() bool { return r.of.Writable() && r.done > r.at.Next }

// CommitContext commits the offset up to which all records were read. It is known only after the text was
// read completely and a further read has found its end. Records that were appended after that read
// are left to the next reader. It does nothing if the store is read-only, or if someone else has
// committed an offset for the group and partition since the reader was opened.
// The context limits how long it waits for a cluster.
func (r *Reader) CommitContext(ctx context.Context) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pending() {
		r.at, err = r.of.Advance(ctx, r.at, r.done)
	}
	return err
}

// subscription is the Subscription of a group in a store.
type subscription struct {
	*partition.Log
	groups *Groups
	group  string
}

// Advance implements Subscription.
func (s subscription) Advance(_ context.Context, from Position, to int64) (Position, error) {
	if s.Deleted() {
		return from, fmt.Errorf("%s: %w", s.Name(), layout.ErrDeleted)
	}
	s.groups.committing.Lock()
	defer s.groups.committing.Unlock()
	now, err := s.groups.position(s.group, s.Log)
	if err != nil || !now.SameCommit(from) {
		return from, err
	}
	if err := s.groups.commit(s.group, map[layout.TopicPartition]int64{s.TopicPartition(): to}); err != nil {
		return from, err
	}
	return s.groups.position(s.group, s.Log)
}
