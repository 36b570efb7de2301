package search

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"sync"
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
	mu     sync.Mutex
	newest map[keyPlace]version
	// saved has the records that were moved out of the map, and rest those that don't fill a block yet.
	saved tape
	rest  []byte
}

const (
	// keyMemory is about how many bytes a key takes in a map, and keyRecordSize how many it takes on a tape.
	keyMemory     = 64
	keyRecordSize = 32
	// lastTimestamp leaves room for two flags on a tape.
	lastTimestamp = 1<<61 - 1
)

func newKeyTable(memory int64) *keyTable {
	t := new(keyTable)
	t.most = int(memory / keyMemory / int64(len(t.buckets)))
	for i := range t.buckets {
		t.buckets[i].newest, t.buckets[i].saved.spill = map[keyPlace]version{}, &t.spill
	}
	return t
}

// put adds records. Those of a partition must come in the order of their offsets. It is safe for concurrent use.
func (t *keyTable) put(records []keyRecord) (err error) {
	for _, r := range records {
		b := &t.buckets[r.high%uint64(len(t.buckets))]
		b.mu.Lock()
		if b.newest[r.keyPlace] = r.version; len(b.newest) > t.most {
			err = b.save()
		}
		if b.mu.Unlock(); err != nil {
			return fmt.Errorf("save the keys for --latest: %w: set TMPDIR to a directory with more room, or raise --buffer-size", err)
		}
	}
	return nil
}

func (b *keyBucket) save() (err error) {
	for place, v := range b.newest {
		if b.rest = (keyRecord{place, v}).appendTo(b.rest); len(b.rest) == blockSize {
			if b.rest, err = b.saved.write(b.rest, false); err != nil {
				return err
			}
		}
	}
	clear(b.newest)
	return nil
}

// load moves the newest records of a bucket to a map. It uses block for reading.
func (b *keyBucket) load(newest map[keyPlace]version, block []byte) error {
	add := func(saved []byte) {
		for ; len(saved) > 0; saved = saved[keyRecordSize:] {
			r := parseKeyRecord(saved)
			newest[r.keyPlace] = r.version // what was saved later is newer
		}
	}
	for ; b.saved.unread() > 0; b.saved.discard(blockSize) {
		if err := b.saved.peek(block); err != nil {
			return fmt.Errorf("read the keys for --latest from the temporary file: %w", err)
		}
		add(block)
	}
	add(b.rest)
	maps.Copy(newest, b.newest)
	b.newest, b.rest = nil, nil
	return nil
}

// each calls a function with the newest record of each key, unless that is a tombstone. It adds the keys with a value
// in another partition to splits.
func (t *keyTable) each(ctx context.Context, splits *splitKeys, f func(keyRecord)) error {
	block, newest, winners := make([]byte, blockSize), map[keyPlace]version{}, map[keyPlace]keyRecord{}
	for i := 0; i < len(t.buckets) && ctx.Err() == nil; i++ {
		if err := t.buckets[i].load(newest, block); err != nil {
			return err
		}
		for place, v := range newest {
			r := keyRecord{place, v}
			if other, ok := winners[place.anywhere()]; !ok || r.isNewer(other) {
				winners[place.anywhere()] = r
			}
		}
		for _, r := range winners {
			if r.isLive {
				f(r)
			}
		}
		if len(newest) > len(winners) {
			findSplits(splits, newest, winners)
		}
		clear(newest)
		clear(winners)
	}
	return ctx.Err()
}

func findSplits(splits *splitKeys, newest map[keyPlace]version, winners map[keyPlace]keyRecord) {
	hidden := map[keyPlace][]keyRecord{}
	for place, v := range newest {
		key := place.anywhere()
		if v.isLive && winners[key].span != place.span {
			hidden[key] = append(hidden[key], keyRecord{place, v})
		}
	}
	for key, records := range hidden {
		splits.add(winners[key], records)
	}
}

// isNewer compares the records of a key in two partitions. If their timestamps are equal, it chooses as package keys does:
// the partition to which Kafka's producers send the key, or else the first one.
func (r keyRecord) isNewer(other keyRecord) bool {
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
