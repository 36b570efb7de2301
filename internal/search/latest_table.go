package search

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"sync"
	"unsafe"
)

// A keyPlace is a key in one partition: 96 bits of its hash, and the index of the span.
type keyPlace struct {
	high      uint64
	low, span uint32
}

// A version describes a record of a key.
type version struct {
	offset, timestamp int64
	// isLive is set unless the record is a tombstone. isHome is set if Kafka's producers send the key to this partition.
	isLive, isHome bool
}

type keyRecord struct {
	keyPlace
	version
}

// A keyTable has the newest record of each key in each partition. It is divided by the keys' hashes. A bucket that has used up
// its memory moves to a temporary file, and in the end only one bucket at a time needs all of its keys in memory.
type keyTable struct {
	buckets [256]keyBucket
	// most is how many keys a bucket keeps in memory while records are added.
	most  int
	spill spill
}

type keyBucket struct {
	mu sync.Mutex
	// records may have several of a key. Appending is much faster than a lookup that misses the processor's cache.
	records []keyRecord
	// saved has the records that were moved out of memory, and rest those that don't fill a block yet.
	saved tape
	rest  []byte
}

const (
	// keyMemory is how many bytes a record takes in memory, and keyRecordSize how many it takes on a tape.
	keyMemory     = int64(unsafe.Sizeof(keyRecord{}))
	keyRecordSize = 32
	// lastTimestamp leaves room for two flags on a tape.
	lastTimestamp = 1<<61 - 1
)

func newKeyTable(memory int64) *keyTable {
	t := new(keyTable)
	t.most = max(int(memory/keyMemory/int64(len(t.buckets))), 1)
	for i := range t.buckets {
		t.buckets[i].saved.spill = &t.spill
	}
	return t
}

// put adds records. It is safe for concurrent use.
func (t *keyTable) put(records []keyRecord) (err error) {
	for _, r := range records {
		b := &t.buckets[r.high%uint64(len(t.buckets))]
		b.mu.Lock()
		if len(b.records) == cap(b.records) {
			err = b.makeRoom(t.most)
		}
		b.records = append(b.records, r)
		b.mu.Unlock()
		if err != nil {
			return fmt.Errorf("save the keys for --latest: %w: set TMPDIR to a directory with more room, or raise --buffer-size", err)
		}
	}
	return nil
}

// makeRoom drops the older records of each key. If that isn't enough, it grows up to some records, or else saves them.
func (b *keyBucket) makeRoom(most int) (err error) {
	const least, growth = 256, 4
	b.records = newestInPartitions(b.records)
	switch {
	case len(b.records) < cap(b.records)/2:
		return nil
	case cap(b.records) < most:
		grown := make([]keyRecord, 0, min(max(growth*cap(b.records), least), most))
		b.records = append(grown, b.records...)
		return nil
	}
	for _, r := range b.records {
		b.rest = r.appendTo(b.rest)
		if len(b.rest) < blockSize {
			continue
		}
		if b.rest, err = b.saved.write(b.rest, false); err != nil {
			return err
		}
	}
	b.records = b.records[:0]
	return nil
}

// load empties a bucket, and returns the newest record of each key in each partition. It uses block for reading.
func (b *keyBucket) load(block []byte) ([]keyRecord, error) {
	records := b.records
	add := func(saved []byte) {
		if count := len(saved) / keyRecordSize; len(records)+count > cap(records) {
			records = newestInPartitions(records)
			records = slices.Grow(records, len(records)+count)
		}
		for ; len(saved) > 0; saved = saved[keyRecordSize:] {
			records = append(records, parseKeyRecord(saved))
		}
	}
	for ; b.saved.unread() > 0; b.saved.discard(blockSize) {
		if err := b.saved.peek(block); err != nil {
			return nil, fmt.Errorf("read the keys for --latest from the temporary file: %w", err)
		}
		add(block)
	}
	add(b.rest)
	b.records, b.rest = nil, nil
	return newestInPartitions(records), nil
}

