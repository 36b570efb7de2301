package logcopy

import (
	"bufio"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// Destination says where a log is written.
type Destination struct {
	// Dirs has a directory for each replica. They must not exist yet. Their files are not synced.
	Dirs []string
	// TopicID is for partition.metadata.
	TopicID string
	// IndexInterval is index.interval.bytes.
	IndexInterval int
	// Progress, if not nil, is called with the number of bytes of the source that were just copied.
	Progress func(bytes int64)
}

// Result describes a log that was written.
type Result struct {
	// Start and End are the log start offset and the log end offset.
	Start, End int64
	// LastBase is the base offset of the last segment that Copy has written.
	LastBase int64
	// Cleaned is set if a cleaner may have left gaps in a log that Copy has written.
	Cleaned bool
	// LeaderEpoch and ProducerID are the highest that were seen. Producer IDs from Unassigned on don't count.
	LeaderEpoch int32
	ProducerID  int64
	// Timestamp is the newest one, in milliseconds since 1970, or 0.
	Timestamp int64
	// Lost has the offsets of the batches that damage has destroyed.
	Lost []layout.OffsetRange
	// Doubtful has the gaps between segments that Options.Verify has found beyond the cleaner's checkpoint.
	Doubtful []layout.OffsetRange
	// Deleted is the offset before which the source seems to have deleted records that the copy has, or 0.
	Deleted int64
	// Ended counts the transactions that were open, by their Outcome.
	Ended [Unknown + 1]int
	// Torn is set if the cut is known to have removed records of a transaction that was committed before its time.
	Torn bool
	// OpenSince is set only by Preview. A cut before this timestamp leaves out the transactions that are open or torn now.
	// Without such transactions, it is math.MaxInt64.
	OpenSince int64
}

// writer writes the files of a log, one segment after the other.
type writer struct {
	Destination
	result    Result
	producers *txn.Producers
	epochs    []layout.Epoch
	next      int64 // the offset after the last batch
	written   []writtenSegment

	// The current segment. It has no files before begin and after end.
	base, size int64
	files      []*os.File
	out        *bufio.Writer // nil until a batch is appended
	index      *index.Builder
	aborted    []byte
	modified   time.Time // of its source, if it has one
}

func newWriter(dest Destination, producers *txn.Producers, next int64) *writer {
	w := &writer{Destination: dest, producers: producers, next: next}
	for id := range producers.ByID {
		w.noteProducer(id)
	}
	return w
}

func (w *writer) noteProducer(id int64) {
	if id < Unassigned {
		w.result.ProducerID = max(w.result.ProducerID, id)
	}
}

// begin ends the current segment, and creates the next one.
func (w *writer) begin(base int64) error {
	if err := w.end(); err != nil {
		return err
	}
	w.base, w.size, w.next = base, 0, max(w.next, base)
	w.index, w.aborted = index.NewBuilder(base, w.IndexInterval), nil
	w.modified = time.Time{}
	for _, dir := range w.Dirs {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		f, err := os.OpenFile(segmentPath(dir, base, layout.SuffixLog), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		w.files = append(w.files, f)
	}
	return nil
}

// end closes the current segment, if there is one, and writes its indexes.
func (w *writer) end() (err error) {
	if w.files == nil {
		return nil
	}
	if w.out != nil {
		err = w.out.Flush()
	}
	for _, f := range w.files {
		err = errors.Join(err, f.Close())
	}
	w.files, w.out = nil, nil
	w.index.Close()
	newest, _ := w.index.MaxTimestamp()
	w.result.Timestamp = max(w.result.Timestamp, newest)
	if err == nil && len(w.aborted) > 0 {
		err = w.writeFile(layout.SegmentFile(w.base, layout.SuffixTxn), w.aborted)
	}
	if err != nil {
		return err
	}
	info, err := os.Stat(segmentPath(w.Dirs[0], w.base, layout.SuffixLog)) // size lacks the batches that weren't read
	if err != nil {
		return err
	}
	s := writtenSegment{base: w.base, size: info.Size(), modified: w.modified}
	s.describe(w.index)
	w.written = append(w.written, s)
	return w.writeIndexes(w.base, w.index)
}

func (w *writer) writeIndexes(base int64, b *index.Builder) error {
	if err := w.writeFile(layout.SegmentFile(base, layout.SuffixOffset), b.Offsets()); err != nil {
		return err
	}
	return w.writeFile(layout.SegmentFile(base, layout.SuffixTime), b.Times())
}

// abandon closes the files that an error has left open.
func (w *writer) abandon() {
	for _, f := range w.files {
		_ = f.Close() // the caller removes them
	}
}

func (w *writer) writeFile(name string, content []byte) error {
	for _, dir := range w.Dirs {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// finish writes the files that describe the whole log.
func (w *writer) finish(start int64) (Result, error) {
	w.result.Start, w.result.End = start, w.next
	for len(w.epochs) > 0 && w.epochs[0].StartOffset < start { // LeaderEpochFileCache.truncateFromStart
		if len(w.epochs) == 1 || w.epochs[1].StartOffset > start {
			w.epochs[0].StartOffset = start
		} else {
			w.epochs = w.epochs[1:]
		}
	}
	err := w.end()
	if err == nil {
		err = w.snapshot()
	}
	if err == nil {
		err = w.writeFile(layout.EpochFile, layout.AppendEpochs(nil, w.epochs))
	}
	if err == nil {
		err = w.writeFile(layout.PartitionMetadataFile, layout.EncodePartitionMetadata(w.TopicID))
	}
	return w.result, err
}

// snapshot writes the state of the producers at the current end.
func (w *writer) snapshot() error { return w.writeSnapshot(w.next, w.producers.Entries()) }

func (w *writer) writeSnapshot(offset int64, entries []index.ProducerEntry) error {
	if offset == 0 {
		return nil
	}
	return w.writeFile(layout.SegmentFile(offset, layout.SuffixProducers), index.AppendProducers(nil, entries))
}

// track updates the indexes, the epochs and the producers with the next batch of the segment.
func (w *writer) track(h *batch.Header, marker *txn.Marker) {
	w.index.Add(h.LastOffset(), h.MaxTimestamp, w.size, h.Size())
	if aborted, ok := w.producers.Add(h, marker); ok {
		w.aborted = aborted.Append(w.aborted)
	}
	if epoch := h.PartitionLeaderEpoch; epoch >= 0 && (len(w.epochs) == 0 || epoch != w.lastEpoch()) {
		w.epochs = slices.DeleteFunc(w.epochs, func(e layout.Epoch) bool { return e.Epoch >= epoch || e.StartOffset >= h.BaseOffset })
		w.epochs = append(w.epochs, layout.Epoch{Epoch: epoch, StartOffset: h.BaseOffset})
	}
	w.noteProducer(h.ProducerID)
	w.result.LeaderEpoch = max(w.result.LeaderEpoch, h.PartitionLeaderEpoch)
	w.size, w.next = w.size+int64(h.Size()), h.NextOffset()
}

func (w *writer) lastEpoch() int32 {
	if len(w.epochs) == 0 {
		return 0
	}
	return w.epochs[len(w.epochs)-1].Epoch
}

// append writes a batch to the end of the segment.
func (w *writer) append(b []byte) error {
	h, err := batch.ParseHeader(b)
	var marker *txn.Marker
	if err == nil && h.Attributes.Control() {
		marker, err = txn.DecodeMarker(b)
	}
	if err != nil {
		return err
	}
	if w.out == nil {
		w.out = bufio.NewWriterSize(toAll(w.files), 256<<10)
	}
	w.track(&h, marker)
	_, err = w.out.Write(b)
	return err
}

// appendNew is like append, for a batch that has no offset and no leader epoch yet.
func (w *writer) appendNew(b []byte, offset int64, epoch int32) error {
	batch.SetBaseOffset(b, offset)
	batch.SetPartitionLeaderEpoch(b, epoch)
	return w.append(b)
}

// endTransaction appends a marker at an offset. It doesn't have the current time, so that copies of a log are equal
// whenever they are made, and none has a timestamp after its cut.
func (w *writer) endTransaction(producer int64, kind batch.ControlType, offset int64, epoch int32) error {
	b, err := w.producers.EncodeMarker(producer, kind)
	if err != nil {
		return err
	}
	return w.appendNew(b, offset, epoch)
}

// openProducers returns the producers with an open transaction, in order.
func (w *writer) openProducers() []int64 { return slices.Sorted(maps.Keys(w.producers.Open)) }
