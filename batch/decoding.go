package batch

import (
	"context"
	"sync"
)

// The maximum sizes in bytes of buffers and decompressed records that are kept for reuse.
// Larger ones count against the budget.
const (
	KeptBuffer  = 4 << 20
	KeptDecoded = 1 << 20
)

// Decoding has a decoder and its buffers, to decode one batch after another. It comes from
// a pool: call Release after use.
type Decoding struct {
	Decoder Decoder
	Records Records
	// Buf is for the bytes of a batch.
	Buf []byte
}

var decodings = sync.Pool{New: func() any { return new(Decoding) }}

// NewDecoding returns a Decoding from the pool.
func NewDecoding() *Decoding { return decodings.Get().(*Decoding) }

// NewDecodingFor returns a Decoding that stops waiting for memory when ctx is canceled.
func NewDecodingFor(ctx context.Context) *Decoding {
	d := NewDecoding()
	d.Decoder.Context = ctx
	return d
}

// Trim releases the memory that the last batch has taken from the budget. Afterwards Records has only its header:
// otherwise it would keep that memory from being freed.
func (d *Decoding) Trim() {
	if d.Decoder.Holds() {
		d.Records = Records{Header: d.Records.Header}
	}
	d.Decoder.Trim(KeptDecoded)
}

// Release returns d to the pool.
func (d *Decoding) Release() {
	if cap(d.Buf) > KeptBuffer {
		d.Buf = nil
	}
	d.Trim()
	d.Decoder.Context = nil
	d.Decoder.Overdraws = false
	d.Decoder.MaxBytes = 0
	d.Decoder.MaxRecordBytes = 0
	d.Records = Records{}
	decodings.Put(d)
}
