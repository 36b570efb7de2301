package serve

import (
	"encoding/binary"
	"io"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
)

// TestCleanerDuringResponse: a slow client gets its whole response, although a cleaner replaces the segments in it.
func TestCleanerDuringResponse(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("first", 1)
	for range 16 { // more than the buffers of a socket take
		teststore.Put(t, s.partition("first-0"), "k", strings.Repeat("x", 1_000_000))
	}
	req := fetchRequest("first", 0)
	req.Topics[0].Partitions[0].PartitionMaxBytes = mostFetched
	sizes := map[string]int{"small": 1, "large": leastSendfile}
	for name, size := range sizes {
		s.createTopic(name, 1, "cleanup.policy=compact")
		p := s.partition(name + "-0")
		teststore.Put(t, p, "k", strings.Repeat("x", size))
		teststore.Put(t, p, "k", "new")
		teststore.Roll(t, p)
		req.Topics = append(req.Topics, fetchRequest(name, 0).Topics...)
	}
	w := s.dial()
	w.send(encodeRequest(req))
	var size int32
	if err := binary.Read(w, binary.BigEndian, &size); err != nil {
		t.Fatal(err)
	}
	for name := range sizes {
		if result, err := s.partition(name + "-0").Compact(t.Context()); err != nil || result.KeptRecords != 1 {
			t.Fatalf("%+v, %v", result, err)
		}
	}
	if n, err := io.CopyN(io.Discard, w, int64(size)); err != nil {
		t.Fatalf("got %d of %d bytes: %v", n, size, err)
	}
	fixture.Eventually(t, func() bool { return len(s.holding) == 0 })
}
