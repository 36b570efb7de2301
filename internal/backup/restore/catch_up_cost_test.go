package restore_test

import (
	"fmt"
	"os"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
)

// bytesRead returns how much this process has read, from files and sockets.
func bytesRead(t *testing.T) (n int64) {
	t.Helper()
	file, err := os.ReadFile("/proc/self/io")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Sscanf(string(file), "rchar: %d", &n); err != nil {
		t.Fatal(err)
	}
	return n
}

// A catch-up reads neither the old records, nor the old commits, nor the old rows of the table. Each is over 2 MB. The test
// isn't parallel, because it counts for the whole process.
func TestCatchUpCostsByWhatIsNew(t *testing.T) {
	fixture.Long(t)
	const old = 70_000
	b := newSource(t, "__consumer_offsets-0")
	teststore.NewTopic(t, b.Store, "a", nil)
	for i := range int64(old) { // each record gets a row
		b.value("a-0", 1, 7, "x")
		b.marker("a-0", 1, 7, batch.ControlCommit)
		if i%2 == 0 {
			b.commit(1, noProducer, "g", "a-0", i)
		}
	}
	b.commit(1, noProducer, "idle", "a-0", 10)
	s := newServer(t)
	s.restore(b.closed(), attempt{})
	b.reopen()
	b.add("new")
	b.commit(1, noProducer, "g", "a-0", 2*(old-100))
	b.closed()

	before := bytesRead(t)
	s.restore(b.dir, catchingUp)
	read := bytesRead(t) - before
	t.Logf("read %d bytes", read)
	if read > 1_500_000 {
		t.Errorf("the catch-up has read %d bytes", read)
	}
	s.hasOffset("g", old-100)
	s.hasOffset("idle", 5)

	b.reopen()
	b.commit(1, noProducer, "g", "a-0", 2*9000)
	s.restore(b.dir, catchingUp)
	s.hasOffset("g", 9000)
}
