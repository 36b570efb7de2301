package textfile

import (
	"context"
	"io/fs"
)

// Size returns the exact length of the text in bytes. It measures the whole text if necessary.
//
// Deprecated: use [Reader.SizeContext], which estimates the size of a long text.
func (r *Reader) Size() (int64, error) {
	ctx := context.Background()
	_ = r.mu.Lock(ctx) // can't be canceled
	defer r.mu.Unlock()
	if r.closed {
		return 0, fs.ErrClosed
	}
	return r.text.SizeContext(ctx)
}

// ForPages returns a context with which Reader.ReadContext acts like Reader.ReadPages.
//
// Deprecated: use [Reader.ReadPages].
func ForPages(ctx context.Context) context.Context { return context.WithValue(ctx, pagesKey{}, true) }

type pagesKey struct{}
