package schemas

import (
	"maps"

	"klogfs/batch"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
)

// A sample has the batches in the first sampleStart bytes. Then their distance grows up to sampleDistance.
const sampleStart, sampleDistance = 16 << 10, 64 << 20

// The indexes of the two sides of a record.
const values, keys = 0, 1

var (
	sideNames = [2]string{values: "value", keys: "key"}
	headers   = [2]string{values: schema.ValueHeader, keys: schema.KeyHeader}
)

// Use is an ID in keys, or else in values.
type Use struct {
	ID   schema.ID
	Keys bool
}

// tally has the IDs in some records.
type tally struct {
	// known has the IDs that a schema confirms, and doubtful those that may also be the start of a number.
	known, doubtful map[Use]bool
	// hasNumbers is set for a side if no schema explains some data with the size of a number.
	hasNumbers [2]bool
	// mayHaveUnknown is set if no schema explains some other data that has the form for an ID.
	mayHaveUnknown bool
}

func newTally() *tally { return &tally{known: map[Use]bool{}, doubtful: map[Use]bool{}} }

func (t *tally) merge(other *tally) {
	maps.Copy(t.known, other.known)
	maps.Copy(t.doubtful, other.doubtful)
	t.mayHaveUnknown = t.mayHaveUnknown || other.mayHaveUnknown
	for side := range t.hasNumbers {
		t.hasNumbers[side] = t.hasNumbers[side] || other.hasNumbers[side]
	}
}

// Uses finds the IDs in the selected records of one partition. Any binary data can begin like an ID, so one counts only if the
// backup or the target has a schema for it. Uses implements logcopy.Observer.
type Uses struct {
	backup, target *Topic
	topic          string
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

// NewUses returns the observer for a partition of a topic, by its name in the backup. target may be nil. With isSample, it
// decompresses so few batches that this costs no time.
func NewUses(backup, target *Topic, topic string, isSample bool) *Uses {
	return &Uses{
		backup: backup, target: target, topic: topic, isSample: isSample,
		selected: *newTally(), open: map[int64]*tally{}, candidates: map[Use]*candidate{},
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
			u.open[b.ProducerID] = newTally()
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
		u.selected.merge(t)
	}
}

func (u *Uses) addRecord(t *tally, r *batch.Record) {
	hasID := schema.HasID(r)
	for side, data := range [2][]byte{values: r.Value, keys: r.Key} {
		switch {
		case hasID && u.addSide(t, side, r, data):
		case len(data) == longSize:
			t.hasNumbers[side] = true
		case !t.mayHaveUnknown:
			t.mayHaveUnknown = serde.MayHaveID(r, data, sideNames[side], headers[side])
		}
	}
}

// addSide counts the ID of a key or value, and reports whether a schema explains the data.
func (u *Uses) addSide(t *tally, side int, r *batch.Record, data []byte) bool {
	var p schema.Payload
	wire := schema.Split(r, data, headers[side], &p)
	if wire == nil || u.last[side] != (schema.ID{}) && wire.Is(&u.last[side]) {
		return wire != nil
	}
	use := Use{ID: wire.Parse(), Keys: side == keys}
	found := u.judge(t, use, data, &p)
	switch found {
	case certain:
		t.known[use] = true
		u.last[side] = use.ID
	case doubtful:
		t.doubtful[use] = true
	case none:
	}
	return found != none
}

func (u *Uses) judge(t *tally, use Use, data []byte, p *schema.Payload) evidence {
	if t.known[use] || u.selected.known[use] {
		return certain
	}
	c := u.candidate(use)
	if c == nil {
		return none
	}
	return c.judge(data, p)
}

// HasIDs reports whether an ID was found that isn't doubtful.
func (u *Uses) HasIDs() bool { return len(u.selected.known) > 0 }

// MayHaveUnknownIDs reports whether some records may have an ID for which neither side has a schema.
func (u *Uses) MayHaveUnknownIDs() bool { return u.selected.mayHaveUnknown }
