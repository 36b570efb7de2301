package batch

import (
	"context"
	"errors"
	"time"
)

// Decoder decodes batches, one after the other. It reuses its buffer and its decompressors.
// The zero value is ready to use. A Decoder is not safe for concurrent use.
type Decoder struct {
	// Budget limits the memory for decompressed records of all decoders that share it. It
	// is optional.
	Budget *Budget
	// Context cancels waiting for memory of the budget. Decode then returns the context's
	// error. nil means that waiting can't be canceled.
	Context context.Context
	// Overdraws makes the decoder exceed the budget instead of waiting for memory. Set it if
	// other goroutines hold memory while they wait for this one, and only in one at a time.
	Overdraws bool
	// MaxBytes is the maximum size of a batch's decompressed records in bytes. 0 means the
	// whole budget, or DefaultMaxBytes if there is no budget.
	MaxBytes int
	// MaxRecordBytes, if not 0, is for checking a producer's batch with little memory. A batch of
	// over 8 MiB is then decompressed while Records.Next goes on, which may fail as Decode does, and
	// with ErrTooLarge at a longer record. Only Next, Reset, Err and Size may be used, a record is
	// valid until the next one, and other such batches wait until Trim is called.
	MaxRecordBytes int
	// Expect is the size of the next batch's decompressed records in bytes, or 0 if it is
	// unknown.
	Expect int

	buf       []byte // decompressed records
	raw       []byte // the result of Buffer
	converted []byte // records of formats 0 and 1, as those of format 2
	mended    []byte // lz4 of format 0
	held      int64  // bytes of the budget
	// decoded is the time when buf was last filled, and took is how long that took. They
	// are only set while the decoder holds memory of the budget.
	decoded time.Time
	took    time.Duration
	stream  *stream // of the last batch, or nil
	decompressors
}

// Decode checks the batch at the start of b and prepares its records for iteration. The
// records themselves are checked during the iteration. For a compressed message of format 0
// or 1, rs.Header describes the messages in it.
//
// Decode returns a *CorruptionError with a position in b, or the error of Context.
func (d *Decoder) Decode(b []byte, rs *Records) error {
	d.endStream()
	rs.stream = nil
	h, err := ParseHeader(b)
	if err != nil {
		return corrupt(0, err)
	}
	if h.Size() > len(b) {
		return corrupt(0, ErrTruncated)
	}
	b = b[:h.Size():h.Size()]
	if !VerifyCRC(b, &h) {
		return corrupt(0, ErrCRC)
	}
	if h.Magic < Magic {
		if err := d.decodeLegacy(b, &h, rs); err != nil {
			rs.b = nil
			return d.corrupt(legacyFrom, err)
		}
		return nil
	}
	rs.Header, rs.b, rs.base = h, b[HeaderSize:], HeaderSize
	rs.Reset()
	if h.Attributes.Codec() != CodecNone && len(rs.b) > 0 {
		src := rs.b
		rs.b, err = d.inflate(&h, src)
		if errors.Is(err, ErrTooLarge) && d.streams(&h) {
			err = d.beginStream(rs, src)
		}
		if err != nil {
			rs.b = nil
			return d.corrupt(HeaderSize, err)
		}
		rs.base = 0
	}
	const smallestRecord = 7
	if rs.stream == nil && int(h.Count) > len(rs.b)/smallestRecord {
		return corrupt(offsetCount, ErrCount)
	}
	return nil
}

// corrupt returns a *CorruptionError, or err itself if Context was canceled.
func (d *Decoder) corrupt(position int, err error) error {
	if d.Context != nil && errors.Is(err, d.Context.Err()) {
		return err
	}
	return corrupt(position, err)
}

// Decompress returns the decompressed records of a batch with the header h, or the
// decompressed value of a message of format 0 or 1. If the batch isn't compressed, it
// returns src, else a slice of the decoder's buffer that is valid until the decoder's next
// use. It doesn't check the records. It returns ErrCodec, ErrTooLarge or the error of
// Context.
func (d *Decoder) Decompress(h *Header, src []byte) ([]byte, error) {
	if h.Attributes.Codec() == CodecNone {
		return src, nil
	}
	return d.inflate(h, src)
}

// inflate decompresses into the decoder's buffer. The decompressed size isn't known before,
// so inflate tries larger and larger buffers. It acquires the memory of each buffer from
// the budget first. So no input can make it allocate more than the budget has.
func (d *Decoder) inflate(h *Header, src []byte) ([]byte, error) {
	codec := h.Attributes.Codec()
	limit := d.limit()
	if d.streams(h) {
		limit = mostWhole
	}
	if h.Magic == 0 && codec == CodecLZ4 {
		src = d.mendLZ4(src)
	}
	declared := declaredSize(codec, src)
	if declared > uint64(limit) {
		return nil, ErrTooLarge
	}
	const minSize, usualRatio, large = 64 << 10, 4, 16 << 20
	size := minSize
	for likely := max(len(src)*usualRatio, int(declared), cap(d.buf), d.Expect); size < likely; {
		size *= 2
	}
	if d.Expect >= large {
		size = d.Expect
	}
	for {
		size = min(size, limit)
		if err := d.reserve(size, h.Magic); err != nil {
			return nil, err
		}
		out, err := d.fill(codec, size, src)
		if err == nil {
			return out, nil
		}
		if !errors.Is(err, ErrTooLarge) || size == limit {
			return nil, err
		}
		if h.Magic == Magic && d.MaxRecordBytes > 0 && hasLongRecord(out, d.MaxRecordBytes) {
			return nil, ErrTooLarge
		}
		size *= 2
		if size < large {
			size *= 2
		}
	}
}

