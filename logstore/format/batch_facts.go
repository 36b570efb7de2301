package format

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"klogfs/batch"
)

// batchFacts hold for all records of a batch, and save the look at each. The zero value is true of any batch.
type batchFacts struct {
	// isPlain is set if no record has anything to decode.
	isPlain bool
	// hasDocuments is set if each value is null, or a JSON object or array that is one line as it is.
	hasDocuments bool
}

// factsOf returns those that matter for the format. No record must have been read.
func (f *Formatter) factsOf(recs *batch.Records) batchFacts {
	if !f.Format.Decodes() {
		return batchFacts{isPlain: true}
	}
	return batchFacts{
		isPlain:      !f.MayBeEncoded(recs, true, true),
		hasDocuments: f.Format != JSONL && hasDocuments(recs),
	}
}

// Checking JSON takes most of the time of these formats, and a program that asks for the size of a text makes klogfs format it twice.
// So checked has the hashes of recent batches with documents. Their seed is random, so a producer can't forge one.
var (
	checked     [1 << 18]atomic.Uint64
	checkedSeed = maphash.MakeSeed()
	checkers    = sync.Pool{New: func() any { return NewJSONChecker() }}
)

func hasDocuments(recs *batch.Records) bool {
	const leastRemembered = 1 << 10 // smaller batches would crowd out the others
	records := recs.Unread()
	if len(records) == 0 { // the batch is decompressed in pieces
		return false
	}
	var r batch.Record
	isLikely := recs.Next(&r) && (r.Value == nil || isBracketed(r.Value))
	recs.Reset()
	if !isLikely || len(records) < leastRemembered {
		return isLikely && checkDocuments(recs)
	}
	hash := maphash.Bytes(checkedSeed, records)
	slot := &checked[hash%uint64(len(checked))]
	if slot.Load() == hash {
		return true
	}
	if !checkDocuments(recs) {
		return false
	}
	slot.Store(hash)
	return true
}

func checkDocuments(recs *batch.Records) bool {
	c := checkers.Get().(*JSONChecker)
	defer checkers.Put(c)
	defer recs.Reset()
	var r batch.Record
	for recs.Next(&r) {
		if r.Value != nil && (!isBracketed(r.Value) || !c.Check(r.Value) || c.hasBreaks) {
			return false
		}
	}
	return recs.Err() == nil
}

// isBracketed reports whether b begins and ends like an object or array.
func isBracketed(b []byte) bool {
	return len(b) > 1 && (b[0] == '{' && b[len(b)-1] == '}' || b[0] == '[' && b[len(b)-1] == ']')
}
