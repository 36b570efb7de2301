package batch

import (
	"errors"
	"iter"
)

// Records iterates over the decoded records of a batch. It refers to the batch's bytes or
// to the decoder's buffer: it is valid until the next call of Decode, and while the batch's
// bytes don't change. It is not safe for concurrent use.
type Records struct {
	// Header is the header of the batch.
	Header Header

	b    []byte // the records, decompressed
	base int    // position of b in the batch, or in the decompressed records
	// stream, unless it is nil, has the records after b.
	stream *stream

	at   int
	seen int32
	last int32 // offset delta of the previous record
	err  error
}

// Record is a record. Its slices are valid as long as the Records that it came from.
type Record struct {
	Offset int64
	// Timestamp is in milliseconds since 1970, or −1 if there is none.
	Timestamp int64
	// Key and Value are nil if they are null, and not nil if they are empty.
	Key, Value []byte
	// ValuePos is the position of Value in an uncompressed batch, in bytes.
	ValuePos int

	headers     []byte
	headerCount int32
}

// Size returns the size of the key, the value and the headers in bytes.
func (r *Record) Size() int { return len(r.Key) + len(r.Value) + len(r.headers) }

// MaxHeaders is how many headers a record may have when it is produced or copied. Two bytes of a batch are enough for a
// header, but a RecordHeader takes 48. Record.Headers iterates over any number.
const MaxHeaders = 100_000

// ErrTooManyHeaders is returned for a record with more than MaxHeaders.
var ErrTooManyHeaders = errors.New("a record has more than 100,000 headers")

// HeaderCount returns the number of the record's headers.
func (r *Record) HeaderCount() int { return int(r.headerCount) }

// RecordHeader is a header of a record.
type RecordHeader struct {
	// Key is never null.
	Key []byte
	// Value is nil if it is null.
	Value []byte
}

// Size returns the size of the decompressed records in bytes.
func (rs *Records) Size() int {
	if rs.stream != nil { // known once all records were read
		return rs.stream.size
	}
	return len(rs.b)
}

// Clone returns a copy that has its own bytes and starts at the first record.
func (rs *Records) Clone() Records {
	c := *rs
	c.b = append([]byte(nil), rs.b...)
	c.Reset()
	return c
}

// Reset goes back to the first record.
func (rs *Records) Reset() {
	rs.at = 0
	rs.seen = 0
	rs.last = -1
	rs.err = nil
	if rs.stream != nil {
		rs.b = nil
		rs.base = 0
		rs.stream.in = nil
	}
}

// Err returns a *CorruptionError if Next stopped at a damaged record, else nil. Its
// position counts from the start of the batch, or of the decompressed records.
func (rs *Records) Err() error { return rs.err }

// Next decodes the next record. It returns false after the last record, or if the next one
// is damaged. It does not allocate.
func (rs *Records) Next(rec *Record) bool {
	// This is nextAny for valid records with short numbers. It is twice as fast, because it makes no calls, and checks few bounds.
	b, start := rs.b, rs.at
	if start > len(b)-len(recordHead{}) || rs.seen == rs.Header.Count || rs.err != nil {
		return rs.nextAny(rec)
	}
	head := (*recordHead)(b[start : start+len(recordHead{})])
	size, at := head.varint(0)
	end := start + at + int(size>>1)
	timestamp, at := head.varint(at + 1) // after the attributes, which are unused
	if timestamp >= goesOn {
		timestamp, at = head.goOn(timestamp, at)
	}
	offset, at := head.varint(at)
	if offset >= goesOn {
		offset, at = head.goOn(offset, at)
	}
	keySize, at := head.varint(at)
	key := start + at
	value := key + int(keySize>>1)
	offsetDelta := int32(offset >> 1)
	isShort := (size|keySize|(timestamp|offset)>>14) < goesOn && (size|offset)&1 == 0 && end <= len(b) && value+2 <= end
	if !isShort || offsetDelta <= rs.last || offsetDelta > rs.Header.LastOffsetDelta {
		return rs.nextAny(rec)
	}
	valueSize := uint(b[value])
	if value++; valueSize >= 0x80 {
		valueSize = valueSize&0x7f | uint(b[value])<<7
		value++
	}
	headers := value + int(valueSize>>1)
	if headers >= end || valueSize >= goesOn || isBelowNull(keySize) || isBelowNull(valueSize) {
		return rs.nextAny(rec)
	}
	rec.Offset = rs.Header.BaseOffset + int64(offsetDelta)
	rec.Timestamp = rs.Header.Timestamp(int64(timestamp>>1) ^ -int64(timestamp&1))
	rec.Key = fieldAt(b, key, keySize)
	rec.Value = fieldAt(b, value, valueSize)
	rec.ValuePos = rs.base + value
	rec.headers, rec.headerCount = nil, 0
	if headers+1 != end || b[headers] != 0 {
		return rs.nextWithHeaders(rec, headers, end)
	}
	rs.pass(end, offsetDelta)
	return true
}