// each calls a function with the newest record of each key, unless that is a tombstone. It adds the keys with a value
// in another partition to splits.
func (t *keyTable) each(ctx context.Context, splits *splitKeys, f func(keyRecord)) error {
	block := make([]byte, blockSize)
	var winners []keyRecord
	for i := 0; i < len(t.buckets) && ctx.Err() == nil; i++ {
		newest, err := t.buckets[i].load(block)
		if err != nil {
			return err
		}
		winners = keepNewest(append(winners[:0], newest...), 0)
		for _, r := range winners {
			if r.isLive {
				f(r)
			}
		}
		if len(newest) > len(winners) {
			findSplits(splits, newest, winners)
		}
	}
	return ctx.Err()
}

func newestInPartitions(records []keyRecord) []keyRecord { return keepNewest(records, math.MaxUint32) }

// keepNewest removes each record for which there is a newer one with the same key, and with the same bits of a mask in its span.
func keepNewest(records []keyRecord, spanMask uint32) []keyRecord {
	// This hash table has indexes in kept, plus 1. The keys are hashes already, so a map would only be slower.
	size := bits.Len(uint(2 * len(records)))
	slots := make([]int32, 1<<size)
	kept := records[:0]
	for _, r := range records {
		const spread = 0x9e3779b97f4a7c15
		for i := (r.high + uint64(r.span&spanMask)*spread) >> (64 - size); ; i = (i + 1) & (1<<size - 1) {
			if slots[i] == 0 {
				kept = append(kept, r)
				slots[i] = int32(len(kept))
				break
			}
			other := &kept[slots[i]-1]
			if other.anywhere() != r.anywhere() || (other.span^r.span)&spanMask != 0 {
				continue
			}
			if r.isNewer(*other) {
				*other = r
			}
			break
		}
	}
	return kept
}

func findSplits(splits *splitKeys, newest, winners []keyRecord) {
	winnerOf := make(map[keyPlace]keyRecord, len(winners))
	for _, r := range winners {
		winnerOf[r.anywhere()] = r
	}
	hidden := map[keyPlace][]keyRecord{}
	for _, r := range newest {
		key := r.anywhere()
		if r.isLive && winnerOf[key].span != r.span {
			hidden[key] = append(hidden[key], r)
		}
	}
	for key, records := range hidden {
		splits.add(winnerOf[key], records)
	}
}

// isNewer compares two records of a key. In two partitions, it goes by their timestamps. If these are equal, it chooses as package
// keys does: the partition to which Kafka's producers send the key, or else the first one.
func (r keyRecord) isNewer(other keyRecord) bool {
	if r.span == other.span {
		return r.offset > other.offset
	}
	if r.timestamp != other.timestamp {
		return r.timestamp > other.timestamp
	}
	return r.isHome || !other.isHome && r.span < other.span
}

// anywhere returns what is the same for a key in all partitions.
func (p keyPlace) anywhere() keyPlace { return keyPlace{high: p.high, low: p.low} }

func (r keyRecord) appendTo(dst []byte) []byte {
	var b [keyRecordSize]byte
	binary.LittleEndian.PutUint64(b[:], r.high)
	binary.LittleEndian.PutUint32(b[8:], r.low)
	binary.LittleEndian.PutUint32(b[12:], r.span)
	binary.LittleEndian.PutUint64(b[16:], uint64(r.offset))
	packed := uint64(r.timestamp) << 2
	if r.isLive {
		packed |= 1
	}
	if r.isHome {
		packed |= 2
	}
	binary.LittleEndian.PutUint64(b[24:], packed)
	return append(dst, b[:]...)
}

func parseKeyRecord(b []byte) keyRecord {
	return keyRecord{
		keyPlace{binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint32(b[8:]), binary.LittleEndian.Uint32(b[12:])},
		version{int64(binary.LittleEndian.Uint64(b[16:])), int64(binary.LittleEndian.Uint64(b[24:])) >> 2, b[24]&1 != 0, b[24]&2 != 0},
	}
}
