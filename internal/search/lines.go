package search

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/internal/base/recycle"
	"klogfs/internal/search/match"
	"klogfs/logstore/format"
)

// candidates iterates over the records of a batch that a job selects.
type candidates struct {
	job      *job
	recs     *batch.Records
	skippers []match.Skipper
	// decodes is set if the filter needs the decoded records, and isAll if there is no filter.
	decodes, isAll bool
	// printer is set if the records are printed, and their lines may need schemas.
	printer *Printer
	// latest may be nil.
	latest *OffsetSet
}

func (j *job) candidates(recs *batch.Records) candidates {
	filter := &j.s.opts.Filter
	c := candidates{job: j, recs: recs, decodes: filter.needsDecoding(&j.s.decoder, recs), isAll: filter.selectsAll(), latest: j.s.latest}
	if !c.decodes { // else the bytes of the batch don't have the decoded text
		c.skippers = j.s.skippers
	}
	return c
}

func (c *candidates) next(r *batch.Record) bool {
	j, filter := c.job, &c.job.s.opts.Filter
	for j.aborted == nil && skipToCandidate(c.recs, c.skippers) && c.recs.Next(r) {
		if !j.only.Includes(r) || c.latest != nil && !c.latest.has(r.Offset) {
			continue
		}
		isSelected := c.isAll || c.decodes && j.selectsDecoded(r) || !c.decodes && filter.selects(r)
		if !isSelected {
			j.failures.hasLeftOut = true
			continue
		}
		if j.where != nil && !j.where(r) {
			continue
		}
		if c.printer == nil || j.canPrint(c.printer, r) {
			return true
		}
	}
	return false
}

// selectsDecoded applies the patterns to a record that may have a schema.
func (j *job) selectsDecoded(r *batch.Record) bool {
	filter := &j.s.opts.Filter
	matches, err := j.matcher.matches(filter, r)
	switch {
	case err == nil:
	case errors.Is(err, format.ErrUnavailable):
		j.abortAt(r, err)
		return false
	case j.s.tracker() != nil:
		j.abortAt(r, fmt.Errorf("%w; %s", err, skipAdvice))
		return false
	default:
		j.failures.undecoded.note(j.placeOf(r), err)
	}
	return matches != filter.Invert
}

// canPrint ends the partition at a record whose line needs a schema that is unavailable.
func (j *job) canPrint(p *Printer, r *batch.Record) bool {
	if j.s.format.Format == format.Rows {
		return j.makeRow(r)
	}
	err := p.checkSchemas(&j.s.format, r)
	if err != nil {
		j.abortAt(r, err)
	}
	return err == nil
}

// makeRow sets the job's row. If a record has none, it skips the record, or ends the partition there.
func (j *job) makeRow(r *batch.Record) bool {
	var err error
	j.row, err = j.writer.AppendRow(j.row[:0], r)
	switch {
	case err == nil:
	case errors.Is(err, format.ErrUnavailable):
		j.abortAt(r, err)
	case j.s.opts.SkipCorrupt:
		j.failures.rowless.note(j.placeOf(r), err)
	default:
		j.abortAt(r, fmt.Errorf("%w; %s", err, format.UndecodedAdvice))
	}
	return err == nil
}

// appendLine appends the line of the record that candidates has found last.
func (j *job) appendLine(dst []byte, h *batch.Header, r *batch.Record) []byte {
	printer := j.s.opts.Printer
	switch {
	case !printer.isPlain():
		return printer.appendRecord(dst, &j.s.format, h, r)
	case len(j.row) > 0: // decoding takes most of the time
		return append(dst, j.row...)
	}
	return j.writer.AppendRecord(dst, h, r)
}

// mayLackLine reports whether canPrint must look at the records of a batch. The text of a Merger keeps the reason in place of a row.
func (j *job) mayLackLine(recs *batch.Records) bool {
	f := &j.s.format
	canFail := f.Format == format.Decoded || f.Format == format.Rows && !j.s.isStrict
	return canFail && f.MayBeEncoded(recs, true, true)
}

