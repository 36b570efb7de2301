package storetest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// markerBatch returns a control batch at an offset.
func markerBatch(t *testing.T, base, producer int64, version, kind int16) []byte {
	t.Helper()
	key := binary.BigEndian.AppendUint16(nil, uint16(version))
	key = binary.BigEndian.AppendUint16(key, uint16(kind))
	opts := batch.BuilderOptions{Transactional: true, Control: true, Producer: &batch.Producer{ID: producer, BaseSequence: -1}}
	return testbatch.At(t, base, opts, func(b *batch.Builder) { b.Append(1000, key, make([]byte, 6), nil) })
}

// TestReadCommitted checks that a reader of committed records gets no record of an aborted transaction, and none after the
// start of the first open one while the broker runs. The log has several segments and markers of unknown types. As in Kafka, a marker of an unknown
// type ends no transaction, and a later version is read as the first one.
func TestReadCommitted(t *testing.T) {
	const abort, commit, unknown = 0, 1, 9
	first := slices.Concat(
		testbatch.Txn(t, 0, 1, 2), testbatch.Txn(t, 2, 2, 1), testbatch.Values(t, 3, 1000, "v3"), testbatch.Marker(t, 4, 2, unknown),
		testbatch.Marker(t, 5, 2, abort), testbatch.Txn(t, 6, 1, 1),
	)
	second := slices.Concat(
		markerBatch(t, 7, 1, 3, commit), markerBatch(t, 8, 1, -1, abort), testbatch.Txn(t, 9, 2, 2), testbatch.Marker(t, 11, 2, commit),
		testbatch.Txn(t, 12, 1, 1), testbatch.Marker(t, 13, 1, abort), testbatch.Values(t, 14, 1000, "v14"),
	)
	open := slices.Concat(testbatch.Txn(t, 15, 7, 1), testbatch.Values(t, 16, 1000, "v16"))
	b := teststore.NewBroker(t, first)
	b.Write(7, slices.Concat(second, open))
	s := openStore(t, b.Dir, logstore.Options{ReadOnly: true, HasWriter: func(string) bool { return true }})
	p := teststore.Partition(t, s, "p-0")
	committed := "v0\nv1\nv3\nv6\nv9\nv10\nv14\n"
	if got := teststore.Text(t, p, format.Values); got != committed {
		t.Errorf("values are %q, want %q", got, committed)
	}
	if stable, err := p.Views.Log.LastStableOffset(); stable != 15 || err != nil || p.EndOffset() != 17 {
		t.Errorf("last stable offset %d, end %d, %v", stable, p.EndOffset(), err)
	}
	checkReadable(t, p, 17, "v0 v1 v3 v6 v9 v10 v14")
	if l, err := p.Latest(); err != nil || l.Offset != 14 {
		t.Errorf("the latest is %d, %v", l.Offset, err)
	}
	stopped := teststore.Partition(t, openStore(t, b.Dir, logstore.Options{ReadOnly: true}), "p-0")
	if got := teststore.Text(t, stopped, format.Values); got != committed+"v16\n" {
		t.Errorf("without a broker values are %q", got)
	}
	checkReadable(t, stopped, 17, "v0 v1 v3 v6 v9 v10 v14 v16")

	b.Write(7, slices.Concat(second, open, testbatch.Marker(t, 17, 7, abort), testbatch.Txn(t, 18, 8, 1)))
	p = teststore.Partition(t, s, "p-0")
	if got := teststore.Text(t, p, format.Values); got != committed+"v16\n" {
		t.Errorf("after the abort values are %q", got)
	}
	b.Write(7, slices.Concat(second, open, testbatch.Marker(t, 17, 7, abort), testbatch.Txn(t, 18, 8, 1), testbatch.Marker(t, 19, 8, commit)))
	p = teststore.Partition(t, s, "p-0")
	if got := teststore.Text(t, p, format.Values); got != committed+"v16\nv18\n" {
		t.Errorf("after the commit values are %q", got)
	}
	checkReadable(t, p, 20, "v0 v1 v3 v6 v9 v10 v14 v16 v18")

	all := teststore.Partition(t, openStore(t, b.Dir, logstore.Options{ReadOnly: true, Isolation: txn.ReadUncommitted}), "p-0")
	checkReadable(t, all, 20, "v0 v1 v2 v3 v6 v9 v10 v12 v14 v15 v16 v18")
}

// checkReadable looks up every offset below end, and lists all.
func checkReadable(t *testing.T, p *logstore.Partition, end int64, want string) {
	t.Helper()
	var found, listed []string
	for offset := range end {
		l, err := p.Locate(offset)
		if errors.Is(err, layout.ErrNoRecord) {
			continue
		}
		v, err2 := l.ReadValue(nil)
		if err := errors.Join(err, err2); err != nil || string(v) != fmt.Sprintf("v%d", offset) {
			t.Errorf("offset %d is %q, %v", offset, v, err)
		}
		found = append(found, string(v))
	}
	o := p.Offsets(0)
	defer o.Close()
	for o.Next() {
		listed = append(listed, fmt.Sprintf("v%d", o.Offset()))
	}
	if got := strings.Join(found, " "); got != want || o.Err() != nil {
		t.Errorf("readable are %s, want %s, %v", got, want, o.Err())
	}
	if got := strings.Join(listed, " "); got != want {
		t.Errorf("listed are %s, want %s", got, want)
	}
}

