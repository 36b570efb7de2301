package segment

import (
	"errors"

	"klogfs/batch"
)

// batchPlace identifies a batch in the caches of a store.
type batchPlace struct {
	segment uint64 // Segment.id
	pos     int64
}

// ReadBatch reads, decodes and validates the batch at pos. Decompressed batches are cached for a
// while, because a program that looks up a record usually reads it next.
func (s *Segment) ReadBatch(d *batch.Decoding, pos int64, size int) error {
	place := batchPlace{s.id, pos}
	if recs, ok := s.Env.Shared.decoded.Get(place); ok {
		d.Records = recs
		return nil
	}
	if err := s.DecodeBatch(d, pos, size); err != nil {
		return err
	}
	if d.Records.Header.Attributes.Codec() != batch.CodecNone && d.Records.Size() <= batch.KeptDecoded {
		s.Env.Shared.decoded.Add(place, d.Records.Clone(), int64(d.Records.Size()))
	}
	return nil
}

// DecodeBatch is like ReadBatch, without the cache.
func (s *Segment) DecodeBatch(d *batch.Decoding, pos int64, size int) error {
	b, err := s.reserve(&d.Decoder, &d.Records, pos, size)
	if err != nil {
		return err
	}
	if b == nil {
		if cap(d.Buf) < size {
			d.Buf = make([]byte, size)
		}
		b = d.Buf[:size]
	}
	if err := s.ReadFull(b, pos); err != nil {
		return err
	}
	if err := s.decode(&d.Decoder, b, &d.Records, pos); err != nil {
		return err
	}
	if cap(d.Buf) > batch.KeptBuffer {
		d.Buf = nil
	}
	if err := d.Records.Validate(); err != nil {
		return s.Corruption(pos, err)
	}
	return nil
}

// decodedSize is the result of decompressing a batch that takes long: the size of its records, or
// the error.
type decodedSize struct {
	bytes int
	err   error
}

// decode decodes a batch. It remembers the size or the error of large batches, so that later calls
// reserve the right amount of memory or fail at once.
func (s *Segment) decode(dec *batch.Decoder, b []byte, recs *batch.Records, pos int64) error {
	place := batchPlace{s.id, pos}
	var known decodedSize
	if s.Env.Shared.hasCostly.Load() {
		known, _ = s.Env.Shared.costly.Get(place)
	}
	if known.err != nil {
		return known.err
	}
	dec.Budget, dec.Expect = s.Env.Shared.Budget, known.bytes
	err := dec.Decode(b, recs)
	if err != nil && batch.IsCorruption(err) && !errors.Is(err, batch.ErrTooLarge) && batch.Restore(b) {
		err = dec.Decode(b, recs)
	}
	if err != nil && batch.IsCorruption(err) { // and not a canceled wait for memory
		err = s.Corruption(pos, err)
	}
	if errors.Is(err, batch.ErrTooLarge) || err == nil && known.bytes == 0 && dec.Holds() {
		s.Env.Shared.costly.Add(place, decodedSize{recs.Size(), err}, 0)
		s.Env.Shared.hasCostly.Store(true)
	}
	return err
}

// reserve prepares for decoding a large batch. It returns an error if the batch is larger than the
// memory for decoding, or if its checksum is wrong. If the batch isn't compressed, reserve waits for
// the memory that it needs, and returns it: the caller reads the batch into it. dec holds this memory,
// and recs no longer keeps that of the last batch.
func (s *Segment) reserve(dec *batch.Decoder, recs *batch.Records, pos int64, size int) ([]byte, error) {
	if size <= batch.KeptBuffer {
		return nil, nil
	}
	if int64(size) > s.Env.Shared.Budget.Size() {
		return nil, s.Corruption(pos, batch.ErrTooLarge)
	}
	h, err := s.verifiedHeader(pos, size)
	if err != nil || h.Attributes.Codec() != batch.CodecNone {
		return nil, err
	}
	dec.Budget, *recs = s.Env.Shared.Budget, batch.Records{}
	return dec.Buffer(size)
}

// verifiedHeader returns the header of the batch at pos if its checksum matches. Like decode, it corrects a wrong length
// or format version.
func (s *Segment) verifiedHeader(pos int64, size int) (batch.Header, error) {
	b, err := s.Peek(pos, pos+int64(size))
	if err != nil {
		return batch.Header{}, err
	}
	if h, err := batch.ParseHeader(b); err == nil && h.Magic < batch.Magic && h.Size() == size {
		if err := s.CheckCRC(pos, &h); !batch.IsCorruption(err) {
			return h, err
		}
	}
	h, err := batch.RestoreHeader(b, int64(size))
	if err != nil { // it is a message of format 0 or 1, or other fields are wrong, too
		return h, s.Corruption(pos, batch.ErrCRC)
	}
	return h, s.CheckCRC(pos, &h)
}