// hasLongRecord reports whether a record that begins in b is longer than most bytes. b may end within a record.
func hasLongRecord(b []byte, most int) bool {
	for len(b) > 0 {
		u, next := uvarint32(b, 0)
		size := int(unzigzag32(u))
		if size <= 0 || size > len(b)-next {
			return size > most
		}
		b = b[next+size:]
	}
	return false
}

// fill decompresses into the first size bytes of the buffer.
func (d *Decoder) fill(codec Codec, size int, src []byte) ([]byte, error) {
	if d.held == 0 {
		return d.decompress(codec, d.buf[:0:size], src)
	}
	start := time.Now()
	out, err := d.decompress(codec, d.buf[:0:size], src)
	d.decoded = time.Now()
	d.took = d.decoded.Sub(start)
	return out, err
}

func (d *Decoder) limit() int {
	limit := d.MaxBytes
	if limit == 0 {
		limit = DefaultMaxBytes
		if d.Budget != nil {
			limit = int(d.Budget.Size())
		}
	}
	return limit
}

// reserve makes sure that the buffer has at least size bytes. Records of old formats need
// twice as much memory, because they are converted. The decoder releases its memory before
// it waits.
func (d *Decoder) reserve(size int, format int8) error {
	if cap(d.buf) >= size {
		return nil
	}
	d.raw = nil // it must not become a spare, because it may be what is decompressed
	d.trimBuffers(0)
	if d.Budget == nil || size <= freeBytes {
		d.buf = make([]byte, 0, size)
		return nil
	}
	need := int64(size)
	if format < Magic {
		need *= 2
	}
	if err := d.acquire(min(need, d.Budget.Size())); err != nil {
		return err
	}
	d.buf = d.Budget.buffer(size)
	return nil
}

func (d *Decoder) context() context.Context {
	if d.Context == nil {
		return context.Background()
	}
	return d.Context
}

func (d *Decoder) acquire(n int64) error {
	if d.Overdraws {
		d.Budget.overdraw(n)
		d.held = n
		return nil
	}
	err := d.Budget.acquire(d.context(), n)
	if err == nil {
		d.held = n
	}
	return err
}

// Buffer returns size bytes to read a batch into that isn't compressed. They are not zeroed. The decoder holds them in its
// budget until Trim or the next large batch: then another decoder may overwrite them. Buffer returns only the error of
// Context.
func (d *Decoder) Buffer(size int) ([]byte, error) {
	if err := d.hold(size); err != nil {
		return nil, err
	}
	if !d.Holds() {
		return make([]byte, size), nil
	}
	d.raw = d.Budget.buffer(size)[:size]
	return d.raw, nil
}

// Hold is like Buffer, for a caller that allocates the bytes itself.
func (d *Decoder) Hold(size int) error {
	err := d.hold(size)
	if d.Holds() {
		d.Budget.makeRoom()
	}
	return err
}

func (d *Decoder) hold(size int) error {
	d.Trim(0)
	if d.Budget == nil {
		return nil
	}
	if err := d.acquire(min(int64(size), d.Budget.Size())); err != nil {
		return err
	}
	const perByte = time.Nanosecond // estimated time to read and check it
	d.decoded, d.took = time.Now(), time.Duration(size)*perByte
	return nil
}

// Holds reports whether the decoder holds memory of its budget.
func (d *Decoder) Holds() bool { return d.held > 0 }

// Arrived tells the decoder that its reader has reached the position in the current batch
// where it continues. The time until now counts as decoding time.
func (d *Decoder) Arrived() {
	now := time.Now()
	d.took += now.Sub(d.decoded)
	d.decoded = now
}

// Reclaimable reports whether other decoders may take the memory that this one holds. A
// batch is kept for a few times as long as decoding it took. Otherwise, if there is too
// little memory for all readers, they would decode the same batches again for a few bytes
// each time.
func (d *Decoder) Reclaimable() bool {
	const times = 4
	return d.held > 0 && time.Since(d.decoded) > times*d.took
}

// Trim releases the decoder's buffers if they are larger than most bytes. Afterwards the
// records of the last batch are not valid: another decoder may overwrite them.
func (d *Decoder) Trim(most int) {
	d.endStream()
	d.trimBuffers(most)
}

func (d *Decoder) trimBuffers(most int) {
	if d.held > int64(most) {
		held, buf := d.held, d.buf
		if d.raw != nil {
			buf = d.raw
		}
		d.held, d.buf, d.raw = 0, nil, nil // first, because the next decoder may collect garbage as soon as it gets the memory
		d.Budget.release(held, buf)
	}
	if cap(d.buf) > most {
		d.buf = nil
	}
	if cap(d.converted) > most {
		d.converted = nil
	}
}
