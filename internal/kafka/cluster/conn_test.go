package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"klogfs/internal/kafka/login"
	"klogfs/internal/test/fixture"
)

// idleBroker answers on a loopback port, and drops its connections when a test says so.
type idleBroker struct {
	Broker
	t       *testing.T
	port    int32
	running sync.WaitGroup

	mu sync.Mutex
	// forgotten has all open connections. It is set for those that are reset by their next request.
	forgotten map[*net.TCPConn]bool
	answered  map[kmsg.Key]int
	session   int32
}

// newIdleBroker returns a broker, and a client of it.
func newIdleBroker(t *testing.T) (*idleBroker, *Client) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	b := &idleBroker{Broker: Broker{1, l.Addr().String()}, t: t, port: int32(l.Addr().(*net.TCPAddr).Port), session: 1}
	b.forgotten, b.answered = map[*net.TCPConn]bool{}, map[kmsg.Key]int{}
	b.running.Go(func() {
		for c, err := l.AcceptTCP(); err == nil; c, err = l.AcceptTCP() {
			b.change(func() { b.forgotten[c] = false })
			b.running.Go(func() { b.serve(c) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		b.running.Wait()
	})
	c, err := Dial(t.Context(), []string{b.Address}, login.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return b, c
}

func (b *idleBroker) change(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

func (b *idleBroker) serve(c *net.TCPConn) {
	defer b.change(func() { delete(b.forgotten, c) })
	defer c.Close()
	for {
		var size uint32
		if binary.Read(c, binary.BigEndian, &size) != nil {
			return
		}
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
		if resp == nil {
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
func (b *idleBroker) answer(c *net.TCPConn, req kmsg.Request) kmsg.Response {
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
		for key, version := range map[kmsg.Key]int16{kmsg.Produce: 9, kmsg.Fetch: 13, kmsg.Metadata: 12, kmsg.CreateTopics: 7, kmsg.ApiVersions: 3, kmsg.ListGroups: 4} {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
		}
	case *kmsg.MetadataResponse:
		resp.Brokers = []kmsg.MetadataResponseBroker{{NodeID: b.ID, Host: "127.0.0.1", Port: b.port}}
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

// closeIdle closes all connections, as a broker does, and waits until the client's kernel has confirmed that.
func (b *idleBroker) closeIdle() {
	var open []*net.TCPConn
	b.change(func() {
		for c := range b.forgotten {
			open = append(open, c)
		}
	})
	for _, c := range open {
		if err := c.CloseWrite(); err != nil {
			continue // the client has closed it
		}
		fixture.Eventually(b.t, func() bool { return !awaitsAck(c) })
	}
}

// awaitsAck reports whether a connection is open, and the peer hasn't confirmed all that was sent.
func awaitsAck(c *net.TCPConn) bool {
	queued := 0
	socket, err := c.SyscallConn()
	if err != nil || socket.Control(func(fd uintptr) { queued, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) }) != nil {
		return false
	}
	return err == nil && queued > 0
}

// forgetIdle makes each connection fail when it is used next, as some load balancers do.
func (b *idleBroker) forgetIdle() {
	b.change(func() {
		for c := range b.forgotten {
			b.forgotten[c] = true
		}
	})
}

// TestIdleConnections checks that a request after a pause is answered, and carried out once.
func TestIdleConnections(t *testing.T) {
	for key, request := range map[kmsg.Key]func(*Client, Broker) error{
		kmsg.Metadata:   func(c *Client, b Broker) error { _, err := c.MetadataOf(t.Context(), b, nil); return err },
		kmsg.ListGroups: func(c *Client, _ Broker) error { _, err := c.Groups(t.Context()); return err },
		kmsg.Fetch: func(c *Client, b Broker) error {
			_, err := c.Fetch(t.Context(), Replica{Broker: b}, 0, 1, 0)
			return err
		},
		kmsg.Produce: func(c *Client, b Broker) error { return c.Produce(t.Context(), Replica{Broker: b}, nil)[0].Err },
		kmsg.CreateTopics: func(c *Client, b Broker) error {
			if err := c.CreateTopic(t.Context(), b, "t", 1, 1, nil); !errors.Is(err, ErrTopicExists) {
				return fmt.Errorf("want %w: %w", ErrTopicExists, err)
			}
			return nil
		},
	} {
		for name, drop := range map[string]func(*idleBroker){"closed": (*idleBroker).closeIdle, "forgotten": (*idleBroker).forgetIdle} {
			t.Run(key.Name()+"/"+name, func(t *testing.T) {
				b, c := newIdleBroker(t)
				if err := request(c, b.Broker); err != nil {
					t.Fatal(err)
				}
				drop(b)
				b.change(func() { clear(b.answered) })
				err := request(c, b.Broker)
				if key == kmsg.Produce && name == "forgotten" {
					if !IsTemporary(err) || NotAppended(err) {
						t.Errorf("got %v, want an error after which the producer sends the same batch again", err)
					}
					err = request(c, b.Broker)
				}
				b.change(func() {
					if err != nil || b.answered[key] != 1 {
						t.Errorf("%d requests were answered, want 1: %v", b.answered[key], err)
					}
				})
			})
		}
	}
}

// TestIdleSession checks that a session goes on after a pause, but fails if the broker may have another log by then.
func TestIdleSession(t *testing.T) {
	b, c := newIdleBroker(t)
	s := c.NewSession(b.Broker)
	s.Set(Partition{}, Position{Topic: "t"})
	for i, restarted := range []bool{false, false, true, false} {
		if restarted {
			b.change(func() { b.session++ })
		}
		if _, err := s.Fetch(t.Context(), 1); restarted && !IsUnanswered(err) || !restarted && err != nil {
			t.Errorf("fetch %d: %v", i, err)
		}
		b.closeIdle()
	}
}
