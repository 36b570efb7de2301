package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/wire"
	"klogfs/internal/test/fixture"
)

// mostConns is four connections for slow fetches, and one each for batches, the poll and quick requests.
const mostConns = 7

// closeIdle closes all connections, as a broker does, and waits until the client's kernel has confirmed that.
func (b *testBroker) closeIdle() {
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
func (b *testBroker) forgetIdle() {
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
		kmsg.Produce: func(c *Client, b Broker) error { return c.Send(t.Context(), Replica{Broker: b}, nil, nil).Wait().Err },
		kmsg.CreateTopics: func(c *Client, b Broker) error {
			if err := c.CreateTopic(t.Context(), b, "t", 1, 1, nil); !errors.Is(err, ErrTopicExists) {
				return fmt.Errorf("want %w: %w", ErrTopicExists, err)
			}
			return nil
		},
	} {
		for name, drop := range map[string]func(*testBroker){"closed": (*testBroker).closeIdle, "forgotten": (*testBroker).forgetIdle} {
			t.Run(key.Name()+"/"+name, func(t *testing.T) {
				b, c := newTestBroker(t)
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
	b, c := newTestBroker(t)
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

// TestMixedLoad: fetches and batches don't take the connections that others leave idle for a moment, so few are opened.
func TestMixedLoad(t *testing.T) {
	const partitions, rounds = 12, 30
	logs := newTestLogs()
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		time.Sleep(time.Millisecond) // so that requests queue up
		return logs.handle(req, resp)
	})
	c := b.dial(login.Config{})
	var all sync.WaitGroup
	repeat := func(request func(round int) error) {
		all.Go(func() {
			for round := range rounds {
				if err := request(round); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for p := range partitions {
		repeat(func(round int) error {
			return c.Send(t.Context(), b.replica(p), testBatch(p, round, 20), nil).Wait().Err
		})
		repeat(func(int) error {
			_, err := c.Fetch(t.Context(), b.replica(p), 0, 2*sharedFetchBytes, 0)
			return err
		})
	}
	repeat(func(int) error {
		_, err := c.MetadataOf(t.Context(), b.Broker, nil)
		return err
	})
	repeat(func(round int) error {
		_, err := c.Poll(t.Context(), b.replica(0), int64(round), 1000, time.Second)
		return err
	})
	all.Wait()
	b.change(func() {
		if b.accepted > mostConns {
			t.Errorf("%d connections were opened", b.accepted)
		}
	})
}

// TestSlowFetches: once a fetch has been slow, the next ones get their own connections, instead of waiting behind each other.
func TestSlowFetches(t *testing.T) {
	const fetches = 4
	var arrived atomic.Int32
	begun := time.Now()
	released, release := context.WithCancel(t.Context())
	defer release()
	b := startTestBroker(t, func(req kmsg.Request, _ kmsg.Response) bool {
		switch {
		case req.Key() != kmsg.Fetch.Int16():
		case arrived.Add(1) == 1:
			time.Sleep(time.Since(begun) + 100*time.Millisecond) // longer than the round trip of the login
		default:
			<-released.Done()
		}
		return true
	})
	c := b.dial(login.Config{})
	fetch := func() {
		if _, err := c.Fetch(t.Context(), Replica{Broker: b.Broker}, 0, 2*sharedFetchBytes, 0); err != nil {
			t.Error(err)
		}
	}
	fetch()
	var all sync.WaitGroup
	for range fetches {
		all.Go(fetch)
	}
	fixture.Eventually(t, func() bool { return arrived.Load() == 1+fetches })
	release()
	all.Wait()
}

// TestSlowCommit: a commit that waits for replicas doesn't hold up quick requests.
func TestSlowCommit(t *testing.T) {
	arrived := make(chan struct{})
	released, release := context.WithCancel(t.Context())
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		if commit, ok := resp.(*kmsg.OffsetCommitResponse); ok {
			close(arrived)
			<-released.Done()
			commit.ThrottleMillis = 1
		}
		return true
	})
	c := b.dial(login.Config{})
	committed := make(chan error)
	go func() { committed <- c.CommitOffsets(t.Context(), "g", []GroupOffset{{Topic: "t"}}) }()
	<-arrived
	_, err := c.MetadataOf(t.Context(), b.Broker, nil)
	release()
	if err := errors.Join(err, <-committed); err != nil {
		t.Error(err)
	}
	if got := c.Quotas(); len(got) != 1 || got[0].Name != wire.RequestQuota.String() {
		t.Errorf("got %+v, want the only quota that limits commits", got)
	}
}

// TestSilentLogin: a connection whose first answer is lost doesn't keep others from being opened.
func TestSilentLogin(t *testing.T) {
	fixture.Long(t)
	var logins atomic.Int32
	b := startTestBroker(t, func(req kmsg.Request, _ kmsg.Response) bool {
		if req.Key() == kmsg.ApiVersions.Int16() && logins.Add(1) == 1 {
			<-t.Context().Done()
		}
		return true
	})
	b.dial(login.Config{Timeout: time.Minute})
}

// TestSilentConnection: when a caller has given up on a silent connection, its next attempt takes another one, even though an
// earlier caller still waits there.
func TestSilentConnection(t *testing.T) {
	silent := make(chan struct{})
	b := startTestBroker(t, func(req kmsg.Request, _ kmsg.Response) bool {
		if req.Key() == kmsg.ListGroups.Int16() {
			close(silent)
			<-t.Context().Done()
		}
		return true
	})
	c := b.dial(login.Config{Timeout: time.Hour})
	var earlier sync.WaitGroup
	t.Cleanup(earlier.Wait)
	earlier.Go(func() { _, _ = c.Groups(t.Context()) })
	<-silent
	fixture.Eventually(t, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, err := c.MetadataOf(ctx, b.Broker, nil)
		return err == nil
	})
}