// nextWithHeaders finishes Next for a record that has headers between two positions.
func (rs *Records) nextWithHeaders(rec *Record, headers, end int) bool {
	var f fields
	if _, err := f.parseHeaders(rs.b[:end], headers); err != nil {
		return rs.nextAny(rec)
	}
	rec.headers, rec.headerCount = rs.b[f.headers:end], f.headerCount
	rs.pass(end, int32(rec.Offset-rs.Header.BaseOffset))
	return true
}

// pass moves to the end of a valid record.
func (rs *Records) pass(end int, offsetDelta int32) {
	rs.at = end
	rs.last = offsetDelta
	rs.seen++
}

// fieldAt returns a key or value, given its length as the varint has it: twice the length, or 1 for null.
func fieldAt(b []byte, at int, size uint) []byte {
	if size == 1 {
		return nil
	}
	end := at + int(size>>1)
	return b[at:end:end]
}

func isBelowNull(size uint) bool { return size&1 != 0 && size != 1 }

// A recordHead is the start of a record. It has all numbers before the key, if they are short.
type recordHead [16]byte

// goesOn is set in the result of recordHead.varint if the number has more bytes.
const goesOn = 1 << 14

// varint returns the bits of a varint's first two bytes, and the position after them.
func (h *recordHead) varint(at int) (u uint, next int) {
	u = uint(h[at&15])
	if u < 0x80 {
		return u, at + 1
	}
	return u&0x7f | uint(h[(at+1)&15])<<7, at + 2
}

// goOn adds up to two more bytes to the result of varint.
func (h *recordHead) goOn(u uint, at int) (_ uint, next int) {
	more, next := h.varint(at)
	return u - goesOn | more<<14, next
}

func (rs *Records) nextAny(rec *Record) bool {
	var f fields
	if !rs.next(&f) {
		return false
	}
	rec.Offset = rs.Header.BaseOffset + int64(f.offsetDelta)
	rec.Timestamp = rs.Header.Timestamp(f.timestampDelta)
	rec.Key, rec.Value = nil, nil
	if f.keyLen >= 0 {
		rec.Key = rs.b[f.key : f.key+f.keyLen : f.key+f.keyLen]
	}
	if f.valueLen >= 0 {
		rec.Value = rs.b[f.value : f.value+f.valueLen : f.value+f.valueLen]
	}
	rec.ValuePos = rs.base + f.value
	rec.headers, rec.headerCount = rs.b[f.headers:f.end], f.headerCount
	return true
}

// Find advances to the next record whose offset is at least offset. It returns false if
// there is none.
func (rs *Records) Find(offset int64, rec *Record) bool {
	for rs.Next(rec) {
		if rec.Offset >= offset {
			return true
		}
	}
	return false
}

// Unread returns the encoded records that Next hasn't returned yet.
func (rs *Records) Unread() []byte { return rs.b[rs.at:] }

// Skip advances past the records that end within the first n bytes of Unread. It reads only their lengths. If one is
// invalid, it stops there, and Next fails.
func (rs *Records) Skip(n int) {
	b, at, seen := rs.b, rs.at, rs.seen
	for until := min(at+n, len(b)); seen < rs.Header.Count; seen++ {
		size, next := shortVarint(b, at)
		if next > len(b) {
			var u uint32
			u, next = uvarint32(b, at)
			size = int(unzigzag32(u))
		}
		if next <= 0 || size <= 0 || size > until-next {
			break
		}
		at = next + size
	}
	rs.at, rs.seen = at, seen
}

// Validate checks all records and returns to the first one. It returns a *CorruptionError
// if a record is damaged.
func (rs *Records) Validate() error {
	rs.Reset()
	var r Record
	for rs.Next(&r) {
	}
	err := rs.err
	rs.Reset()
	return err
}

// AppendHeaders appends the record's headers to dst. Their slices are valid as long as
// those of the record.
func (r *Record) AppendHeaders(dst []RecordHeader) []RecordHeader {
	h := reader{b: r.headers}
	for range r.headerCount {
		dst = append(dst, RecordHeader{Key: h.bytes(), Value: h.bytes()})
	}
	return dst
}

// Headers iterates over the keys and values of the record's headers. Their slices are valid
// as long as those of the record.
func (r *Record) Headers() iter.Seq2[[]byte, []byte] {
	return func(yield func([]byte, []byte) bool) {
		h := reader{b: r.headers}
		for range r.headerCount {
			if !yield(h.bytes(), h.bytes()) {
				return
			}
		}
	}
}

// fields has the positions of a record's fields.
type fields struct {
	timestampDelta  int64
	offsetDelta     int32
	key, keyLen     int
	value, valueLen int
	headers, end    int
	headerCount     int32
}

