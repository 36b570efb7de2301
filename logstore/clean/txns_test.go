package clean

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/logstore/produce"
)

// TestTransactions: the records of aborted transactions are removed. An aborted transaction stays in
// the transaction index while the log has an empty batch of it, for the producer's last sequence
// number. Markers without records expire after delete.retention.ms.
func TestTransactions(t *testing.T) {
	s := memStore(t)
	l := s.newLog(t, "t")
	l.put("a", "old")
	l.put("b", "old")
	l.transaction(1, "a", "aborted", batch.ControlAbort)
	l.transaction(2, "b", "committed", batch.ControlCommit)
	l.put("c", "last")
	l.roll()
	check := func(when string, wantMarkers, wantAborted int) {
		t.Helper()
		l.put("c", "last") // makes the log dirty
		l.compact()
		if !strings.HasPrefix(l.records(), "0:a=old 4:b=committed ") {
			t.Errorf("%s: the log has %s", when, l.records())
		}
		markers, aborted := 0, 0
		for _, seg := range l.Segments() {
			txns, _ := seg.ReadAborted()
			aborted += len(txns)
			w := seg.Walk(0)
			for w.Next() {
				if w.Header.Attributes.Control() && w.Header.Count > 0 {
					markers++
				}
			}
			w.Close()
		}
		if markers != wantMarkers || aborted != wantAborted {
			t.Errorf("%s: %d markers and %d aborted transactions, want %d and %d", when, markers, aborted, wantMarkers, wantAborted)
		}
	}
	check("first pass", 2, 1)
	for range 2 { // the first call keeps those that have written before it
		l.ExpireIdleProducers(s.now)
	}
	check("after the producers expired", 2, 1) // it removes the empty batch
	check("next pass", 2, 0)
	s.now += (25 * time.Hour).Milliseconds()
	check("after delete.retention.ms", 1, 0)
}

// transaction appends a transaction with one record.
func (l testLog) transaction(producer int64, key, value string, end batch.ControlType) {
	l.t.Helper()
	marker := binary.BigEndian.AppendUint16(make([]byte, 2), uint16(end))
	for _, control := range []bool{false, true} {
		var b batch.Builder
		if opts := (batch.BuilderOptions{Producer: &batch.Producer{ID: producer}, Transactional: true, Control: control}); control {
			opts.Producer.BaseSequence = -1
			b.Begin(nil, opts)
			b.Append(l.Shared.Now(), marker, make([]byte, 6), nil)
		} else {
			b.Begin(nil, opts)
			b.Append(l.Shared.Now(), []byte(key), []byte(value), nil)
		}
		raw, err := b.Finish()
		if err == nil {
			_, err = produce.New(l.Log).AppendBatch(raw)
		}
		if err != nil {
			l.t.Fatal(err)
		}
	}
}
