//nolint:revive // the interfaces in store.go document these methods
package fs

import (
	"context"

	"klogfs/logstore/groups"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// The types in this file convert the readers of both kinds of store.

type textReader struct{ *textfile.Reader }

func (r textReader) Again() TextReader { return textReader{r.Reader.Again()} }

func (r textReader) ReadText(ctx context.Context, pos int64, size int) ([]byte, Buffer, error) {
	return textOf(r.ReadContext(ctx, pos, size))
}

type groupReader struct{ *groups.Reader }

func (r groupReader) Again() TextReader { return textReader{r.Reader.Again()} }

func (r groupReader) ReadText(ctx context.Context, pos int64, size int) ([]byte, Buffer, error) {
	return textOf(r.ReadContext(ctx, pos, size))
}

type follower struct{ bytesFollower }

type bytesFollower interface {
	Read(ctx context.Context, size int) (*view.Bytes, error)
	Close()
}

func (f follower) ReadText(ctx context.Context, size int) ([]byte, Buffer, error) {
	return textOf(f.Read(ctx, size))
}

func textOf(b *view.Bytes, err error) ([]byte, Buffer, error) {
	if err != nil {
		return nil, nil, err
	}
	return b.B, b, nil
}
