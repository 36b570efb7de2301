package format

import (
	"bytes"
	"encoding/base64"
	"math/bits"
	"unicode/utf8"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
)

// Sizes has a length of text in bytes for each format.
type Sizes [Count]int64

// Measures reports whether measuring text in this format also measures it in another one, which then costs little more.
func (f Format) Measures(other Format) bool {
	if f == Rows || other == Rows {
		return f == other
	}
	return f == Decoded || f == other || !other.Decodes()
}

// AddRecords adds the lengths of a decoded batch's text in the formats that f.Format measures. If it fails,
// it changes nothing. It starts at the first record, whatever Next has returned.
func (s *Sizes) AddRecords(f Formatter, recs *batch.Records) error {
	sum, line := *s, emptyLineSize(f.TopicPartition, &recs.Header)
	recs.Reset()
	if f.Format == Rows {
		sum[Rows] += rowsSize(&f, recs)
	} else {
		facts := f.factsOf(recs)
		for r := new(batch.Record); recs.Next(r); {
			sum.add(&f, facts, line, r)
		}
	}
	err := recs.Err()
	recs.Reset()
	if err == nil {
		*s = sum
	}
	return err
}

// RecordsSize returns the length of a decoded batch's text. It is faster than AddRecords if the other formats aren't needed.
func (f Formatter) RecordsSize(recs *batch.Records) (size int64, err error) {
	recs.Reset()
	if f.Format == Values || f.Format == Decoded && f.factsOf(recs) == (batchFacts{isPlain: true, hasDocuments: true}) {
		return valuesSize(recs, f.Format)
	}
	var sizes Sizes
	err = sizes.AddRecords(f, recs)
	return sizes[f.Format], err
}

// valuesSize is for a format in which the lines are the values.
func valuesSize(recs *batch.Records, f Format) (size int64, _ error) {
	defer recs.Reset()
	var r batch.Record
	for recs.Next(&r) {
		size += int64(len(r.Value) + len("\n"))
		if r.Value == nil && f == Decoded {
			size += int64(len("null"))
		}
	}
	return size, recs.Err()
}

// add adds a record. line is the result of emptyLineSize.
func (s *Sizes) add(f *Formatter, facts batchFacts, line int, r *batch.Record) {
	keyJSON, keyTSV := fieldSizes(r.Key)
	valueJSON, valueTSV := fieldSizes(r.Value)
	if hasBOM(r.Key) {
		keyTSV += len(escapedBOM) - len(usertext.BOM)
	}
	s[Values] += int64(len(r.Value) + len("\n"))
	s[TSV] += int64(keyTSV + len("\t") + valueTSV + len("\n"))
	if !f.Format.Decodes() {
		return
	}
	s[JSONL] += int64(line + intSize(r.Offset) + intSize(r.Timestamp) + keyJSON + valueJSON + headersSize(r))
	var d *Decoding
	if !facts.isPlain {
		d = f.Decode(r, true)
	}
	if d == nil && facts.hasDocuments && r.Value != nil {
		s[Decoded] += int64(len(r.Value) + len("\n"))
	} else if f.Format == Decoded {
		s[Decoded] += int64(decodedValueSize(d, r) + len("\n"))
	}
	if d != nil {
		s[JSONL] += int64(decodedSize(d, r))
		d.Release()
	}
}

// emptyLineSize returns the length of a line in the format JSONL without the parts that differ
// between the records of a batch.
func emptyLineSize(tp naming.TopicPartition, h *batch.Header) int {
	const fixed = `{"topic":"","partition":,"offset":,"timestamp":,"timestampType":"","leaderEpoch":,"key":,"value":,"headers":[]}` + "\n"
	const longestTopic = 249 // a constant capacity, so that the copy isn't allocated
	topic, _, _ := escapedSizes(append(make([]byte, 0, longestTopic), tp.Topic...))
	return len(fixed) + topic + intSize(int64(tp.Partition)) + len(h.TimestampType().String()) +
		intSize(int64(h.PartitionLeaderEpoch))
}

// headersSize returns the length of the headers in a JSON array, without its brackets.
func headersSize(r *batch.Record) int {
	if r.HeaderCount() == 0 {
		return 0
	}
	size := 0
	for name, value := range r.Headers() {
		size += len(`[,],`) + jsonSize(name) + jsonSize(value)
	}
	return size - len(",") // no comma after the last one
}

// jsonSize returns the length of the text that jsonBytes writes.
func jsonSize(b []byte) int {
	size, _ := fieldSizes(b)
	return size
}

// fieldSizes returns the lengths of a key or value as jsonBytes and tsvField write it.
func fieldSizes(b []byte) (json, tsv int) {
	if b == nil {
		return len("null"), len(`\N`)
	}
	if len(b) <= shortField && needsNoEscapes(b) {
		return len(b) + len(`""`), len(b)
	}
	json, tsv, ascii := escapedSizes(b)
	json += len(`""`)
	if !ascii && !utf8.Valid(b) {
		json = len(`{"base64":""}`) + base64.StdEncoding.EncodedLen(len(b))
		tsv += countInvalid(b) * (len(`\xHH`) - 1)
	}
	return json, tsv
}

// escapedSizes returns the lengths of valid UTF-8 as escapeJSON and escapeTSV write it, and whether it
// is ASCII.
func escapedSizes(b []byte) (json, tsv int, ascii bool) {
	quotes, backslashes, control, ascii := countSpecial(b)
	tsv = len(b) + backslashes
	json = tsv + quotes
	if control {
		short := bytes.Count(b, []byte{'\n'}) + bytes.Count(b, []byte{'\r'}) + bytes.Count(b, []byte{'\t'})
		tsv += short
		json += short + (countControl(b)-short)*(len(`\u00HH`)-1)
	}
	return json, tsv, ascii
}

// intSize returns the length of v as a decimal number.
func intSize(v int64) int {
	sign, u := 0, uint64(v)
	if v < 0 {
		sign, u = 1, -u
	}
	digits := bits.Len64(u|1) * 1233 >> 12 // log10(2) is about 1233/4096
	if u >= powersOf10[digits] {
		digits++
	}
	return sign + digits
}

var powersOf10 = [...]uint64{
	0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9,
	1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19,
}
