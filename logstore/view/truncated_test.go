package view

import (
	"testing"
	"testing/synctest"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
)

const longTransaction = "one\ntwo\nthree\nfour\n"

// newLongTransaction returns a log with a transaction of four segments. Its marker has the offset 4.
func newLongTransaction(t *testing.T, end batch.ControlType) *testLog {
	t.Helper()
	l := newCommittedLog(t, map[string]string{"segment.bytes": "100"})
	for i, value := range []string{"one", "two", "three", "four"} {
		l.appendBatch(t, inTxn(t, 1, int32(i), value))
	}
	l.appendBatch(t, testbatch.Marker(t, 0, 1, end))
	return l
}

func (l *testLog) truncate(t *testing.T, offset int64) {
	t.Helper()
	if _, err := l.Log.TruncateTo(offset); err != nil {
		t.Error(err)
	}
}

// TestTransactionEndsDifferently truncates the marker of a transaction, and appends the other kind. The text of all
// its segments must be measured again.
func TestTransactionEndsDifferently(t *testing.T) {
	text := map[batch.ControlType]string{batch.ControlCommit: longTransaction}
	for _, ends := range [][2]batch.ControlType{{batch.ControlCommit, batch.ControlAbort}, {batch.ControlAbort, batch.ControlCommit}} {
		l := newLongTransaction(t, ends[0])
		v := l.View(format.Values)
		before := readAll(t, v, 1000)
		l.truncate(t, 4)
		open := readAll(t, v, 1000)
		l.appendBatch(t, testbatch.Marker(t, 0, 1, ends[1]))
		if after := readAll(t, v, 1000); before != text[ends[0]] || open != "" || after != text[ends[1]] {
			t.Errorf("%v: got %q, then %q, then %q", ends, before, open, after)
		}
	}
}

// TestTransactionEndsAgain checks that the text of a transaction keeps its positions if it is committed again.
func TestTransactionEndsAgain(t *testing.T) {
	l := newLongTransaction(t, batch.ControlCommit)
	r := l.View(format.Values).Open()
	defer r.Close()
	checkSize(t, r, longTransaction)
	first, err := r.Read(0, 10)
	if err != nil {
		t.Fatal(err)
	}
	l.truncate(t, 4)
	if _, err := r.SizeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.appendBatch(t, testbatch.Marker(t, 0, 1, batch.ControlCommit))
	if got := string(first.B) + readFrom(t, r, 10, 1000); got != longTransaction {
		t.Errorf("got %q", got)
	}
}

// TestReadWhileOpenAgain reads while a truncation has opened a transaction again. The reader must wait for its text,
// and not skip its positions as a gap.
func TestReadWhileOpenAgain(t *testing.T) {
	l := newLongTransaction(t, batch.ControlCommit)
	r := l.View(format.Values).Open()
	defer r.Close()
	checkSize(t, r, longTransaction)
	l.truncate(t, 4)
	open := readFrom(t, r, 0, 1000)
	l.appendBatch(t, testbatch.Marker(t, 0, 1, batch.ControlCommit))
	if got := readFrom(t, r, 0, 1000); open != "" || got != longTransaction {
		t.Errorf("got %q, then %q", open, got)
	}
}

// TestTruncatedDuringRead replaces the end of a log while a read waits for the view.
func TestTruncatedDuringRead(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		l := newLog(t, nil)
		l.append(t, "a0")
		l.append(t, "a1", "a2")
		r := l.View(format.Values).Open()
		defer r.Close()
		read := readFrom(t, r, 0, 1000)
		locked, replaced := make(chan error), make(chan struct{})
		go func() {
			locked <- r.view.mu.Lock(t.Context())
			<-replaced
			r.view.mu.Unlock()
		}()
		if err := <-locked; err != nil {
			t.Fatal(err)
		}
		go func() {
			defer close(replaced)
			synctest.Wait()
			l.truncate(t, 1)
			l.append(t, "b1", "b2", "b3")
		}()
		if got := readFrom(t, r, int64(len(read)), 1000); got != "b1\nb2\nb3\n" {
			t.Errorf("got %q", got)
		}
	})
}

// TestTruncatedWhileDiskReads replaces the end of a log after a read has got the open file. The other bytes that it
// then reads are not damage.
func TestTruncatedWhileDiskReads(t *testing.T) {
	d := &readDisk{Disk: memdisk.New()}
	l := newStore(d).open(t, "t", true, nil)
	l.append(t, "a0")
	seg := l.Log.Segments()[0]
	pos := seg.Size()
	l.append(t, "a1")
	size, decoding := seg.Size(), batch.NewDecoding()
	defer decoding.Release()
	d.fail = func(string, int) error {
		d.fail = nil
		l.truncate(t, 1)
		l.append(t, "b1", "b2", "b3")
		return nil
	}
	if err := seg.DecodeBatch(decoding, pos, int(size-pos)); !l.Log.Replaced(err) {
		t.Errorf("got %v, want an error that lets readers try again", err)
	}
}