// TestReadCommittedWithoutTransactionIndex checks that committed records can be read even if the
// transaction indexes and snapshots of a broker are missing or damaged.
func TestReadCommittedWithoutTransactionIndex(t *testing.T) {
	t.Parallel()
	logs, truth := fixture.Unpack(t, "logs"), fixture.Unpack(t, "truth")
	for _, pattern := range []string{"*.txnindex", "*.snapshot", "*.index", "*.timeindex"} {
		names, err := filepath.Glob(filepath.Join(logs, "txn-0", pattern))
		if err != nil || len(names) == 0 {
			t.Fatalf("no %s: %v", pattern, err)
		}
		for i, name := range names {
			if i%2 == 0 {
				err = os.Remove(name)
			} else {
				err = os.WriteFile(name, []byte("rotten to the core, all of it"), 0o644)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	p := teststore.Partition(t, openStore(t, logs, logstore.Options{ReadOnly: true, Isolation: txn.ReadCommitted}), "txn-0")
	want := ""
	for _, r := range fixture.Lines[fixture.Record](t, filepath.Join(truth, "txn-0.read_committed.jsonl")) {
		want += string(fixture.Bytes(t, r.Value)) + "\n"
	}
	if got := teststore.Text(t, p, format.Values); got != want {
		t.Errorf("values have %d bytes, want %d", len(got), len(want))
	}
}

// TestCommittedWhileAppending reads committed records while transactions are appended. A reader
// gets no record of an open or an aborted one. If a committed one can be read, it is notified.
func TestCommittedWhileAppending(t *testing.T) {
	s := openStore(t, "/logs", logstore.Options{Disk: memdisk.New(), Isolation: txn.ReadCommitted, Config: config.Server{"log.segment.bytes": "4000"}})
	p := teststore.NewTopic(t, s, "t", nil)
	const transactions = 500
	written := make(chan error, 1)
	go func() {
		for i := range int32(transactions) {
			kind, value := batch.ControlAbort, "aborted"
			if i%2 > 0 {
				kind, value = batch.ControlCommit, "committed"
			}
			opts := batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 1, BaseSequence: i}}
			for _, raw := range [][]byte{testbatch.New(t, opts, testbatch.Keyed(now(), value)), testbatch.Ended(t, kind, 1, 0, 0, now())} {
				if _, err := p.AppendBatch(raw); err != nil {
					written <- err
					return
				}
			}
		}
		written <- nil
	}()
	for next, found := int64(0), 0; found < transactions/2; {
		changed := p.Views.Log.Changed()
		end, err := p.Views.Log.ReadableEnd()
		if err != nil {
			t.Fatal(err)
		}
		before := found
		c := p.Views.Log.NewCursor(next, end)
		for c.Next(func(r *batch.Record) {
			if found++; string(r.Value) != "committed" {
				t.Errorf("offset %d is %q", r.Offset, r.Value)
			}
		}) {
		}
		c.Close()
		if next = end; c.Err != nil {
			t.Fatal(c.Err)
		}
		if found == before {
			select {
			case <-changed:
			case <-time.After(10 * time.Second):
				t.Fatalf("no notification after offset %d of %d", end, p.EndOffset())
			}
		}
	}
	if err := <-written; err != nil {
		t.Error(err)
	}
}

// TestForgottenTransactions checks that aborted transactions are forgotten when their records are
// deleted.
func TestForgottenTransactions(t *testing.T) {
	s := openStore(t, "/logs", logstore.Options{Disk: memdisk.New(), ByHand: true, Isolation: txn.ReadCommitted})
	p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "400"})
	const producers, each = 3, 20
	for n := range each {
		for id := range int64(producers) {
			for _, raw := range [][]byte{
				testbatch.Sent(t, now(), true, id, 0, int32(n), 1),
				testbatch.Ended(t, batch.ControlAbort, id, 0, 0, now()),
			} {
				if _, err := p.AppendBatch(raw); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	kept := func() int {
		if _, err := p.Views.Log.LastStableOffset(); err != nil {
			t.Fatal(err)
		}
		return len(p.Views.Log.Txns.AbortedIn(0, p.EndOffset()))
	}
	if got := kept(); got != producers*each {
		t.Errorf("%d aborted transactions are known, want %d", got, producers*each)
	}
	if _, err := p.DeleteRecords(p.EndOffset() - 2); err != nil {
		t.Fatal(err)
	}
	first, want := p.Views.Log.Segments()[0].Base, 0
	for last := int64(1); last < p.EndOffset(); last += 2 {
		if last >= first {
			want++
		}
	}
	if got := kept(); got != want {
		t.Errorf("%d aborted transactions are known of a log that begins at %d, want %d", got, first, want)
	}
	if got := teststore.Text(t, p, format.Values); got != "" {
		t.Errorf("an aborted record is readable: %q", got)
	}
}
