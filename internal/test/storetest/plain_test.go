package storetest

import (
	"slices"
	"sync/atomic"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// meteredDisk counts the bytes that are read.
type meteredDisk struct {
	disk.OS
	bytes *atomic.Int64
}

func (d meteredDisk) Open(name string) (disk.File, error) {
	f, err := d.OS.Open(name)
	if err != nil {
		return nil, err
	}
	return meteredFile{f, d.bytes}, nil
}

type meteredFile struct {
	disk.File
	bytes *atomic.Int64
}

func (f meteredFile) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(b, off)
	f.bytes.Add(int64(n))
	return n, err
}

// The first read of a log without transactions reads no more of it with read_committed, whether its broker runs or not.
func TestPlainLogIsNotSearchedForTransactions(t *testing.T) {
	const each = 10_000
	b := teststore.NewBroker(t, testbatch.Log(t, 0, each, "v"))
	b.Write(each, testbatch.Log(t, each, 2*each, "v"))
	for _, runs := range []bool{true, false} {
		read := map[txn.Isolation]int64{}
		for _, level := range []txn.Isolation{txn.ReadUncommitted, txn.ReadCommitted} {
			d := meteredDisk{bytes: new(atomic.Int64)}
			s := openStore(t, b.Dir, logstore.Options{Disk: d, Isolation: level, HasWriter: func(string) bool { return runs }})
			p := teststore.Partition(t, s, "p-0")
			if err := p.AwaitTransactions(t.Context()); err != nil {
				t.Fatal(err)
			}
			last := p.Select(format.Values, view.From(2*each-1))
			size, err := last.Announce(t.Context())
			if _, failed := last.Numbering(t.Context()); err != nil || failed != nil || size.Bytes != int64(len("v19999\n")) {
				t.Fatalf("the size is %+v: %v, %v", size, err, failed)
			}
			read[level] = d.bytes.Load()
		}
		const slack = 4 << 10 // a search would read a segment
		if read[txn.ReadCommitted] > read[txn.ReadUncommitted]+slack || read[txn.ReadUncommitted] == 0 {
			t.Errorf("the broker runs: %t; the bytes that were read: %v", runs, read)
		}
	}
}

// If a replica is truncated and its transaction then ends the other way, new readers get the new outcome.
func TestTransactionEndsTheOtherWay(t *testing.T) {
	records := slices.Concat(testbatch.Txn(t, 0, 1, 1), testbatch.Values(t, 1, 1000, "v1"))
	b := teststore.NewBroker(t, records)
	s := openStore(t, b.Dir, logstore.Options{})
	for _, c := range []struct {
		kind batch.ControlType
		want string
	}{{batch.ControlCommit, "v0\nv1\n"}, {batch.ControlAbort, "v1\n"}, {batch.ControlCommit, "v0\nv1\n"}} {
		b.Write(0, slices.Concat(records, testbatch.Marker(t, 2, 1, c.kind)))
		if got := b.Values(s); got != c.want {
			t.Errorf("after the marker %v, the values are %q", c.kind, got)
		}
	}
}
