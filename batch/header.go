package batch

import (
	"encoding/binary"
	"hash/crc32"
	"math"
)

// Sizes and positions of fields, in bytes.
const (
	// LogOverhead is the size of the fields that Header.Length does not count.
	LogOverhead = 12
	// HeaderSize is the size of the header. The records follow it.
	HeaderSize = 61
	// LeastSize is the size of the smallest batch or message: an empty message of format 0.
	LeastSize = LogOverhead + legacySmallest

	offsetLength          = 8
	offsetEpoch           = 12
	offsetMagic           = 16
	offsetCRC             = 17
	offsetAttributes      = 21
	offsetLastOffsetDelta = 23
	offsetBaseTimestamp   = 27
	offsetMaxTimestamp    = 35
	offsetProducerID      = 43
	offsetProducerEpoch   = 51
	offsetBaseSequence    = 53
	offsetCount           = 57

	// Magic is the format version of record batches.
	Magic = 2
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Header is the header of a batch. Messages of formats 0 and 1 have one, too, as if each
// were a batch.
type Header struct {
	// Magic is the format version: 2 for a batch, 0 or 1 for a message. For a message,
	// fields that don't exist in its format are −1. A compressed message has Count 0 and
	// only its last offset, until Decoder.Decode finds the messages in it.
	Magic                int8
	BaseOffset           int64
	Length               int32 // bytes of the batch after this field
	PartitionLeaderEpoch int32
	CRC                  uint32
	Attributes           Attributes
	LastOffsetDelta      int32
	// BaseTimestamp is in milliseconds since 1970. The timestamps of the records are
	// relative to it. It may be a delete horizon.
	BaseTimestamp int64
	// MaxTimestamp is in milliseconds since 1970, or −1 if there are no timestamps.
	MaxTimestamp  int64
	ProducerID    int64
	ProducerEpoch int16
	BaseSequence  int32
	// Count is the number of records. After compaction it can be smaller than the number of
	// offsets, and even 0.
	Count int32
}

// ParseHeader decodes a header and checks its fields. It returns ErrTruncated, ErrMagic,
// ErrLength or ErrOffsetOrder without wrapping. It does not allocate.
func ParseHeader(b []byte) (Header, error) {
	if len(b) <= offsetMagic {
		return Header{}, ErrTruncated
	}
	if version := int8(b[offsetMagic]); version != Magic {
		if version == 0 || version == 1 {
			return parseLegacyHeader(b, version)
		}
		return Header{}, ErrMagic
	}
	if len(b) < HeaderSize {
		return Header{}, ErrTruncated
	}
	b = b[:HeaderSize:HeaderSize]
	be := binary.BigEndian
	h := Header{
		Magic:                Magic,
		BaseOffset:           int64(be.Uint64(b)),
		Length:               int32(be.Uint32(b[offsetLength:])),
		PartitionLeaderEpoch: int32(be.Uint32(b[offsetEpoch:])),
		CRC:                  be.Uint32(b[offsetCRC:]),
		Attributes:           Attributes(be.Uint16(b[offsetAttributes:])),
		LastOffsetDelta:      int32(be.Uint32(b[offsetLastOffsetDelta:])),
		BaseTimestamp:        int64(be.Uint64(b[offsetBaseTimestamp:])),
		MaxTimestamp:         int64(be.Uint64(b[offsetMaxTimestamp:])),
		ProducerID:           int64(be.Uint64(b[offsetProducerID:])),
		ProducerEpoch:        int16(be.Uint16(b[offsetProducerEpoch:])),
		BaseSequence:         int32(be.Uint32(b[offsetBaseSequence:])),
		Count:                int32(be.Uint32(b[offsetCount:])),
	}
	if h.Length < HeaderSize-LogOverhead || h.LastOffsetDelta < 0 || h.Count < 0 {
		return Header{}, ErrLength
	}
	if h.BaseOffset < 0 || h.BaseOffset > math.MaxInt64-int64(h.LastOffsetDelta)-1 {
		return Header{}, ErrOffsetOrder
	}
	return h, nil
}

// put writes the header at the start of raw, which must be the whole batch with its
// records. It computes the length and the checksum from raw.
func (h *Header) put(raw []byte) {
	be := binary.BigEndian
	be.PutUint64(raw, uint64(h.BaseOffset))
	be.PutUint32(raw[offsetLength:], uint32(len(raw)-LogOverhead))
	be.PutUint32(raw[offsetEpoch:], uint32(h.PartitionLeaderEpoch))
	raw[offsetMagic] = Magic
	be.PutUint16(raw[offsetAttributes:], uint16(h.Attributes))
	be.PutUint32(raw[offsetLastOffsetDelta:], uint32(h.LastOffsetDelta))
	be.PutUint64(raw[offsetBaseTimestamp:], uint64(h.BaseTimestamp))
	be.PutUint64(raw[offsetMaxTimestamp:], uint64(h.MaxTimestamp))
	be.PutUint64(raw[offsetProducerID:], uint64(h.ProducerID))
	be.PutUint16(raw[offsetProducerEpoch:], uint16(h.ProducerEpoch))
	be.PutUint32(raw[offsetBaseSequence:], uint32(h.BaseSequence))
	be.PutUint32(raw[offsetCount:], uint32(h.Count))
	putCRC(raw)
}

// Size returns the size of the whole batch in bytes.
func (h *Header) Size() int { return LogOverhead + int(h.Length) }

// LastOffset returns the last offset of the batch. There may be no record with this offset.
func (h *Header) LastOffset() int64 { return h.BaseOffset + int64(h.LastOffsetDelta) }

// LeastOffset returns a lower bound of the offsets: the base offset, or 0 if the header
// doesn't tell it.
func (h *Header) LeastOffset() int64 {
	if h.Wrapper() {
		return 0
	}
	return h.BaseOffset
}

// Wrapper reports whether h is a compressed message of format 0 or 1. Only the messages in
// it have the offsets.
func (h *Header) Wrapper() bool { return h.Magic < Magic && h.Count == 0 }

// TimestampType returns the type of the records' timestamps.
func (h *Header) TimestampType() TimestampType {
	if h.Magic == 0 {
		return NoTimestampType
	}
	return h.Attributes.TimestampType()
}

// NextOffset returns the offset after the batch.
func (h *Header) NextOffset() int64 { return h.LastOffset() + 1 }

// GapEnd returns the offset after the last one that may lack its record, in the batch or between an expected offset and the batch.
// It returns 0 if all records are there, and for formats 0 and 1.
func (h *Header) GapEnd(expected int64) int64 {
	switch {
	case h.Magic != Magic:
	case int64(h.Count) < h.NextOffset()-h.BaseOffset:
		return h.NextOffset()
	case h.BaseOffset > expected:
		return h.BaseOffset
	}
	return 0
}

// Timestamp returns the timestamp of a record with a timestamp delta.
func (h *Header) Timestamp(delta int64) int64 {
	if h.Attributes&logAppendTimeBit != 0 {
		return h.MaxTimestamp
	}
	return h.BaseTimestamp + delta
}

// VerifyCRC reports whether the checksum in h is right. b must contain the whole batch.
func VerifyCRC(b []byte, h *Header) bool {
	if h.Magic < Magic {
		return verifyLegacyCRC(b, h)
	}
	return checksum(b[:h.Size()]) == h.CRC
}

// checksum computes the checksum of a batch of format 2.
func checksum(b []byte) uint32 { return crc32.Checksum(b[offsetAttributes:], castagnoli) }

// hasRightCRC reports whether b, which must be exactly one batch of format 2, has the right
// checksum.
func hasRightCRC(b []byte) bool { return checksum(b) == StatedCRC(b) }

// StatedCRC returns the checksum in the header of the batch of format 2 at the start of b.
func StatedCRC(b []byte) uint32 { return binary.BigEndian.Uint32(b[offsetCRC:]) }

func putCRC(b []byte) { binary.BigEndian.PutUint32(b[offsetCRC:], checksum(b)) }

// SetBaseOffset sets the base offset of the batch at the start of b.
func SetBaseOffset(b []byte, offset int64) {
	binary.BigEndian.PutUint64(b, uint64(offset))
}

// SetPartitionLeaderEpoch sets the leader epoch of the batch at the start of b.
func SetPartitionLeaderEpoch(b []byte, epoch int32) {
	binary.BigEndian.PutUint32(b[offsetEpoch:], uint32(epoch))
}

// SetProducerID sets the producer ID of a batch. b must be exactly one batch.
func SetProducerID(b []byte, id int64) {
	binary.BigEndian.PutUint64(b[offsetProducerID:], uint64(id))
	putCRC(b)
}

// SetLogAppendTime sets the timestamp of all records to ms, in milliseconds since 1970. b
// must be exactly one batch.
func SetLogAppendTime(b []byte, ms int64) {
	be := binary.BigEndian
	attributes := be.Uint16(b[offsetAttributes:]) | uint16(logAppendTimeBit)
	be.PutUint16(b[offsetAttributes:], attributes)
	be.PutUint64(b[offsetMaxTimestamp:], uint64(ms))
	putCRC(b)
}

// SetMaxTimestamp sets the largest timestamp of a batch, in milliseconds since 1970. b must
// be exactly one batch.
func SetMaxTimestamp(b []byte, ms int64) {
	binary.BigEndian.PutUint64(b[offsetMaxTimestamp:], uint64(ms))
	putCRC(b)
}

// SetLastOffsetDelta sets the last offset of a batch, relative to its base offset. The
// batch may have fewer records, as after compaction. b must be exactly one batch.
func SetLastOffsetDelta(b []byte, delta int32) {
	binary.BigEndian.PutUint32(b[offsetLastOffsetDelta:], uint32(delta))
	putCRC(b)
}

// StatedSize returns the size in bytes that the batch beginning with b says it has, whatever
// else may be wrong with it, or −1 if b is too short to say.
func StatedSize(b []byte) int64 {
	const at = 8 // behind the base offset
	if len(b) < LogOverhead {
		return -1
	}
	return LogOverhead + int64(binary.BigEndian.Uint32(b[at:]))
}

// SetProducer sets the producer ID, its epoch and the base sequence of a batch. b must be exactly one batch.
func SetProducer(b []byte, p Producer) {
	binary.BigEndian.PutUint16(b[offsetProducerEpoch:], uint16(p.Epoch))
	binary.BigEndian.PutUint32(b[offsetBaseSequence:], uint32(p.BaseSequence))
	SetProducerID(b, p.ID)
}
