package textfile_test

import (
	"strings"
	"testing"

	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
)

// TestDeprecatedSize: the reader of a group has the exact size, even if SizeContext only estimates it.
func TestDeprecatedSize(t *testing.T) {
	line := strings.Repeat("x", 1000)
	var log []byte
	for offset := range int64(100) {
		log = append(log, testbatch.Values(t, offset, 1000, line)...)
	}
	s := teststore.Open(t, testbatch.Broker(t, map[int64][]byte{0: log}), logstore.Options{MeasureAtOnce: 1})
	r, err := s.OpenGroup("g", s.Partitions()[0].TopicPartition(), logstore.FormatValues)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	const want = 100 * 1001
	if estimate, err := r.SizeContext(t.Context()); estimate == want || err != nil {
		t.Fatalf("SizeContext: %d, %v; want an estimate", estimate, err)
	}
	if size, err := r.Size(); size != want || err != nil {
		t.Errorf("Size: %d, %v; want %d", size, err, want)
	}
}