// next finds the fields of the next record and checks them.
func (rs *Records) next(f *fields) bool {
	if rs.stream != nil && rs.at == len(rs.b) && rs.err == nil {
		rs.nextPiece()
	}
	if rs.err != nil {
		return false
	}
	if rs.seen == rs.Header.Count {
		if rs.at != len(rs.b) {
			rs.err = corrupt(rs.base+rs.at, ErrTrailing)
		}
		return false
	}
	if rs.at == len(rs.b) {
		rs.err = corrupt(rs.base+rs.at, ErrCount)
		return false
	}
	if at, err := f.parse(rs.b, rs.at); err != nil {
		rs.err = corrupt(rs.base+at, err)
		return false
	}
	if f.offsetDelta <= rs.last || f.offsetDelta > rs.Header.LastOffsetDelta {
		rs.err = corrupt(rs.base+rs.at, ErrOffsetOrder)
		return false
	}
	rs.pass(f.end, f.offsetDelta)
	return true
}

// varintAt is like uvarint32, but faster for varints of one and two bytes.
func varintAt(b []byte, at int) (uint32, int) {
	if at < len(b) && b[at] < 0x80 {
		return uint32(b[at]), at + 1
	}
	if at+1 < len(b) && b[at+1] < 0x80 {
		return uint32(b[at]&0x7f) | uint32(b[at+1])<<7, at + 2
	}
	return uvarint32(b, at)
}

// parse finds the fields of the record at start. If it fails, it returns the position and
// the cause.
func (f *fields) parse(b []byte, start int) (int, error) {
	u, at := varintAt(b, start)
	if at <= 0 {
		return start, varintError(at)
	}
	size := int(unzigzag32(u))
	if size < 0 {
		return start, ErrLength
	}
	if size > len(b)-at {
		return start, ErrTruncated
	}
	f.end = at + size
	b = b[:f.end]
	at++ // attributes, which are unused

	var failed error
	if at < len(b) && b[at] < 0x80 {
		f.timestampDelta = unzigzag64(uint64(b[at]))
		at++
	} else {
		u, next := uvarint64(b, at)
		if next <= 0 {
			return at, varintError(next)
		}
		f.timestampDelta, at = unzigzag64(u), next
	}
	u, next := varintAt(b, at)
	if next <= 0 {
		return at, varintError(next)
	}
	f.offsetDelta = unzigzag32(u)
	if f.key, f.keyLen, failed = lengthAt(b, next); failed != nil {
		return next, failed
	}
	at = f.key + max(f.keyLen, 0)
	if f.value, f.valueLen, failed = lengthAt(b, at); failed != nil {
		return at, failed
	}
	return f.parseHeaders(b, f.value+max(f.valueLen, 0))
}

// shortVarint decodes a varint of one or two bytes, with another byte after it. It returns the value and the
// position after it. For other varints, the position is after b, and so is that of the next one.
func shortVarint(b []byte, at int) (value, next int) {
	if at+1 >= len(b) {
		return 0, len(b) + 1
	}
	u := uint(b[at])
	if next = at + 1; u >= 0x80 {
		u = u&0x7f | uint(b[next])<<7
		if next++; u >= 1<<14 {
			return 0, len(b) + 1
		}
	}
	return int(u>>1) ^ -int(u&1), next
}

// parseHeaders checks the headers, which are the last field of the record.
func (f *fields) parseHeaders(b []byte, at int) (int, error) {
	u, next := varintAt(b, at)
	if next <= 0 {
		return at, varintError(next)
	}
	f.headers, f.headerCount = next, unzigzag32(u)
	if f.headerCount == 0 && next == len(b) {
		return 0, nil
	}
	if f.headerCount < 0 {
		return at, ErrLength
	}
	if int64(f.headerCount)*2 > int64(len(b)-next) { // each header has at least two lengths
		return at, ErrCount
	}
	r := reader{b: b, at: next}
	for range f.headerCount {
		keyLen, key := shortVarint(b, r.at)
		valueLen, value := shortVarint(b, key+max(keyLen, 0))
		if end := value + max(valueLen, 0); keyLen >= 0 && valueLen >= -1 && end <= len(b) {
			r.at = end
			continue
		}
		keyAt := r.at
		if r.bytes() == nil {
			r.fail(keyAt, ErrLength) // a header's key is never null
		}
		r.bytes()
		if r.err != nil {
			return r.failed, r.err
		}
	}
	if r.at != len(b) {
		return r.at, ErrTrailing
	}
	return 0, nil
}

// lengthAt decodes the length of a key or value, and checks it against the remaining bytes.
// It returns the position of the key or value and its length, which is −1 for null.
func lengthAt(b []byte, at int) (int, int, error) {
	u, next := varintAt(b, at)
	if next <= 0 {
		return 0, 0, varintError(next)
	}
	n := int(unzigzag32(u))
	if n < -1 {
		return 0, 0, ErrLength
	}
	if n > len(b)-next {
		return 0, 0, ErrTruncated
	}
	return next, n, nil
}

func varintError(next int) error {
	if next < 0 {
		return ErrVarint
	}
	return ErrTruncated
}
