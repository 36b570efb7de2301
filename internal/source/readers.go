//nolint:revive // the interfaces document these methods
package source

import (
	"context"

	"klogfs/logstore/groups"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// The readers of all stores return a *view.Bytes. The types in this file convert that.

var _, _ EstimatingReader = textReader{}, groupReader{}

// NewTextReader returns r as a TextReader.
func NewTextReader(r *textfile.Reader) TextReader { return textReader{r} }

type textReader struct{ *textfile.Reader }

func (r textReader) Again() TextReader { return textReader{r.Reader.Again()} }

func (r textReader) ReadText(ctx context.Context, pos int64, size int) ([]byte, Buffer, error) {
	return TextOf(r.ReadContext(ctx, pos, size))
}

func (r textReader) ReadPages(ctx context.Context, pos int64, size int) ([]byte, Buffer, error) {
	return TextOf(r.Reader.ReadPages(ctx, pos, size))
}

// NewGroupReader returns r as a GroupReader.
func NewGroupReader(r *groups.Reader) GroupReader { return groupReader{r} }

type groupReader struct{ *groups.Reader }

func (r groupReader) Again() TextReader { return textReader{r.Reader.Again()} }

func (r groupReader) ReadText(ctx context.Context, pos int64, size int) ([]byte, Buffer, error) {
	return TextOf(r.ReadContext(ctx, pos, size))
}

func (r groupReader) ReadPages(ctx context.Context, pos int64, size int) ([]byte, Buffer, error) {
	return TextOf(r.Reader.ReadPages(ctx, pos, size))
}

// TextOf returns the result of a read as that of ReadText.
func TextOf(b *view.Bytes, err error) ([]byte, Buffer, error) {
	if err != nil {
		return nil, nil, err
	}
	return b.B, b, nil
}
