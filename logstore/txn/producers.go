package txn

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/segment"
)

// Producers is the state of the idempotent and transactional producers of an own log, at the log's
// end (org.apache.kafka.storage.internals.log.ProducerStateManager). Its methods are not safe for
// concurrent use, but others may use State meanwhile.
type Producers struct {
	ByID map[int64]*producerState
	*State
	// awaited has the first batches of unknown producers that couldn't be written.
	awaited map[int64]batch.Producer
}

// producerState is the state of one producer (ProducerStateEntry).
type producerState struct {
	Epoch            int16
	coordinatorEpoch int32
	timestamp        int64 // of its last batch, in milliseconds since 1970
	// recent has the last batches of this epoch, the newest one last.
	recent [keptBatches]SequencedBatch
	count  int
	// restored is set if recent begins with the only batch that a snapshot has.
	restored bool
}

// keptBatches is the number of batches of each producer that are recognized if they are sent again
// (ProducerStateEntry.NUM_BATCHES_TO_RETAIN). A producer may have that many in flight.
const keptBatches = 5

// MostProducers is the maximum number of producers that a log remembers. If there are more, it
// forgets those that have been idle for longest.
const MostProducers = 100_000

// SequencedBatch is a batch of an idempotent producer (BatchMetadata).
type SequencedBatch struct {
	lastSequence int32
	OffsetDelta  int32
	LastOffset   int64
	MaxTimestamp int64
}

// NewProducers returns the state from a snapshot at an offset.
func NewProducers(entries []index.ProducerEntry, offset int64) *Producers {
	ps := &Producers{ByID: make(map[int64]*producerState, len(entries)), State: newState(entries, offset)}
	for _, e := range entries {
		s := &producerState{Epoch: e.ProducerEpoch, coordinatorEpoch: e.CoordinatorEpoch, timestamp: e.Timestamp}
		if e.LastOffset >= 0 {
			s.add(SequencedBatch{e.LastSequence, e.OffsetDelta, e.LastOffset, e.Timestamp})
			s.restored = true
		}
		ps.ByID[e.ProducerID] = s
	}
	return ps
}

// lastSequence returns the sequence number of the last record, −1 if there is none.
func (s *producerState) lastSequence() int32 {
	if s.count == 0 {
		return -1
	}
	return s.recent[s.count-1].lastSequence
}

// lastOffset returns the offset of the last record, −1 if there is none.
func (s *producerState) lastOffset() int64 {
	if s.count == 0 {
		return -1
	}
	return s.recent[s.count-1].LastOffset
}

// add adds a batch to the recent ones, and drops the oldest if there are too many.
func (s *producerState) add(b SequencedBatch) {
	if s.count == keptBatches {
		copy(s.recent[:], s.recent[1:])
		s.count--
	}
	s.recent[s.count] = b
	s.count++
}

// sequenceAfter adds to a sequence number. The largest number is followed by 0
// (DefaultRecordBatch.incrementSequence).
func sequenceAfter(sequence, by int32) int32 {
	return int32((int64(sequence) + int64(by)) & math.MaxInt32)
}

