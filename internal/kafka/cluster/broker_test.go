package cluster

import (
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
)

// testBroker answers on a loopback port, one request of each connection at a time, and
// drops its connections when a test says so.
type testBroker struct {
	Broker
	t       *testing.T
	port    int32
	running sync.WaitGroup
	handle  handler

	mu sync.Mutex
	// forgotten has all open connections. It is set for those that are reset by their next request.
	forgotten map[*net.TCPConn]bool
	answered  map[kmsg.Key]int
	session   int32
	// accepted counts the connections, and largest is the size of the largest request.
	accepted, largest int
}

// A handler changes the usual answer to a request, or waits. If it returns false, the connection is closed instead.
type handler func(req kmsg.Request, resp kmsg.Response) bool

// testVersions are those of a testBroker.
var testVersions = map[kmsg.Key]int16{
	kmsg.Produce: 9, kmsg.Fetch: 13, kmsg.Metadata: 13, kmsg.CreateTopics: 7, kmsg.ApiVersions: 3, kmsg.ListGroups: 4,
	kmsg.SASLHandshake: 1, kmsg.SASLAuthenticate: 2, kmsg.FindCoordinator: 3, kmsg.OffsetCommit: 8, kmsg.ListOffsets: 7,
}

// newTestBroker returns a broker, and a client of it.
func newTestBroker(t *testing.T) (*testBroker, *Client) {
	b := startTestBroker(t, func(kmsg.Request, kmsg.Response) bool { return true })
	return b, b.dial(login.Config{})
}

func startTestBroker(t *testing.T, handle handler) *testBroker {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	b := &testBroker{Broker: Broker{1, l.Addr().String()}, t: t, port: int32(l.Addr().(*net.TCPAddr).Port), session: 1, handle: handle}
	b.forgotten, b.answered = map[*net.TCPConn]bool{}, map[kmsg.Key]int{}
	b.running.Go(func() {
		for c, err := l.AcceptTCP(); err == nil; c, err = l.AcceptTCP() {
			b.change(func() {
				b.forgotten[c] = false
				b.accepted++
			})
			b.running.Go(func() { b.serve(c) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		b.running.Wait()
	})
	return b
}

func (b *testBroker) dial(config login.Config) *Client {
	c, err := Dial(b.t.Context(), []string{b.Address}, config)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(c.Close)
	return c
}

// replica returns a partition of the broker's topic.
func (b *testBroker) replica(number int) Replica {
	return Replica{Partition: Partition{TopicID: [16]byte{1}, Number: int32(number)}, Topic: "t", Broker: b.Broker}
}

func (b *testBroker) change(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

func (b *testBroker) serve(c *net.TCPConn) {
	defer b.change(func() { delete(b.forgotten, c) })
	defer c.Close()
	for {
		var size uint32
		if binary.Read(c, binary.BigEndian, &size) != nil {
			return
		}
		b.change(func() { b.largest = max(b.largest, int(size)+4) })
		in := kbin.Reader{Src: make([]byte, size)}
		if _, err := io.ReadFull(c, in.Src); err != nil {
			return
		}
		req := kmsg.RequestForKey(in.Int16())
		req.SetVersion(in.Int16())
		out := kbin.AppendInt32(nil, in.Int32())
		if in.NullableString(); req.IsFlexible() {
			kmsg.SkipTags(&in)
		}
		if err := req.ReadFrom(in.Src); err != nil {
			b.t.Error(err)
		}
		resp := b.answer(c, req)
		if resp == nil || !b.handle(req, resp) {
			return
		}
		if req.IsFlexible() && req.Key() != kmsg.ApiVersions.Int16() {
			out = append(out, 0)
		}
		if _, err := c.Write(kbin.AppendBytes(nil, resp.AppendTo(out))); err != nil {
			return
		}
	}
}

// answer returns nil if the connection was forgotten.
func (b *testBroker) answer(c *net.TCPConn, req kmsg.Request) kmsg.Response {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.forgotten[c] {
		if err := c.SetLinger(0); err != nil {
			b.t.Error(err)
		}
		return nil
	}
	b.answered[kmsg.Key(req.Key())]++
	resp := req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		for key, version := range testVersions {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
		}
	case *kmsg.MetadataResponse:
		resp.Brokers = []kmsg.MetadataResponseBroker{{NodeID: b.ID, Host: "127.0.0.1", Port: b.port}}
	case *kmsg.FindCoordinatorResponse:
		resp.NodeID, resp.Host, resp.Port = b.ID, "127.0.0.1", b.port
	case *kmsg.ProduceResponse:
		resp.Topics = []kmsg.ProduceResponseTopic{{Partitions: make([]kmsg.ProduceResponseTopicPartition, 1)}}
	case *kmsg.CreateTopicsResponse:
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: "t", ErrorCode: kerr.TopicAlreadyExists.Code}}
	case *kmsg.FetchResponse:
		if req := req.(*kmsg.FetchRequest); req.SessionEpoch > 0 && req.SessionID != b.session {
			resp.ErrorCode = kerr.FetchSessionIDNotFound.Code
		}
		resp.SessionID = b.session
		resp.Topics = []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{kmsg.NewFetchResponseTopicPartition()}}}
	}
	return resp
}
