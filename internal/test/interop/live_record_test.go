package interop

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// readRecord reads a record's files in offset/ and checks their content. If they are missing, it
// checks that the broker may have removed the record.
func (r *liveReader) readRecord(s *stream, n, offset int64) {
	for _, suffix := range []string{"", ".json", ".key"} {
		certain := r.mustExist(s, n, offset)
		got, err := os.ReadFile(r.m.path(s.topic+"-0", "offset", fmt.Sprint(offset, suffix)))
		if isGone(err) && !certain {
			err = r.checkMissing(s, n)
			r.counts.add("missing records of " + s.topic)
		} else if err == nil {
			err = r.checkRecordFile(s, n, offset, suffix, got)
		}
		if err != nil {
			r.t.Errorf("%s: %s, offset/%d%s, record %d: %v", r.isolation, s.topic, offset, suffix, n, err)
			return
		}
	}
}

// checkRecordFile returns an error if got is not the content of the record's file with this
// suffix.
func (r *liveReader) checkRecordFile(s *stream, n, offset int64, suffix string, got []byte) error {
	if p := r.txnStreamOf(s); p != nil && r.isolation == readCommitted && p.txnOf(n).outcome != toCommit {
		return fmt.Errorf("its transaction is not committed: %.200q", got)
	}
	want := s.value(n)
	switch suffix {
	case ".key":
		want = s.record(n).Key
	case ".json":
		var one consumedRecord
		if err := json.Unmarshal(got, &one); err != nil {
			return fmt.Errorf("%w: %.200q", err, got)
		}
		return s.checkRecord(n, offset, &one)
	}
	if !bytes.Equal(got, want) {
		return fmt.Errorf("got %.200q, want %.200q", got, want)
	}
	return nil
}

// checkRecord returns an error if got is not record n of the stream, at this offset.
func (s *stream) checkRecord(n, offset int64, got *consumedRecord) error {
	want := consumedRecord{
		Offset: offset, Timestamp: s.timestamp(n), Key: nullableOf(fmt.Appendf(nil, "key-%d", n%keys)),
		Value: nullableOf(s.value(n)), Headers: [][2]nullable{{nullableOf([]byte("n")), nullableOf(strconv.AppendInt(nil, n, 10))}},
	}
	if !want.equal(got) {
		return fmt.Errorf("got %.300v, want %.300v", got, want)
	}
	return nil
}

// mustExist reports whether the mount must have a record. The broker can delete or compact the
// records of some topics at any time.
func (r *liveReader) mustExist(s *stream, n, offset int64) bool {
	switch s.topic {
	case "plain":
		return true
	case "txn":
		if r.isolation == readUncommitted {
			return true
		}
		x := r.txnStreamOf(s).txnOf(n)
		return x.ended && x.outcome == toCommit && offset < r.stableOffset()
	}
	return false
}

// checkMissing returns an error if record n is missing although the broker can't have removed
// it.
func (r *liveReader) checkMissing(s *stream, n int64) error {
	switch s.topic {
	case "short", "trimmed":
		r.waitDeleted(s.topic, n+1)
	case "table":
		if !s.superseded(n) {
			return fmt.Errorf("it is missing, but no later record has its key")
		}
	}
	return nil
}

// waitDeleted waits until the broker reports that all records before an offset are deleted. This
// can take a moment, because the broker deletes files before it reports the new log start
// offset.
func (r *liveReader) waitDeleted(topic string, before int64) {
	r.eventually(r.t, "the log start offset of the broker", func() error {
		start, err := r.logStart(topic)
		if err == nil && start < before {
			err = fmt.Errorf("records of %s before %d are missing, but the log start offset is %d", topic, before, start)
		}
		return err
	})
}

// superseded reports whether the cleaner may remove record n.
func (s *stream) superseded(n int64) bool { return s.tombstone(n) || n+keys < s.sent.Load() }

// readTime reads the link in time/ for a record's timestamp.
func (r *liveReader) readTime(s *stream, n, offset int64) {
	certain := r.mustExist(s, n, offset)
	if s.topic == "txn" && !certain {
		return // without this record, the link can point to any producer's record
	}
	target, err := os.Readlink(r.m.path(s.topic+"-0", "time", fmt.Sprint(s.timestamp(n))))
	var got int64
	if err == nil {
		number, _ := strings.CutPrefix(target, "../offset/")
		got, err = strconv.ParseInt(number, 10, 64)
	}
	if err == nil {
		err = r.checkTime(s, n, offset, got)
	}
	if err != nil {
		r.t.Errorf("%s: %s, time of record %d at offset %d: link %q, %v", r.isolation, s.topic, n, offset, target, err)
	}
}

// checkTime returns an error if got can't be the offset of the first record whose timestamp is
// at least that of record n. The broker may have removed record n and some of those after it.
func (r *liveReader) checkTime(s *stream, n, offset, got int64) error {
	switch {
	case s.topic == "txn" && got <= offset, got == offset:
		return nil // the transactional producers use the same timestamps
	case s.topic == "txn" || s.topic == "plain" || got < offset:
		return fmt.Errorf("want offset %d", offset)
	case s.topic == "table":
		for i := n; i < got; i++ {
			if !s.superseded(i) {
				return fmt.Errorf("record %d is skipped", i)
			}
		}
		return nil
	}
	r.waitDeleted(s.topic, got)
	return nil
}
