package promises

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

// storeSource has the arguments of klogfs mount for the store in an archive. The records are old, so retention and
// the cleaner are off.
const storeSource = "-c log.retention.ms=-1 -c log.cleaner.enable=false d1,d2"

// TestStoresOpen opens the stores that earlier commits have written.
func TestStoresOpen(t *testing.T) {
	if *writer != "" {
		writeStores(t, program(*writer))
	}
	storeFormat.forEach(t, func(t *testing.T, dir string) {
		current.run(t, dir, "klogfs check d1 d2")
		for _, start := range []struct{ name, flags, isolation string }{
			{"read-only", "--read-only", uncommitted},
			{"read-only", "--read-only", committed},
			{"first start", "", uncommitted},
			{"second start", "", committed},
		} {
			m := current.mount(t, dir, start.flags+" --isolation "+start.isolation+" "+storeSource)
			wanted(t, dir, start.isolation).compare(t, start.name+", "+start.isolation, m.contents())
			if start.name == "second start" {
				checkAppends(t, m)
			}
			m.stop()
		}
		current.run(t, dir, "klogfs check d1 d2")
	})
}

// checkAppends checks that logs and transactions continue where the writer left them. The mount reads committed records.
func checkAppends(t *testing.T, m *mount) {
	t.Helper()
	for _, partition := range []string{"gzip-0", "plain-0", "empty-0"} {
		var status struct{ LogEndOffset int64 }
		check(t, readJSON(m.path(partition+"/status.json"), &status))
		m.write(partition+"/write", "new\n")
		if got := m.read(fmt.Sprintf("%s/offset/%d", partition, status.LogEndOffset)); string(got) != "new" {
			t.Errorf("%s has %q at its former end %d, want the new record", partition, got, status.LogEndOffset)
		}
	}
	before := string(m.read("txn-0/values"))
	// The first batch is a retry, which the store must recognize.
	m.write("txn-0/write.batch", transactional(t, openProducer, 0, "open")+marker(t, openProducer, batch.ControlCommit))
	if got, want := strings.TrimPrefix(string(m.read("txn-0/values")), before), "open 0\nopen 1\n"; got != want {
		t.Errorf("the commit of the open transaction has added %q, want %q", got, want)
	}
}

// openProducer has an open transaction in txn-0 of each store.
const openProducer = 9

// transactional returns a batch of a transaction with two records.
func transactional(t *testing.T, producer int64, sequence int32, text string) string {
	t.Helper()
	opts := batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: producer, BaseSequence: sequence}}
	return string(testbatch.New(t, opts, func(b *batch.Builder) {
		for i := range int32(2) {
			b.AppendValue(longAgo.UnixMilli(), fmt.Appendf(nil, "%s %d", text, sequence+i))
		}
	}))
}

// marker returns the batch that ends a transaction.
func marker(t *testing.T, producer int64, kind batch.ControlType) string {
	t.Helper()
	return string(testbatch.Ended(t, kind, producer, 0, 0, longAgo.UnixMilli()))
}
