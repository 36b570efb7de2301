package search_test

import (
	"context"
	"iter"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/view"
)

// openInLongLog returns a running broker whose log is too long to be searched for transactions first. The first one is open
// at the offset 100. It also returns the end of the log.
func openInLongLog(t *testing.T) (*teststore.Broker, source.Source, int64) {
	t.Helper()
	const end = 3000
	after := testbatch.Log(t, 101, end, strings.Repeat("b", 100))
	b := teststore.NewBroker(t, slices.Concat(testbatch.Log(t, 0, 100, "a"), testbatch.Txn(t, 100, 7, 1), after))
	return b, openDirs(t, b.Dir, logstore.Options{HasWriter: func(string) bool { return true }}), end
}

// A search ends at an open transaction that it meets, although it has begun to read later parts.
func TestPartsBehindOpenTransaction(t *testing.T) {
	const report = "p: 2900 offsets wait for a transaction"
	_, src, _ := openInLongLog(t)
	run(t, withParts(src, 1), allValues()).check(t, testbatch.Lines(0, 100, "a"), nil, report)

	_, src, _ = openInLongLog(t)
	opts := allValues()
	opts.Printer = nil
	counted := run(t, withParts(src, 1), opts)
	counted.check(t, "", nil, report)
	if counted.found != 100 {
		t.Errorf("counted %d records, want 100", counted.found)
	}
}

// If the transaction is committed just after a part has ended at it, the output must not go on with the next part.
func TestCommitAfterCutPart(t *testing.T) {
	b, src, end := openInLongLog(t)
	read := func(ctx context.Context, log source.Reader, only view.Selection, _ int) (source.Part, error) {
		part, err := log.Read(ctx, only, 1)
		if err != nil || only.From > 100 || part.Next <= 100 {
			return part, err
		}
		batches := part.Batches
		part.Batches = func(d *batch.Decoding) iter.Seq2[*batch.Records, error] {
			return func(yield func(*batch.Records, error) bool) {
				batches(d)(yield)
				fixture.AwaitTick()
				b.Append(0, testbatch.Marker(t, end, 7, batch.ControlCommit))
				if _, err := src.Watch(source.Topics{"*"}).Logs(ctx); err != nil { // makes the store notice
					t.Error(err)
				}
			}
		}
		return part, nil
	}
	run(t, &wrapper{Source: src, read: read}, allValues()).check(t, testbatch.Lines(0, 100, "a"), nil)
}
