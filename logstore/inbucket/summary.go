package inbucket

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"

	"klogfs/batch"
	"klogfs/index"
)

// SummaryFile is the name of a partition's Summary.
const SummaryFile = "log-summary"

// Summary has what opening a log would otherwise read from its last segment. It is immutable. It counts only if its
// sizes and time match that segment's files. Otherwise a log in a bucket is read as on a disk.
//
// The file has one byte for the version, then numbers as zigzag varints, then the CRC-32C of all that in 4 bytes.
// The numbers are in the order of Summary.fields.
type Summary struct {
	// Generation changes whenever the log may have lost or replaced records at its end.
	Generation int64
	// Verified, CleanedAt and FirstDirty are as in Log. FirstDirty is zero if it is unknown.
	Verified   bool
	CleanedAt  int64
	FirstDirty FirstBatch

	Active Segment
	// Last is the header of the last batch, which may be in an earlier segment. It is zero if that is unknown.
	Last batch.Header

	// Open has the open transactions, by ascending producer ID.
	Open []Transaction
	// Bookmarked is set if the producers are those of the bookmark file, whose checksum is BookmarkCRC, and then
	// those of Producers. Otherwise Producers has all of them.
	Bookmarked  bool
	BookmarkCRC uint32
	Producers   []index.ProducerEntry
}

// Segment describes the last segment of a log.
type Segment struct {
	// Base and Next are its first offset and the end of the log. Size is that of the log file, and Modified its
	// time in milliseconds since 1970.
	Base, Next, Size, Modified int64
	// EndsInDamage is set if the next batch must begin a new segment.
	EndsInDamage bool
	// FirstTimestamp is the largest timestamp of the first batch, or math.MinInt64. MaxTimestamp is the largest
	// of all, and MaxOffset the last offset of its batch.
	FirstTimestamp, MaxTimestamp, MaxOffset int64
	// The sizes of the indexes in bytes, and the last entries of those that have any.
	OffsetBytes, TimeBytes, TxnBytes int64
	LastOffset                       index.OffsetEntry
	LastTime                         index.TimeEntry
}

// Transaction is an open transaction.
type Transaction struct{ ProducerID, FirstOffset int64 }

const summaryVersion = 1

// ErrSummary is returned for a summary that is damaged, or from a later release.
var ErrSummary = errors.New("invalid log summary")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC-32C of some bytes.
func Checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Append appends the content of the file.
func (s *Summary) Append(dst []byte) []byte {
	c := codec{b: append(dst, summaryVersion)}
	s.fields(&c)
	return binary.BigEndian.AppendUint32(c.b, Checksum(c.b[len(dst):]))
}

// ParseSummary decodes the content of the file.
func ParseSummary(file []byte) (*Summary, error) {
	end := len(file) - crc32.Size
	if end < 1 || file[0] != summaryVersion || binary.BigEndian.Uint32(file[end:]) != Checksum(file[:end]) {
		return nil, ErrSummary
	}
	s := &Summary{}
	c := codec{b: file[1:end], decoding: true}
	s.fields(&c)
	if c.bad || len(c.b) > 0 || !s.Active.possible() {
		return nil, ErrSummary
	}
	return s, nil
}

// possible reports whether a segment can have these numbers.
func (a *Segment) possible() bool {
	if a.Base < 0 || a.Next < a.Base || min(a.Size, a.OffsetBytes, a.TimeBytes, a.TxnBytes) < 0 {
		return false
	}
	if a.LastOffset.Position < 0 || int64(a.LastOffset.Position) > a.Size || max(a.OffsetBytes, a.TimeBytes) > math.MaxInt32 {
		return false
	}
	return a.OffsetBytes%index.OffsetEntrySize == 0 && a.TimeBytes%index.TimeEntrySize == 0 && a.TxnBytes%index.AbortedTxnSize == 0
}

// fields encodes or decodes all fields. Their order must never change.
func (s *Summary) fields(c *codec) {
	numbers(c, &s.Generation)
	c.flag(&s.Verified)
	numbers(c, &s.CleanedAt, &s.FirstDirty.Base, &s.FirstDirty.Size, &s.FirstDirty.Timestamp)

	a := &s.Active
	numbers(c, &a.Base, &a.Next, &a.Size, &a.Modified)
	c.flag(&a.EndsInDamage)
	numbers(c, &a.FirstTimestamp, &a.MaxTimestamp, &a.MaxOffset, &a.OffsetBytes, &a.TimeBytes, &a.TxnBytes)
	numbers(c, &a.LastOffset.RelativeOffset, &a.LastOffset.Position)
	numbers(c, &a.LastTime.Timestamp)
	numbers(c, &a.LastTime.RelativeOffset)

	headerFields(c, &s.Last)
	list(c, &s.Open, func(t *Transaction) { numbers(c, &t.ProducerID, &t.FirstOffset) })
	c.flag(&s.Bookmarked)
	numbers(c, &s.BookmarkCRC)
	list(c, &s.Producers, func(e *index.ProducerEntry) { producerFields(c, e) })
}

func headerFields(c *codec, h *batch.Header) {
	numbers(c, &h.BaseOffset)
	numbers(c, &h.Length, &h.PartitionLeaderEpoch)
	numbers(c, &h.Magic)
	numbers(c, &h.CRC)
	numbers(c, &h.Attributes)
	numbers(c, &h.LastOffsetDelta)
	numbers(c, &h.BaseTimestamp, &h.MaxTimestamp, &h.ProducerID)
	numbers(c, &h.ProducerEpoch)
	numbers(c, &h.BaseSequence, &h.Count)
}

func producerFields(c *codec, e *index.ProducerEntry) {
	numbers(c, &e.ProducerID)
	numbers(c, &e.ProducerEpoch)
	numbers(c, &e.LastSequence)
	numbers(c, &e.LastOffset)
	numbers(c, &e.OffsetDelta)
	numbers(c, &e.Timestamp)
	numbers(c, &e.CoordinatorEpoch)
	numbers(c, &e.CurrentTxnFirstOffset)
}
