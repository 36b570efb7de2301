package batch

import (
	"bytes"
	"sync"
)

// Producer is the identity of an idempotent producer (KIP-98).
type Producer struct {
	ID           int64
	Epoch        int16
	BaseSequence int32
}

// BuilderOptions are the options of a batch. The zero value is for an uncompressed batch
// with CreateTime and without a producer.
type BuilderOptions struct {
	Codec Codec
	// Level is the compression level, as in Kafka's compression.<codec>.level. 0 means the
	// codec's default.
	Level int
	// Producer is nil for a producer that isn't idempotent.
	Producer      *Producer
	Transactional bool
	Control       bool
}

// Builder encodes record batches. It appends them to the caller's slice. The base offset is
// 0 and the leader epoch −1; use SetBaseOffset and SetPartitionLeaderEpoch to change them.
// A Builder is not safe for concurrent use.
type Builder struct {
	opts  BuilderOptions
	dst   []byte
	start int

	count         int32
	baseTimestamp int64
	maxTimestamp  int64
}

// A packer compresses the records of a batch.
type packer struct {
	compressors
	packed []byte
}

// packers has a *sync.Pool for each level. Builders share them, because a compressor takes megabytes, and a producer has a Builder
// for each partition. A packer that got another level would make all its compressors again.
var packers sync.Map

func packersOf(level int) *sync.Pool {
	pool, ok := packers.Load(level)
	if !ok {
		pool, _ = packers.LoadOrStore(level, &sync.Pool{New: func() any { return new(packer) }})
	}
	return pool.(*sync.Pool)
}

// Begin starts a batch at the end of dst. The caller must not use dst until Finish.
func (b *Builder) Begin(dst []byte, opts BuilderOptions) {
	var header [HeaderSize]byte
	b.opts, b.start, b.count = opts, len(dst), 0
	b.dst = append(dst, header[:]...)
}

// Len returns the current size of the batch in bytes, before compression.
func (b *Builder) Len() int { return len(b.dst) - b.start }

// LenWith returns what Len would return after Append. The batch must not be empty.
func (b *Builder) LenWith(timestamp int64, key, value []byte, headers []RecordHeader) int {
	return b.Len() + RecordSize(timestamp-b.baseTimestamp, b.count, key, value, headers)
}

// Count returns the current number of records.
func (b *Builder) Count() int { return int(b.count) }

// MaxTimestamp returns the largest timestamp of the batch, or −1 if it has no records.
func (b *Builder) MaxTimestamp() int64 {
	if b.count == 0 {
		return -1
	}
	return b.maxTimestamp
}

// Append adds a record. timestamp is in milliseconds since 1970. A nil key, value or header
// value is null.
func (b *Builder) Append(timestamp int64, key, value []byte, headers []RecordHeader) {
	delta := b.timestampDelta(timestamp)
	if len(headers) == 0 && key != nil && value != nil {
		b.dst = appendKeyed(b.dst, delta, b.count, key, value)
		b.count++
		return
	}
	b.dst = appendVarint(b.dst, int32(bodySize(delta, b.count, key, value, headers)))
	b.dst = appendBody(b.dst, delta, b.count, key, value, headers)
	b.count++
}

// AppendValue adds a record with a null key and no headers. If value is nil, the record's
// value is empty, not null.
func (b *Builder) AppendValue(timestamp int64, value []byte) {
	delta := b.timestampDelta(timestamp)
	b.dst = appendValue(b.dst, delta, b.count, value)
	b.count++
}

// appendValue encodes a record with a null key and no headers.
func appendValue(dst []byte, delta int64, count int32, value []byte) []byte {
	const fixed = 1 + 1 + 1 // attributes, null key, no headers
	n := fixed + varlongSize(delta) + varintSize(count) + varintSize(int32(len(value))) + len(value)
	dst = appendVarint(dst, int32(n))
	dst = append(dst, 0)
	dst = appendVarlong(dst, delta)
	dst = appendVarint(dst, count)
	dst = append(dst, 1) // the length −1
	dst = appendVarint(dst, int32(len(value)))
	dst = append(dst, value...)
	return append(dst, 0)
}

// appendKeyed encodes a record with a key, a value and no headers. That is the usual one, and needs no further calls.
func appendKeyed(dst []byte, delta int64, count int32, key, value []byte) []byte {
	const fixed = 1 + 1 // attributes, no headers
	n := fixed + varlongSize(delta) + varintSize(count) + varintSize(int32(len(key))) + len(key) + varintSize(int32(len(value))) + len(value)
	dst = appendVarint(dst, int32(n))
	dst = append(dst, 0)
	dst = appendVarlong(dst, delta)
	dst = appendVarint(dst, count)
	dst = appendVarint(dst, int32(len(key)))
	dst = append(dst, key...)
	dst = appendVarint(dst, int32(len(value)))
	dst = append(dst, value...)
	return append(dst, 0)
}

