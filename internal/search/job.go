package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"unsafe"

	"klogfs/batch"
	"klogfs/internal/base/recycle"
	"klogfs/internal/schema"
	"klogfs/internal/search/where"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// A job finds the lines for a range of offsets of one partition.
type job struct {
	s *stream
	// only has the offsets and the times to search. If the job doesn't get to the offset end, another one continues it.
	only view.Selection
	end  int64
	// isAlone is set if the partition has no job before this one. Then it may use the partition's share of the memory.
	// isTurn is set if the output waits for its first line. Then it doesn't stop before that.
	// saves is set if it saves the rest of a batch in which it stops.
	isAlone, isTurn, saves bool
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
	// overflow may have the lines from that record on.
	overflow *overflow
	// newest is the largest timestamp in the batches that it has searched. If one is beyond the search's horizon, the
	// partition ends at end, and isLast is set.
	newest int64
	isLast bool
	// hasGap is set if the cleaner has removed some of its records.
	hasGap bool
	// notes says what was skipped. err ends the partition after the lines.
	notes []error
	err   error

	// where applies Filter.Where, if there is one.
	where    func(*batch.Record) bool
	matcher  decodingMatcher
	failures failures
	writer   *format.Writer
	// record would be allocated for each batch if it were a variable.
	record *batch.Record
	// row is the line that canPrint has made last in this batch, or empty.
	row []byte
	// aborted is set if the job must not pass the record at the offset abortedAt, because it can't tell whether that is selected,
	// or can't print it.
	aborted   error
	abortedAt int64

	// The job of a walk has these in place of lines.
	stepResult
	keys    []keyRecord
	keyless int64
}

// A run is one or more records that are printed without others between them, because none is later than the first.
type run struct {
	// timestamp is the newest one in the job so far, because a record never comes before an earlier one of its partition.
	timestamp int64
	// end is where their lines end in the job's text.
	end     int
	records int64
	// next is an offset after them. No later run has a record below it.
	next int64
}

const (
	// jobSize is about how many bytes a job without lines needs.
	jobSize = 640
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
		return source.Part{Batches: noBatches, HasGap: func() bool { return false }}
	}
	j.only.To = min(part.Next, j.only.To)
	if last := min(part.LogStart, j.only.To) - 1; last >= j.only.From {
		j.notes = append(j.notes, j.s.deletedError(j.s.TopicPartition, j.only.From, last))
	}
	return part
}

func noBatches(*batch.Decoding) iter.Seq2[*batch.Records, error] {
	return func(func(*batch.Records, error) bool) {}
}

// scan searches the part that read has returned.
func (j *job) scan(ctx context.Context, part source.Part) {
	j.text = j.s.memory.newText(part.Bytes)
	j.runs = j.s.memory.newRuns(part.Bytes)
	if j.s.latest != nil {
		j.scanLatest(ctx, part)
	} else {
		j.eachBatch(ctx, part, (*job).scanBatch)
	}
	j.runs = shrinkRuns(j.runs)
	j.s.memory.textPerKiB.Store(int64(len(j.text)) << 10 / max(part.Bytes, 1))
	j.s.memory.runsPerKiB.Store(int64(len(j.runs)) << 10 / max(part.Bytes, 1))
	j.account(part.Bytes)
}

// eachBatch calls visit for the batches of a part, until the job ends.
func (j *job) eachBatch(ctx context.Context, part source.Part, visit func(*job, *batch.Records) error) {
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	j.matcher.decoder = &j.s.decoder
	j.writer = j.s.format.NewWriter()
	j.record = new(batch.Record)
	defer func() { j.matcher.text, j.row, j.writer, j.record = nil, nil, nil, nil }() // the job may wait long for its turn
	if j.s.opts.Filter.Where != nil {
		matcher := j.s.opts.Filter.Where.Matcher(&j.s.decoder)
		defer matcher.Release()
		j.where = j.newWhere(ctx, matcher)
		defer func() { j.where = nil }() // it has the last record
	}
	for recs, err := range part.Batches(d) {
		if err == nil {
			err = visit(j, recs)
		}
		if j.passesDamage && !j.s.opts.SkipCorrupt && batch.IsCorruption(err) {
			j.damage, j.hits = err, nil
			continue
		}
		if isSkipped := j.noteError(err); !isSkipped && (err != nil || j.stopped || recs.Header.NextOffset() >= j.only.To && j.isLast) {
			break
		}
	}
	j.hasGap = part.HasGap()
	if j.err == nil && !j.stopped {
		j.next = j.only.To
	}
}

// newWhere returns a function that applies Filter.Where to a record, and counts its failures.
func (j *job) newWhere(ctx context.Context, matcher *where.Matcher) func(*batch.Record) bool {
	return func(r *batch.Record) bool {
		matches, err := matcher.Match(ctx, r)
		switch {
		case err == nil:
		case ctx.Err() != nil:
			j.aborted, j.abortedAt = ctx.Err(), r.Offset
		case errors.Is(err, format.ErrUnavailable):
			j.abortAt(r, err)
		case errors.Is(err, where.ErrEndless):
			j.aborted, j.abortedAt = err, r.Offset
		case j.s.tracker() != nil:
			j.abortAt(r, fmt.Errorf("--where failed: %s; %s", causeOf(err), cmp.Or(whereAdvice(err), skipAdvice)))
		default:
			j.noteFailure(r, err)
		}
		return matches
	}
}

// noteFailure counts a record on which Filter.Where has failed. With a limit, the output may end before the merge needs to know. A run
// without records tells whether it has got there.
func (j *job) noteFailure(r *batch.Record, cause error) {
	j.failures.where.note(j.placeOf(r), cause)
	if j.failures.where.count == 1 && j.s.opts.Limit > 0 {
		j.addToRuns(math.MinInt64, 0, r.Offset)
	}
}

func (j *job) placeOf(r *batch.Record) failure {
	return failure{TopicPartition: j.s.TopicPartition, offset: r.Offset, timestamp: r.Timestamp}
}

// abortAt ends the partition before a record. It keeps only the text of the cause, because the search would take an unavailable
// source of schemas for an unavailable partition.
func (j *job) abortAt(r *batch.Record, cause error) {
	j.aborted = fmt.Errorf("%s can't be searched from offset %d on: %s", j.s.TopicPartition, r.Offset, cause.Error())
	j.abortedAt = r.Offset
	if errors.Is(cause, format.ErrUnavailable) {
		j.aborted = schema.Unavailable(j.aborted)
	}
}

// noteError notes the result of a batch, and reports whether it is damage that the search skips.
func (j *job) noteError(err error) (isSkipped bool) {
	if j.s.opts.SkipCorrupt && batch.IsCorruption(err) {
		j.notes = append(j.notes, skipped(err))
		return true
	}
	j.err = err
	return false
}

// account counts the progress and the memory of a job that has searched some bytes of the log.
func (j *job) account(bytes int64) {
	j.s.progress.add(j, bytes)
	j.text = j.s.memory.shrink(j.text)
	size := int64(jobSize + cap(j.text) + cap(j.runs)*runSize)
	j.s.memory.used.Add(size - j.memory)
	j.memory = size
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
	recycle.Put(j.text)
	freeRuns(j.runs)
	j.text, j.runs, j.memory = nil, nil, 0
}