// Check checks a batch that a producer or a coordinator wants to append (ProducerAppendInfo). If the
// log already has it, Check returns it. If the batch can't be appended, Check returns
// ErrProducerFenced, ErrOutOfOrderSequence or ErrInvalidTxnState.
func (ps *Producers) Check(h *batch.Header, marker *Marker) (*SequencedBatch, error) {
	s := ps.ByID[h.ProducerID]
	if first, ok := ps.awaited[h.ProducerID]; ok && marker == nil && h.ProducerEpoch == first.Epoch && h.BaseSequence != first.BaseSequence {
		return nil, fmt.Errorf("%w: %d of producer %d, whose batch with %d has failed", ErrOutOfOrderSequence, h.BaseSequence, h.ProducerID, first.BaseSequence)
	}
	if s == nil {
		return nil, nil // an unknown producer may start with any sequence number
	}
	if marker == nil && h.ProducerEpoch == s.Epoch {
		if known := s.find(h); known != nil {
			return known, nil
		}
	}
	if h.ProducerEpoch < s.Epoch {
		return nil, fmt.Errorf("%w: epoch %d of producer %d, which has epoch %d by now", ErrProducerFenced, h.ProducerEpoch, h.ProducerID, s.Epoch)
	}
	if marker != nil {
		if marker.coordinatorEpoch < s.coordinatorEpoch {
			return nil, fmt.Errorf("%w: a marker of coordinator epoch %d for producer %d, whose last was of epoch %d",
				ErrProducerFenced, marker.coordinatorEpoch, h.ProducerID, s.coordinatorEpoch)
		}
		return nil, nil
	}
	const noEpoch = -1 // a broker doesn't check the sequence numbers of such a producer
	if want := s.Next(h.ProducerEpoch); h.BaseSequence != want && h.ProducerEpoch != noEpoch {
		return nil, fmt.Errorf("%w: %d of producer %d with epoch %d, the next one is %d", ErrOutOfOrderSequence, h.BaseSequence, h.ProducerID, h.ProducerEpoch, want)
	}
	if first, open := ps.Open[h.ProducerID]; open && !h.Attributes.Transactional() {
		return nil, fmt.Errorf("%w: producer %d has a transaction open since offset %d, and the batch is not a part of one", ErrInvalidTxnState, h.ProducerID, first)
	}
	return nil, nil
}

// Forgotten reports whether Check may not know all of a producer's last batches, because its state is from a snapshot.
// The log then has the others below an offset.
func (ps *Producers) Forgotten(producer int64) (below int64, may bool) {
	s := ps.ByID[producer]
	if s == nil || !s.restored || s.count == keptBatches {
		return 0, false
	}
	return s.recent[0].LastOffset - int64(s.recent[0].OffsetDelta), true
}

// Remember adds the batches that Forgotten has asked for. They are in the order of the log.
func (ps *Producers) Remember(producer int64, earlier []batch.Header) {
	s := ps.ByID[producer]
	later := slices.Clone(s.recent[:s.count])
	s.count, s.restored = 0, false
	for i := range earlier {
		if h := &earlier[i]; h.ProducerEpoch == s.Epoch {
			s.add(sequenced(h))
		}
	}
	for _, b := range later {
		s.add(b)
	}
}

func sequenced(h *batch.Header) SequencedBatch {
	return SequencedBatch{sequenceAfter(h.BaseSequence, h.LastOffsetDelta), h.LastOffsetDelta, h.LastOffset(), h.MaxTimestamp}
}

// Failed notes that a valid batch couldn't be written. If it was its producer's first one, that producer must begin with
// it. Otherwise the next batch in flight would overtake it.
func (ps *Producers) Failed(h *batch.Header) {
	if h.ProducerID < 0 || h.Attributes.Control() || ps.ByID[h.ProducerID] != nil {
		return
	}
	if ps.awaited == nil || len(ps.awaited) >= MostProducers {
		ps.awaited = map[int64]batch.Producer{}
	}
	ps.awaited[h.ProducerID] = batch.Producer{Epoch: h.ProducerEpoch, BaseSequence: h.BaseSequence}
}

// Next returns the sequence number of the producer's next record, which is 0 in a new epoch.
func (s *producerState) Next(epoch int16) int32 {
	if epoch != s.Epoch || s.count == 0 {
		return 0
	}
	return sequenceAfter(s.lastSequence(), 1)
}

// find returns the recent batch with exactly the sequence numbers of h, or nil.
func (s *producerState) find(h *batch.Header) *SequencedBatch {
	last := sequenceAfter(h.BaseSequence, h.LastOffsetDelta)
	for i := range s.recent[:s.count] {
		if b := &s.recent[i]; b.lastSequence == last && b.OffsetDelta == h.LastOffsetDelta {
			return b
		}
	}
	return nil
}

