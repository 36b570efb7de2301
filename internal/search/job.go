package search

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"unsafe"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore"
)

// A job finds the lines for a range of offsets of one partition.
type job struct {
	s *stream
	// only has the offsets and the times to search. If the job doesn't get to the offset end, another one continues it.
	only logstore.Selection
	end  int64
	// isAlone is set if the partition has no job before this one. Then it may use the partition's share of the memory.
	// isTurn is set if the output waits for its first line. Then it doesn't stop before that.
	isAlone, isTurn bool
	// done is closed when the fields below are set.
	done chan struct{}

	text []byte
	runs []run
	// memory is how many bytes the job has taken, and weight how many count against its stream.
	memory, weight int64
	// next is the offset up to which the job has searched. If it has stopped for lack of memory, the record at this
	// offset is selected, and nextTime is its timestamp.
	next     int64
	stopped  bool
	nextTime int64
	// newest is the largest timestamp in the batches that it has searched. If one is beyond the search's horizon, the
	// partition ends at end, and isLast is set.
	newest int64
	isLast bool
	// notes says what was skipped. err ends the partition after the lines.
	notes []error
	err   error
}

// A run is one or more records that are printed without others between them, because none is later than the first.
type run struct {
	timestamp int64
	// end is where their lines end in the job's text.
	end     int
	records int64
}

const (
	// jobSize is about how many bytes a job without lines needs.
	jobSize = 512
	runSize = int(unsafe.Sizeof(run{}))
)

// read begins to read the job's offsets, or about size bytes of them. It narrows the job to this part.
func (j *job) read(ctx context.Context, size int64) source.Part {
	only := j.only
	if j.s.opts.Grace != nil {
		only.Before = math.MaxInt64 // the job must see the batch at the horizon
	}
	part, err := j.s.Read(ctx, only, int(size))
	if batch.IsCorruption(err) { // it can't be skipped, because the next offset is unknown
		err = errors.New(err.Error())
	}
	if err == nil && part.Next <= j.only.From && !j.s.follows { // a follower notices that in its next round
		err = fmt.Errorf("%s was truncated during the search: it has lost offsets up to %d", j.s.TopicPartition, j.s.End-1)
	}
	if err != nil || part.Next <= j.only.From {
		j.only.To, j.end, j.err = j.only.From, j.only.From, err
		return source.Part{Batches: noBatches}
	}
	j.only.To = min(part.Next, j.only.To)
	if last := min(part.LogStart, j.only.To) - 1; last >= j.only.From {
		j.notes = append(j.notes, fmt.Errorf("%s: offsets %d to %d were deleted before the search got there", j.s.TopicPartition, j.only.From, last))
	}
	return part
}

func noBatches(*batch.Decoding) iter.Seq2[*batch.Records, error] {
	return func(func(*batch.Records, error) bool) {}
}

// scan searches the part that read has returned.
func (j *job) scan(ctx context.Context, part source.Part) {
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	j.text = newText()
	for recs, err := range part.Batches(d) {
		if err == nil {
			err = j.scanBatch(recs)
		}
		if j.s.opts.SkipCorrupt && batch.IsCorruption(err) {
			j.notes = append(j.notes, skipped(err))
		} else if err != nil || j.stopped || recs.Header.NextOffset() >= j.only.To && j.isLast {
			j.err = err
			break
		}
	}
	if j.err == nil && !j.stopped {
		j.next = j.only.To
	}
	j.s.progress.add(j, part)
	j.text = shrink(j.text)
	size := int64(jobSize + cap(j.text) + cap(j.runs)*runSize)
	j.s.memory.used.Add(size - j.memory)
	j.memory = size
}

// scanBatch adds the selected records of a batch, until the memory is used up.
func (j *job) scanBatch(recs *batch.Records) error {
	r, filter := new(batch.Record), &j.s.opts.Filter
	if j.s.opts.Grace != nil && recs.Header.MaxTimestamp >= j.s.horizon {
		j.findHorizon(recs)
	}
	skippers, decodes := j.s.skippers, filter.needsDecoding(&j.s.format, recs)
	if decodes {
		skippers = nil // the bytes of the batch don't have the decoded text
	}
	for skipToCandidate(recs, skippers) && recs.Next(r) {
		if !j.only.Includes(r) || decodes && !filter.selectsDecoded(&j.s.format, r) || !decodes && !filter.selects(r) {
			continue
		}
		j.next = r.Offset + 1
		if j.s.opts.Printer == nil {
			j.addToRuns(math.MinInt64, true) // the order doesn't matter
			continue
		}
		if !j.addLine(&recs.Header, r) {
			j.next, j.nextTime, j.stopped = r.Offset, r.Timestamp, true
			return nil
		}
		j.addToRuns(r.Timestamp, j.s.opts.Limit == 0) // the output can only end between two runs
	}
	if recs.Header.LastOffset() < j.only.To {
		j.newest = max(j.newest, recs.Header.MaxTimestamp)
	}
	if err := recs.Err(); err != nil {
		return fmt.Errorf("%s: batch at offset %d: %w", j.s.TopicPartition, recs.Header.BaseOffset, err)
	}
	return nil
}

// findHorizon ends the partition at its first record beyond the horizon. A lookup by time can't tell that: it also finds
// the markers of transactions, which have the broker's time.
func (j *job) findHorizon(recs *batch.Records) {
	defer recs.Reset()
	var r batch.Record
	for more := recs.Find(j.only.From, &r); more && r.Offset < j.only.To; more = recs.Next(&r) {
		if r.Timestamp >= j.s.horizon {
			j.only.To, j.end, j.isLast = r.Offset, r.Offset, true
		}
	}
}

// addLine adds the line of a record to the text, and reports whether there was memory for it. A line can be several times
// as large as its record, so that of a large record is measured first.
func (j *job) addLine(h *batch.Header, r *batch.Record) bool {
	const large = 256 << 10
	printer, start := j.s.opts.Printer, len(j.text)
	if r.Size() > large {
		size := int(j.s.format.Size(h, r))
		if !j.makeRoom(size) {
			return false
		}
		j.text = slices.Grow(j.text, size+large) // formatting needs some room beyond the line
	}
	if j.text = printer.appendRecord(j.text, &j.s.format, h, r); j.makeRoom(0) {
		return true
	}
	j.text = j.text[:start]
	return false
}

// addToRuns notes a record whose line ends the text.
func (j *job) addToRuns(timestamp int64, mayJoin bool) {
	if n := len(j.runs); mayJoin && n > 0 && timestamp <= j.runs[n-1].timestamp {
		j.runs[n-1].end = len(j.text)
		j.runs[n-1].records++
		return
	}
	j.runs = append(j.runs, run{timestamp, len(j.text), 1})
}

// makeRoom reports whether the job may have a new line, if its text grows by some more bytes.
func (j *job) makeRoom(more int) bool {
	need := int64(len(j.text) + more + len(j.runs)*runSize)
	if need <= j.memory {
		return true
	}
	if extra := need + need/4 - j.memory; j.s.memory.take(extra) {
		j.memory += extra
		return true
	}
	return j.isAlone && need <= j.s.memory.share || j.isTurn && len(j.runs) == 0
}

// found returns the number of records that the job has selected.
func (j *job) found() (n int64) {
	for _, r := range j.runs {
		n += r.records
	}
	return n
}

// free returns the job's memory.
func (j *job) free() {
	j.s.memory.used.Add(-j.memory)
	freeText(j.text)
	j.text, j.runs, j.memory = nil, nil, 0
}
