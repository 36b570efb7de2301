package cluster

import (
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
	"klogfs/internal/test/fixture"
)

func TestDialAndList(t *testing.T) {
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		if req, ok := req.(*kmsg.MetadataRequest); ok && req.Topics == nil {
			resp.(*kmsg.MetadataResponse).Topics = []kmsg.MetadataResponseTopic{{Topic: new("t")}}
		}
		return true
	})
	dial := func(seeds ...string) *Client {
		c, err := DialAndList(t.Context(), seeds, login.Config{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	before := time.Now()
	c := dial(b.Address)
	l := c.TakeListing()
	if l == nil || len(l.Topics) != 1 || len(l.Brokers) != 1 || l.Asked.Before(before) {
		t.Fatalf("the listing is %+v", l)
	}
	b.change(func() {
		if n := b.answered[kmsg.Metadata]; n != 1 {
			t.Errorf("%d requests for metadata", n)
		}
	})
	if c.TakeListing() != nil {
		t.Error("the listing was returned twice")
	}
	if dial(b.Address, b.Address).TakeListing() != nil || b.dial(login.Config{}).TakeListing() != nil {
		t.Error("an answer without topics counts as a listing")
	}
}

func TestListingTakesTooLong(t *testing.T) {
	ended := make(chan struct{})
	b := startTestBroker(t, func(req kmsg.Request, _ kmsg.Response) bool {
		if req, ok := req.(*kmsg.MetadataRequest); ok && req.Topics == nil {
			<-ended
		}
		return true
	})
	defer close(ended)
	c, err := DialAndList(t.Context(), []string{b.Address}, login.Config{Timeout: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if l := c.TakeListing(); l != nil {
		t.Errorf("the listing is %+v", l)
	}
}

func TestConnect(t *testing.T) {
	b, c := newTestBroker(t)
	for range 3 {
		c.Connect(b.Broker, 3)
	}
	fixture.Eventually(t, func() (isOpen bool) {
		b.change(func() { isOpen = b.answered[kmsg.ApiVersions] >= 3 })
		return isOpen
	})
	b.change(func() {
		if b.accepted != 3 {
			t.Errorf("%d connections", b.accepted)
		}
	})
}

// Fetches that can't share a request must not use up the places of those that can.
func TestLargeFetchesDontHoldUpSmallOnes(t *testing.T) {
	const large = 20
	answer := make(chan struct{})
	logs := newTestLogs()
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		if req.Key() == kmsg.Fetch.Int16() {
			<-answer
		}
		return logs.handle(req, resp)
	})
	c := b.dial(login.Config{})
	var fetching sync.WaitGroup
	defer fetching.Wait()
	defer close(answer)
	for p := range large + 1 {
		size := 2 * sharedFetchBytes
		if p == large {
			size = 1
		}
		fetching.Go(func() {
			if _, err := c.Fetch(t.Context(), b.replica(p), 0, size, 0); err != nil {
				t.Error(err)
			}
		})
		fixture.Eventually(t, func() bool { return c.fetchesInFlight() == p+1 })
	}
}

func (c *Client) fetchesInFlight() (n int) {
	for _, q := range c.queues.Range {
		if q, ok := q.(*queue[wanted]); ok {
			q.mu.Lock()
			n += len(q.sent)
			q.mu.Unlock()
		}
	}
	return n
}