// Add updates the state with a batch that was appended to the log. marker is nil for data, and for a
// control batch whose record was removed by the cleaner. If the batch aborts a transaction, Add
// returns its entry for the transaction index.
func (ps *Producers) Add(h *batch.Header, marker *Marker) (index.AbortedTxn, bool) {
	if h.ProducerID < 0 || h.Attributes.Control() && marker == nil {
		return index.AbortedTxn{}, false
	}
	s := ps.ByID[h.ProducerID]
	if s == nil {
		ps.makeRoom()
		delete(ps.awaited, h.ProducerID)
		s = &producerState{Epoch: h.ProducerEpoch, coordinatorEpoch: -1}
		ps.ByID[h.ProducerID] = s
	}
	if s.Epoch != h.ProducerEpoch {
		s.Epoch, s.count, s.restored = h.ProducerEpoch, 0, false
	}
	s.timestamp = h.MaxTimestamp
	if marker != nil {
		s.coordinatorEpoch = marker.coordinatorEpoch
	} else {
		s.add(sequenced(h))
	}
	return ps.add(h, marker)
}

// Replay updates the state with the batches of a segment from a position on. All batches before them
// must have been added.
func (ps *Producers) Replay(log Log, s *segment.Segment, pos int64) error {
	ps.continueAt(s, pos)
	return ps.read(log, s, math.MaxInt64, ps.Add)
}

// Expire forgets the producers that wrote nothing since a time, in milliseconds since 1970, and have
// no open transaction (ProducerStateManager.removeExpiredProducers).
func (ps *Producers) Expire(since int64) { ps.ExpireBelow(since, math.MaxInt64) }

// ExpireBelow is like Expire, but keeps the producers that have records from an offset on.
func (ps *Producers) ExpireBelow(since, offset int64) {
	maps.DeleteFunc(ps.ByID, func(id int64, s *producerState) bool {
		_, open := ps.Open[id]
		return !open && s.timestamp <= since && s.lastOffset() < offset
	})
}

// makeRoom forgets a tenth of the producers if there are too many. It takes those without an open
// transaction that have been idle for longest. Of several that wrote at the same time, it takes the
// one with the lowest offset first.
func (ps *Producers) makeRoom() {
	if len(ps.ByID) < MostProducers {
		return
	}
	idle := make([]int64, 0, len(ps.ByID))
	for id := range ps.ByID {
		if _, open := ps.Open[id]; !open {
			idle = append(idle, id)
		}
	}
	slices.SortFunc(idle, func(a, b int64) int {
		x, y := ps.ByID[a], ps.ByID[b]
		return cmp.Or(cmp.Compare(x.timestamp, y.timestamp), cmp.Compare(x.lastOffset(), y.lastOffset()), cmp.Compare(a, b))
	})
	for _, id := range idle[:min(len(idle), MostProducers/10)] {
		delete(ps.ByID, id)
	}
}

// Entries returns the producers for a snapshot, in the order of their IDs.
func (ps *Producers) Entries() []index.ProducerEntry {
	all := make([]index.ProducerEntry, 0, len(ps.ByID))
	for _, id := range slices.Sorted(maps.Keys(ps.ByID)) {
		s := ps.ByID[id]
		e := index.ProducerEntry{
			ProducerID: id, ProducerEpoch: s.Epoch, CoordinatorEpoch: s.coordinatorEpoch, Timestamp: s.timestamp,
			LastSequence: s.lastSequence(), LastOffset: -1, CurrentTxnFirstOffset: -1,
		}
		if s.count > 0 {
			last := s.recent[s.count-1]
			e.LastOffset, e.OffsetDelta = last.LastOffset, last.OffsetDelta
		}
		if first, open := ps.Open[id]; open {
			e.CurrentTxnFirstOffset = first
		}
		all = append(all, e)
	}
	return all
}

// LastRecord identifies the last batch of a producer.
type LastRecord struct {
	DataOffset int64 // the offset of its last record, −1 if there is none
	Epoch      int16
}

// LastRecords returns the last record of each producer.
func (ps *Producers) LastRecords() map[int64]LastRecord {
	all := make(map[int64]LastRecord, len(ps.ByID))
	for id, s := range ps.ByID {
		all[id] = LastRecord{s.lastOffset(), s.Epoch}
	}
	return all
}
