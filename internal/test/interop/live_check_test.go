package interop

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// progress is how far the producers had got before a read. The read must return at least these
// records.
type progress struct {
	acked      map[*stream]int64
	lastStable int64 // lower bound of topic txn's last stable offset
}

func (l *live) progress() progress {
	s := progress{map[*stream]int64{}, l.stableOffset()}
	for _, one := range l.streams {
		s.acked[one] = one.acked.Load()
	}
	return s
}

// foundRecord identifies a record that was read from a mount.
type foundRecord struct {
	s      *stream
	n      int64
	offset int64 // −1 if unknown
}

// checkValues checks the content of a topic's file values. how describes how the file was read.
func (r *liveReader) checkValues(how, topic string, text []byte, before progress) {
	var all []foundRecord
	if len(text) > 0 && text[len(text)-1] != '\n' {
		r.t.Errorf("%s: values of %s, read with %s, end within a line: %.200q", r.isolation, topic, how, text[max(0, len(text)-200):])
		return
	}
	for line := range bytes.Lines(text) {
		value := bytes.TrimSuffix(line, []byte("\n"))
		if topic == "table" && len(value) == 0 {
			continue // a tombstone
		}
		name, rest, _ := bytes.Cut(value, []byte(" "))
		number, _, _ := bytes.Cut(rest, []byte(" "))
		n, err := strconv.ParseInt(string(number), 10, 64)
		s := r.streams[string(name)]
		if err != nil || s == nil || s.topic != topic || !bytes.Equal(value, s.value(n)) {
			r.t.Errorf("%s: values of %s, read with %s, have an unexpected line: %.200q", r.isolation, topic, how, line)
			return
		}
		all = append(all, foundRecord{s, n, -1})
	}
	if err := r.checkTopic(topic, all, before); err != nil {
		r.t.Errorf("%s: values of %s, read with %s: %v", r.isolation, topic, how, err)
	}
}

// checkRecords is like checkValues, but for records.jsonl.
func (r *liveReader) checkRecords(topic string, text []byte, before progress) {
	var all []foundRecord
	for line := range bytes.Lines(text) {
		var one consumedRecord
		err := json.Unmarshal(line, &one)
		f := foundRecord{s: r.streams[topic], n: one.Offset, offset: one.Offset}
		if err == nil && topic == "txn" {
			name, _, _ := strings.Cut(one.Value.s, " ")
			f.s = r.streams[name]
			f.n, err = strconv.ParseInt(one.header("n"), 10, 64)
		}
		if err == nil && f.s == nil {
			err = fmt.Errorf("no producer has sent it")
		}
		if err == nil {
			err = f.s.checkRecord(f.n, f.offset, &one)
		}
		if err == nil && len(all) > 0 && f.offset <= all[len(all)-1].offset {
			err = fmt.Errorf("the offset before it is %d", all[len(all)-1].offset)
		}
		if err != nil {
			r.t.Errorf("%s: records.jsonl of %s, line %.300q: %v", r.isolation, topic, line, err)
			return
		}
		all = append(all, f)
	}
	if err := r.checkTopic(topic, all, before); err != nil {
		r.t.Errorf("%s: records.jsonl of %s: %v", r.isolation, topic, err)
	}
}

// checkTopic checks that the records of a topic are in order and complete. Records can only be
// missing if the broker has deleted or compacted them. All records that were acknowledged before
// the read must be there.
func (r *liveReader) checkTopic(topic string, all []foundRecord, before progress) error {
	switch topic {
	case "table":
		return r.checkTable(all, before)
	case "txn":
		return r.checkTxn(all, before)
	}
	next, s := int64(0), r.streams[topic]
	for _, f := range all {
		switch {
		case f.n < next || f.n > next && topic == "plain":
			return fmt.Errorf("found record %d, want %d", f.n, next)
		case f.n > next:
			r.waitDeleted(topic, f.n)
		}
		next = f.n + 1
	}
	if next < before.acked[s] {
		return fmt.Errorf("the last record is %d, but %d records were acknowledged", next-1, before.acked[s])
	}
	return nil
}

// checkTable checks that each key has its last record that was acknowledged before the read, or
// a later one. Keys that get tombstones can be missing.
func (r *liveReader) checkTable(all []foundRecord, before progress) error {
	s, last := r.streams["table"], map[int64]int64{}
	for i, f := range all {
		if i > 0 && f.n <= all[i-1].n {
			return fmt.Errorf("found record %d after record %d", f.n, all[i-1].n)
		}
		last[f.n%keys] = f.n
	}
	acked := before.acked[s]
	for n := max(0, acked-keys); n < acked; n++ {
		got, ok := last[n%keys]
		if ok && got >= n {
			continue
		}
		if deleted := s.tombstone(n) || hasTombstones(n%keys) && n+keys < s.sent.Load(); !deleted {
			return fmt.Errorf("key %d: the last record is %d (found: %v), but record %d was acknowledged; %d records were read", n%keys, got, ok, n, len(all))
		}
	}
	return nil
}

// checkTxn checks that no records of the transactional producers are missing. With
// read_committed, there must be all records of committed transactions and no others.
func (r *liveReader) checkTxn(all []foundRecord, before progress) error {
	next := map[*stream]int64{}
	for _, f := range all {
		p := r.txnStreamOf(f.s)
		if f.offset >= 0 && f.n < p.acked.Load() && p.offset(f.n) != f.offset {
			return fmt.Errorf("record %d of %s is at offset %d, want %d", f.n, f.s.name, f.offset, p.offset(f.n))
		}
		n := next[f.s]
		if r.isolation == readCommitted {
			for n < f.n && p.txnOf(n).outcome == toAbort {
				n++
			}
			if p.txnOf(f.n).outcome != toCommit {
				return fmt.Errorf("record %d of %s is not committed", f.n, f.s.name)
			}
		}
		if f.n != n {
			return fmt.Errorf("found record %d of %s, want %d", f.n, f.s.name, n)
		}
		next[f.s] = n + 1
	}
	for _, p := range r.txns {
		least := before.acked[&p.stream]
		if r.isolation == readCommitted {
			least = p.committedBelow(before.lastStable)
		}
		if next[&p.stream] < least {
			return fmt.Errorf("the records of %s end before %d, want at least %d", p.name, next[&p.stream], least)
		}
	}
	return nil
}