// scanBatch adds the selected records of a batch, until the memory is used up.
func (j *job) scanBatch(recs *batch.Records) (err error) {
	if j.s.opts.Grace != nil && recs.Header.MaxTimestamp >= j.s.horizon {
		j.findHorizon(recs)
	}
	if j.addBatch(recs) {
		j.newest = max(j.newest, recs.Header.MaxTimestamp)
		return nil
	}
	c := j.candidates(recs)
	j.row = j.row[:0]
	if j.mayLackLine(recs) {
		c.printer = j.s.opts.Printer
	}
	for r := j.record; c.next(r); {
		if j.s.opts.Printer != nil && !j.addLine(&recs.Header, r) {
			j.next, j.nextTime, j.stopped = r.Offset, r.Timestamp, true
			if j.saves {
				j.overflow = j.saveRest(&c, r)
			}
			return nil
		}
		j.next = r.Offset + 1
		j.addToRuns(r.Timestamp, 1, j.next)
	}
	if j.aborted != nil {
		j.next = j.abortedAt
	}
	j.newest, err = j.endBatch(recs)
	return err
}

// endBatch returns the job's newest timestamp after a batch, and the damage at which its records have ended.
func (j *job) endBatch(recs *batch.Records) (newest int64, err error) {
	if newest = j.newest; recs.Header.LastOffset() < j.only.To {
		newest = max(newest, recs.Header.MaxTimestamp)
	}
	return newest, j.batchError(recs)
}

