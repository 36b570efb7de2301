package teststore

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// Broker imitates a broker that writes to one partition, p-0.
type Broker struct {
	tb  testing.TB
	Dir string // its log directory
}

// NewBroker creates the log directory of a broker. Its partition has one segment with this log.
func NewBroker(tb testing.TB, log []byte) *Broker {
	tb.Helper()
	return &Broker{tb, testbatch.Broker(tb, map[int64][]byte{0: log})}
}

// Path returns the path of the log that has the segment with a base offset.
func (b *Broker) Path(base int64) string {
	return filepath.Join(b.Dir, "p-0", layout.SegmentFile(base, layout.SuffixLog))
}

// Write writes the log of a segment.
func (b *Broker) Write(base int64, log []byte) {
	b.tb.Helper()
	fixture.WriteFile(b.tb, b.Path(base), log)
}

// Append appends to the log of a segment. Unlike with Write, a concurrent reader never finds the file empty.
func (b *Broker) Append(base int64, log []byte) {
	b.tb.Helper()
	f, err := os.OpenFile(b.Path(base), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err == nil {
		_, err = f.Write(log)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		b.tb.Fatal(err)
	}
}

// Values returns the values that a store reads.
func (b *Broker) Values(s *logstore.Store) string {
	b.tb.Helper()
	return Text(b.tb, Partition(b.tb, s, "p-0"), format.Values)
}
