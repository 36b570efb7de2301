package schemas

import (
	"maps"

	"klogfs/batch"
	"klogfs/internal/restore/logcopy"
	"klogfs/internal/schema"
)

// A sample has the batches in the first sampleStart bytes. Then their distance grows up to sampleDistance.
const sampleStart, sampleDistance = 16 << 10, 64 << 20

// Use is an ID in keys, or else in values.
type Use struct {
	ID   schema.ID
	Keys bool
}

// Uses finds the IDs in the selected records of one partition. It implements logcopy.Observer.
type Uses struct {
	backup *Topic
	topic  string
	// isSample is set if most batches are left unread. seen counts the bytes of all, and next is where one is read again.
	isSample   bool
	seen, next int64

	selected tally
	// open has what the open transactions use, by producer.
	open map[int64]*tally
	// last has the last ID that was counted in the current batch, for values and for keys.
	last       [2]schema.ID
	candidates map[Use]*candidate
}

// tally describes some records.
type tally struct {
	// known has the IDs of the backup's schemas.
	known map[Use]bool
	// unknown is about other IDs, for values and for keys.
	unknown [2]guess
}

// NewUses returns the observer for a partition of a topic, by its name in the backup. With isSample, it decompresses so few
// batches that this costs no time.
func NewUses(backup *Topic, topic string, isSample bool) *Uses {
	return &Uses{
		backup: backup, topic: topic, isSample: isSample,
		selected: tally{known: map[Use]bool{}}, open: map[int64]*tally{}, candidates: map[Use]*candidate{},
	}
}

// Batch implements logcopy.Observer.
func (u *Uses) Batch(b *logcopy.Batch) error {
	if u.skips(b) {
		return nil
	}
	t := &u.selected
	if b.Attributes.Transactional() {
		if u.open[b.ProducerID] == nil {
			u.open[b.ProducerID] = &tally{known: map[Use]bool{}}
		}
		t = u.open[b.ProducerID]
	}
	clear(u.last[:])
	err := b.Records(func(r *batch.Record) bool {
		u.addRecord(t, r)
		return true
	})
	if batch.IsCorruption(err) {
		return nil // its checksum is right, so its producer has written it so, and no reader finds an ID in it
	}
	return err
}

// skips counts a batch, and reports whether the sample leaves it out.
func (u *Uses) skips(b *logcopy.Batch) bool {
	start := u.seen
	u.seen += int64(b.Size())
	if start < u.next {
		return true
	}
	if u.isSample && u.seen > sampleStart {
		u.next = u.seen + min(8*u.seen, sampleDistance)
	}
	return false
}

// End implements logcopy.Observer.
func (u *Uses) End(producer int64, selected bool) {
	t := u.open[producer]
	delete(u.open, producer)
	if t != nil && selected {
		maps.Copy(u.selected.known, t.known)
		u.selected.unknown[values].merge(&t.unknown[values])
		u.selected.unknown[keys].merge(&t.unknown[keys])
	}
}

// The indexes of the two sides of a record.
const values, keys = 0, 1

func (u *Uses) addRecord(t *tally, r *batch.Record) {
	t.unknown[values].records++
	t.unknown[keys].records++
	if schema.HasID(r) {
		u.addSide(t, values, r, r.Value, schema.ValueHeader)
		u.addSide(t, keys, r, r.Key, schema.KeyHeader)
	}
}

func (u *Uses) addSide(t *tally, side int, r *batch.Record, data []byte, header string) {
	var p schema.Payload
	wire := schema.Split(r, data, header, &p)
	if wire == nil || u.last[side] != (schema.ID{}) && wire.Is(&u.last[side]) {
		return
	}
	use := Use{ID: wire.Parse(), Keys: side == keys}
	switch {
	case u.backup.ids[use.ID] == nil:
		t.unknown[side].add(use, data, &p)
	case t.known[use] || u.selected.known[use] || u.candidate(use).accepts(data, &p):
		t.known[use] = true
		u.last[side] = use.ID
	}
}

// IsEmpty reports whether no ID was found.
func (u *Uses) IsEmpty() bool { return len(u.found()) == 0 }

// found returns the IDs that were found, whether or not the backup has their schemas.
func (u *Uses) found() []Use {
	all := append(u.selected.unknown[values].credible(), u.selected.unknown[keys].credible()...)
	for use := range u.selected.known {
		all = append(all, use)
	}
	return all
}