// batchError returns the damage at which the records of a batch have ended, or why the job has left some out.
func (j *job) batchError(recs *batch.Records) error {
	if err := recs.Err(); err != nil {
		return fmt.Errorf("%s: batch at offset %d: %w", j.s.TopicPartition, recs.Header.BaseOffset, err)
	}
	return j.aborted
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

// addBatch adds the lines of a whole batch at once, if nothing has to be decided for each record. It reports whether it did.
func (j *job) addBatch(recs *batch.Records) bool {
	s, h := j.s, &recs.Header
	if !j.printsAll(h) {
		return false
	}
	if !s.isUnordered || recs.Size() > s.longestRun || s.format.Format != format.Values {
		return s.joinsRecords() && j.addRuns(recs)
	}
	if !j.hasRoom(recs.Size()) {
		return false
	}
	var err error
	if j.text, err = recs.AppendValues(recycle.Grow(j.text, recs.Size()), h.BaseOffset); err != nil {
		return false // the records before the damage are printed one by one
	}
	j.next = h.NextOffset()
	j.addToRuns(math.MinInt64, int64(h.Count), j.next)
	return true
}

// printsAll reports whether all records of a batch are printed as the format has them.
func (j *job) printsAll(h *batch.Header) bool {
	s := j.s
	selectsAll := s.opts.Filter.selectsAll() && j.where == nil && s.latest == nil && h.Count > 0 && j.only.IncludesBatch(h)
	return selectsAll && s.opts.Printer != nil && s.opts.Printer.isPlain()
}

// addRuns is the part of addBatch for any format, and for lines that are merged by time.
func (j *job) addRuns(recs *batch.Records) bool {
	isDecoded := len(recs.Unread()) > 0 // else the batch is decompressed in pieces, and its size is unknown
	areValues := j.s.format.Format == format.Values
	count, room := int(recs.Header.Count), recs.Size()
	if !areValues {
		room = roomForLines(recs.Size(), count)
	}
	mayBeHuge := !areValues && recs.Size() > format.MaxUnsplit // a line can be six times as long as its record
	if !isDecoded || mayBeHuge || !j.hasRoom(room+count*runSize) {
		return false
	}
	defer j.writer.EndBatch()
	if !j.writer.BeginBatch(recs) {
		return false
	}
	j.text = recycle.Grow(j.text, room)
	text := j.text
	runs := j.runs
	r := j.record
	// The runs are ordered by the newest timestamp so far. The last one takes more records while it is shorter than full.
	newest, full := j.newestRun(), 0
	for recs.Next(r) {
		start := len(text)
		if areValues { // the usual case, which a call would slow down
			text = append(append(text, r.Value...), '\n')
		} else {
			text = j.writer.AppendRecord(text, &recs.Header, r)
		}
		if grown := len(text) - len(j.text); grown > room {
			room = grown + grown/4
			if !j.hasRoom(room + count*runSize) {
				recs.Reset()
				return false
			}
		}
		if r.Timestamp > newest && !j.s.isUnordered {
			newest, full = r.Timestamp, 0
		}
		if start >= full {
			runs = append(runs, run{timestamp: newest})
			full = start + j.s.longestRun
		}
		last := &runs[len(runs)-1]
		last.end = len(text)
		last.records++
		last.next = r.Offset + 1
	}
	if recs.Err() != nil {
		recs.Reset()
		return false // the records before the damage are printed one by one
	}
	j.text = text
	j.runs = runs
	j.next = recs.Header.NextOffset()
	if len(runs) > 0 {
		runs[len(runs)-1].next = j.next
	}
	return true
}

// largeRecord is the size in bytes above which the line of a record is measured before it is formatted. A line can be
// several times as large as its record.
const largeRecord = 256 << 10

// addLine adds the line of a record to the text, and reports whether there was memory for it.
func (j *job) addLine(h *batch.Header, r *batch.Record) bool {
	printer, start := j.s.opts.Printer, len(j.text)
	if r.Size() > largeRecord {
		size := printer.size(&j.s.format, h, r)
		if !j.mayAddLine(size) {
			return false
		}
		j.text = slices.Grow(j.text, size+largeRecord) // formatting needs some room beyond the line
	} else if room := roomForLines(r.Size(), 1); cap(j.text)-start < room { // append would leave the old buffer to the garbage collector
		j.text = recycle.Grow(j.text, room)
	}
	j.text = j.appendLine(j.text, h, r)
	if j.mayAddLine(0) {
		return true
	}
	j.text = j.text[:start]
	return false
}

// roomForLines returns more bytes than the lines of some records usually have.
func roomForLines(bytes, records int) int { return bytes*3/2 + 160*records }

// addToRuns notes some records whose lines end the text.
func (j *job) addToRuns(timestamp, records, next int64) {
	if j.s.isUnordered {
		timestamp = math.MinInt64
	}
	mayJoin := j.s.isUnordered || j.s.joinsRecords()
	timestamp = max(timestamp, j.newestRun())
	if n := len(j.runs); mayJoin && n > 0 && timestamp <= j.runs[n-1].timestamp && j.lastRunSize() < j.s.longestRun {
		j.runs[n-1].end = len(j.text)
		j.runs[n-1].records += records
		j.runs[n-1].next = next
		return
	}
	j.runs = append(j.runs, run{timestamp, len(j.text), records, next})
}

// newestRun returns the timestamp of the last run.
func (j *job) newestRun() int64 {
	if len(j.runs) == 0 {
		return math.MinInt64
	}
	return j.runs[len(j.runs)-1].timestamp
}

func (j *job) lastRunSize() int {
	n := len(j.runs)
	if n == 1 {
		return j.runs[0].end
	}
	return j.runs[n-1].end - j.runs[n-2].end
}

// joinsRecords reports whether a run may have several records. The output ends, and a group commits, only between two runs.
func (s *Search) joinsRecords() bool {
	return s.opts.Limit == 0 && (s.tracker() == nil || s.batches() != nil)
}

// mayAddLine reports whether the job may have a new line, if its text grows by some more bytes.
func (j *job) mayAddLine(more int) bool { return j.hasRoom(more) || j.isTurn && len(j.runs) == 0 }

// hasRoom reports whether there is memory for the job's text and some more bytes.
func (j *job) hasRoom(more int) bool {
	need := int64(len(j.text) + more + len(j.runs)*runSize)
	if need <= j.memory {
		return true
	}
	if extra := need + need/4 - j.memory; j.s.memory.take(extra) {
		j.memory += extra
		return true
	}
	return j.isAlone && need <= j.s.memory.share()
}