// maxOverhead is the maximum number of bytes that appendValue adds to a value.
const maxOverhead = 3 + 2*maxVarint + maxVarint + maxVarlong

// AppendLines adds a record for each line in lines, like AppendValue. Lines end with a
// newline. It stops before the batch exceeds maxSize bytes, but always adds the first
// record of a batch. It returns the number of bytes that it has added from lines.
func (b *Builder) AppendLines(timestamp int64, lines []byte, maxSize int) int {
	dst, count, at, delta := b.dst, b.count, 0, int64(0)
	for at < len(lines) {
		n := bytes.IndexByte(lines[at:], '\n')
		if n < 0 || count > 0 && len(dst)-b.start+n+maxOverhead > maxSize {
			break
		}
		if at == 0 {
			delta = b.timestampDelta(timestamp) // the same for all lines
		}
		dst = appendValue(dst, delta, count, lines[at:at+n])
		count++
		at += n + 1
	}
	b.dst, b.count = dst, count
	return at
}

// Finish completes the batch and returns the slice given to Begin with the batch appended.
// If compression fails, it returns an error and the original slice.
func (b *Builder) Finish() ([]byte, error) {
	dst := b.dst
	b.dst = nil
	attributes := Attributes(b.opts.Codec)
	if b.opts.Transactional {
		attributes |= transactionalBit
	}
	if b.opts.Control {
		attributes |= controlBit
	}
	if b.opts.Codec != CodecNone && b.count > 0 {
		pool := packersOf(b.opts.Level)
		p := pool.Get().(*packer)
		defer pool.Put(p)
		var err error
		p.packed, err = p.compress(b.opts.Codec, b.opts.Level, p.packed[:0], dst[b.start+HeaderSize:])
		if err != nil {
			return dst[:b.start], err
		}
		dst = append(dst[:b.start+HeaderSize], p.packed...)
	}
	b.putHeader(dst[b.start:], attributes)
	return dst, nil
}

func (b *Builder) putHeader(raw []byte, attributes Attributes) {
	producer := Producer{ID: -1, Epoch: -1, BaseSequence: -1}
	if b.opts.Producer != nil {
		producer = *b.opts.Producer
	}
	if b.count == 0 {
		b.baseTimestamp, b.maxTimestamp = -1, -1
	}
	h := Header{
		PartitionLeaderEpoch: -1, Attributes: attributes, LastOffsetDelta: max(b.count-1, 0),
		BaseTimestamp: b.baseTimestamp, MaxTimestamp: b.maxTimestamp,
		ProducerID: producer.ID, ProducerEpoch: producer.Epoch, BaseSequence: producer.BaseSequence, Count: b.count,
	}
	h.put(raw)
}

// timestampDelta returns a record's timestamp relative to the first one, and updates the
// largest timestamp.
func (b *Builder) timestampDelta(timestamp int64) int64 {
	if b.count == 0 {
		b.baseTimestamp, b.maxTimestamp = timestamp, timestamp
	}
	b.maxTimestamp = max(b.maxTimestamp, timestamp)
	return timestamp - b.baseTimestamp
}

// RecordSize returns the size of a record in an uncompressed batch. timestampDelta and
// offsetDelta are relative to the first record of the batch.
func RecordSize(timestampDelta int64, offsetDelta int32, key, value []byte, headers []RecordHeader) int {
	n := bodySize(timestampDelta, offsetDelta, key, value, headers)
	return varintSize(int32(n)) + n
}

func bodySize(timestampDelta int64, offsetDelta int32, key, value []byte, headers []RecordHeader) int {
	n := 1 + varlongSize(timestampDelta) + varintSize(offsetDelta) + nullableSize(key) + nullableSize(value)
	n += varintSize(int32(len(headers)))
	for _, h := range headers {
		n += varintSize(int32(len(h.Key))) + len(h.Key) + nullableSize(h.Value)
	}
	return n
}

func appendBody(dst []byte, timestampDelta int64, offsetDelta int32, key, value []byte, headers []RecordHeader) []byte {
	dst = append(dst, 0) // attributes
	dst = appendVarlong(dst, timestampDelta)
	dst = appendVarint(dst, offsetDelta)
	dst = appendNullable(dst, key)
	dst = appendNullable(dst, value)
	dst = appendVarint(dst, int32(len(headers)))
	for _, h := range headers {
		dst = appendVarint(dst, int32(len(h.Key)))
		dst = append(dst, h.Key...)
		dst = appendNullable(dst, h.Value)
	}
	return dst
}

func nullableSize(b []byte) int {
	if b == nil {
		return 1
	}
	return varintSize(int32(len(b))) + len(b)
}

func appendNullable(dst, b []byte) []byte {
	if b == nil {
		return appendVarint(dst, -1)
	}
	return append(appendVarint(dst, int32(len(b))), b...)
}
