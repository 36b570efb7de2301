package serve

import (
	"errors"
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
)

// occupy takes all turns, so that a request that needs one waits. The returned function frees them.
func occupy(t turns) (free func()) {
	for range cap(t) {
		t <- struct{}{}
	}
	return func() {
		for range cap(t) {
			t.end()
		}
	}
}

func (s *testServer) awaitRequests(key kmsg.Key, n int64) {
	s.tb.Helper()
	fixture.Until(s.tb, func() error {
		if got := s.counted.requests[key].Load(); got < n {
			return fmt.Errorf("%d requests of %s have arrived", got, key.Name())
		}
		return nil
	})
}

func (s *testServer) awaitNoConnections() {
	s.tb.Helper()
	fixture.Until(s.tb, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.conns) > 0 {
			return errors.New("the server still works for a connection")
		}
		return nil
	})
}

func lookupOfTime(topic string) *kmsg.ListOffsetsRequest {
	partitions := []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: 1}}
	return &kmsg.ListOffsetsRequest{Version: 1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: partitions}}}
}

// Records with acks=0 are stored even behind a request that is given up.
func TestWorkEndsWhenItsClientHasGone(t *testing.T) {
	t.Parallel()
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	occupy(s.listing)
	occupy(s.searching)
	for _, slow := range []kmsg.Request{&kmsg.MetadataRequest{Version: 1}, lookupOfTime("t")} {
		w := s.dial()
		w.send(encodeRequest(slow))
		w.send(encodeRequest(produceRequest("t", 1, sent(t, nil, false, "given up"))))
		w.send(encodeRequest(produceRequest("t", 0, sent(t, nil, false, "stored"))))
		w.Close()
		s.awaitRequests(kmsg.Key(slow.Key()), 1)
	}
	s.awaitNoConnections()
	if end := s.partition("t-0").EndOffset(); end != 2 {
		t.Errorf("the log has %d records, want 2", end)
	}
}

func TestHalfClosedClientGetsItsAnswer(t *testing.T) {
	t.Parallel()
	s := startStore(t, Options{})
	free := occupy(s.listing)
	w := s.dial()
	req := &kmsg.MetadataRequest{Version: 1}
	w.send(encodeRequest(req))
	w.send(encodeRequest(req))
	if err := w.Conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	var size [4]byte
	if _, err := io.ReadFull(w, size[:1]); err != nil { // the lookout has looked
		t.Fatal(err)
	}
	free()
	if _, err := io.ReadFull(w, size[1:]); err != nil {
		t.Fatal(err)
	}
	first := make([]byte, int(size[0])<<24|int(size[1])<<16|int(size[2])<<8|int(size[3]))
	if _, err := io.ReadFull(w, first); err != nil {
		t.Fatal(err)
	}
	second, err := w.frame()
	if err != nil || string(first) != string(second) {
		t.Errorf("the slow answer is %q, and the next one %q, %v", first, second, err)
	}
}

func TestServerEndsDuringLongRequests(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 2, "flush.messages=1")
	occupy(s.listing)
	occupy(s.searching)
	occupy(s.syncing)
	produce := produceRequest("t", 0, sent(t, nil, false, "a"))
	produce.Topics = append(produce.Topics, produce.Topics...)
	var waiting []wire
	for _, slow := range []kmsg.Request{&kmsg.MetadataRequest{Version: 1}, lookupOfTime("t"), produce} {
		w := s.dial()
		w.send(encodeRequest(slow))
		s.awaitRequests(kmsg.Key(slow.Key()), 1)
		waiting = append(waiting, w)
	}
	s.stop()
	for _, w := range waiting {
		w.checkClosed()
	}
}
