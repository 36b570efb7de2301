package storetest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// transactionLog has batches of three producers whose transactions overlap, and the offsets of the
// committed records.
type transactionLog struct {
	batches   [][]byte
	index     []byte
	committed []int64
	end       int64
}

func newTransactionLog(t *testing.T) *transactionLog {
	t.Helper()
	const abort, commit = batch.ControlAbort, batch.ControlCommit
	l := &transactionLog{}
	first, records := map[int64]int64{}, map[int64][]int64{}
	add := func(b []byte, count int64) {
		l.batches = append(l.batches, b)
		l.end += count
	}
	data := func(producer int64, count int) {
		if _, ok := first[producer]; !ok {
			first[producer] = l.end
		}
		for i := range int64(count) {
			records[producer] = append(records[producer], l.end+i)
		}
		add(testbatch.Txn(t, l.end, producer, count), int64(count))
	}
	mark := func(producer int64, kind batch.ControlType) {
		if kind == commit {
			l.committed = append(l.committed, records[producer]...)
		} else {
			l.index = append(l.index, 0, 0)
			for _, v := range []int64{producer, first[producer], l.end, first[producer]} {
				l.index = binary.BigEndian.AppendUint64(l.index, uint64(v))
			}
		}
		delete(first, producer)
		delete(records, producer)
		add(testbatch.Marker(t, l.end, producer, kind), 1)
	}
	data(2, 1)
	data(3, 20)
	mark(2, abort)
	data(2, 2)
	mark(3, commit)
	data(6, 1)
	mark(2, commit)
	data(2, 1)
	data(3, 1)
	mark(6, abort)
	data(6, 12)
	mark(6, commit)
	mark(2, abort)
	mark(3, commit)
	slices.Sort(l.committed)
	return l
}

// read returns what a reader of committed records gets, by offset and in the view: "", the value,
// or "damaged".
func (l *transactionLog) read(t *testing.T, d *memdisk.Disk, log []byte) (byOffset []string, view []string) {
	t.Helper()
	writeSegment(t, d, 0, layout.SuffixLog, log)
	s := mustOpen(t, "/logs", logstore.Options{Disk: d, ReadOnly: true, Isolation: txn.ReadCommitted, SkipCorrupt: true})
	defer teststore.Close(t, s)
	p := teststore.Partition(t, s, "p-0")
	for offset := range l.end {
		loc, err := p.Locate(offset)
		var v []byte
		if err == nil {
			v, err = loc.ReadValue(nil)
		}
		switch {
		case batch.IsCorruption(err):
			v = []byte("damaged")
		case err != nil && !errors.Is(err, layout.ErrNoRecord):
			t.Fatal(err)
		}
		byOffset = append(byOffset, string(v))
	}
	return byOffset, strings.Fields(teststore.Text(t, p, format.Values))
}

// TestDamagedTransactions damages a log with transactions. No record is shown that was not
// committed, and each committed one is shown or is an error. A single wrong bit must not hide
// records of other batches. An unreadable marker must not hide them either, if its transaction is
// in the index of aborted transactions.
func TestDamagedTransactions(t *testing.T) {
	t.Parallel()
	l := newTransactionLog(t)
	for _, withIndex := range []bool{true, false} {
		d := memBroker(t, map[int64][]byte{0: nil, l.end: testbatch.Values(t, l.end, 1000, fmt.Sprintf("v%d", l.end))})
		if withIndex {
			writeSegment(t, d, 0, layout.SuffixTxn, l.index)
		}
		at := 0
		offset := int64(0)
		for i, b := range l.batches {
			count := int64(1)
			if b[60] > 1 { // the number of records
				count = int64(b[60])
			}
			for n := 0; n < len(b); n += faultStep() {
				bit := byte(1) << (n % 8)
				l.check(t, d, changed(l.batches, at+n, 1, bit), true, offset, count, fmt.Sprintf("bit of byte %d of batch %d, index %t", n, i, withIndex))
				if n%4 > 0 {
					continue
				}
				l.check(t, d, changed(l.batches, at+n, min(7, len(b)-n), 0xa5), withIndex && n >= 61, offset, count, fmt.Sprintf("bytes from %d of batch %d, index %t", n, i, withIndex))
			}
			for bit := range 6 { // of the base offset, which no checksum covers
				if b[22]&0x20 != 0 { // a marker
					l.check(t, d, changed(l.batches, at+7, 1, 1<<bit), true, offset, count, fmt.Sprintf("bit %d of the base offset of batch %d, index %t", bit, i, withIndex))
				}
			}
			at += len(b)
			offset += count
		}
	}
}

// changed returns a log with some of its bytes changed.
func changed(batches [][]byte, at, n int, by byte) []byte {
	log := slices.Concat(batches...)
	for i := range n {
		log[at+i] ^= by
	}
	return log
}

func (l *transactionLog) check(t *testing.T, d *memdisk.Disk, log []byte, exact bool, from, count int64, what string) {
	t.Helper()
	byOffset, view := l.read(t, d, log)
	shown := []string{}
	for offset, got := range byOffset {
		want := ""
		if slices.Contains(l.committed, int64(offset)) {
			want = fmt.Sprintf("v%d", offset)
		}
		within := int64(offset) >= from && int64(offset) < from+count
		switch {
		case got == want:
		case got == "damaged" && (within || !exact):
		case within && got == "": // the batch has another base offset now
		default:
			t.Errorf("%s: offset %d reads %q, want %q", what, offset, got, want)
		}
		if got != "" && got != "damaged" {
			shown = append(shown, got)
		}
	}
	shown = append(shown, fmt.Sprintf("v%d", l.end))
	if !slices.Equal(shown, view) {
		t.Errorf("%s: the view has %v, by offset %v", what, view, shown)
	}
}

// TestDamagedLastBatchCommitted damages the last batch of a log after a clean shutdown, so that it
// looks like a batch of a transaction. A reader of committed records must reach the damage.
func TestDamagedLastBatchCommitted(t *testing.T) {
	whole := slices.Concat(testbatch.Values(t, 0, 1000, "v0"), testbatch.Values(t, 1, 1000, "v1"))
	last := len(whole) / 2
	for _, at := range []int{last, last + 18, last + 22, last + 24, last + 45, len(whole) - 1} {
		dir := teststore.NewBroker(t, changed([][]byte{whole}, at, 1, 0x90)).Dir
		fixture.WriteFile(t, filepath.Join(dir, layout.RecoveryPointFile), []byte("0\n1\np 0 2\n"))
		for _, isolation := range []txn.Isolation{txn.ReadUncommitted, txn.ReadCommitted} {
			s := openStore(t, dir, logstore.Options{ReadOnly: true, Isolation: isolation})
			p := teststore.Partition(t, s, "p-0")
			r := p.View(format.Values).Open()
			pos, err := readUntil(r, 0, 1<<20)
			if _, lerr := p.Locate(1); pos != int64(len("v0\n")) || !batch.IsCorruption(err) || !batch.IsCorruption(lerr) {
				t.Errorf("byte %d, %v: the view ends at %d: %v; the offset: %v", at-last, isolation, pos, err, lerr)
			}
			r.Close()
			teststore.Close(t, s)
		}
	}
}
