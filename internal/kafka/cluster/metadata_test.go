package cluster

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
)

// refusingBroker is a broker of the cluster "c", whose answers to Metadata can have only an error code.
type refusingBroker struct {
	*testBroker
	// refusals is the number of the next answers that have the code.
	refusals atomic.Int32
}

func startRefusingBroker(t *testing.T, code *kerr.Error) *refusingBroker {
	b := &refusingBroker{}
	b.testBroker = startTestBroker(t, func(_ kmsg.Request, resp kmsg.Response) bool {
		m, ok := resp.(*kmsg.MetadataResponse)
		switch {
		case !ok:
		case b.refusals.Load() > 0:
			b.refusals.Add(-1)
			m.Brokers = nil
			m.ErrorCode = code.Code
		default:
			m.ClusterID = new("c")
		}
		return true
	})
	return b
}

// After REBOOTSTRAP_REQUIRED, the client asks the seeds before the other brokers, and connects anew.
func TestRebootstrap(t *testing.T) {
	seed := startRefusingBroker(t, kerr.RebootstrapRequired)
	stale := startRefusingBroker(t, kerr.RebootstrapRequired)
	other := startRefusingBroker(t, kerr.RebootstrapRequired)
	c := seed.dial(login.Config{})
	c.peers.AskFirst(other.Broker)
	c.peers.AskFirst(stale.Broker)
	stale.refusals.Store(1)
	m, err := c.Metadata(t.Context())
	if err != nil || m.Brokers[1].Address != seed.Address {
		t.Errorf("got the brokers %v, want the seed at %s: %v", m.Brokers, seed.Address, err)
	}
	seed.change(func() {
		if seed.accepted != 2 {
			t.Errorf("the seed has got %d connections, want 2", seed.accepted)
		}
	})
}

// Dial asks again until the seed tells the cluster's ID. A later answer with the code is repeated at once, even with one broker.
func TestRebootstrapOfOnlyBroker(t *testing.T) {
	b := startRefusingBroker(t, kerr.RebootstrapRequired)
	b.refusals.Store(3)
	c := b.dial(login.Config{})
	b.refusals.Store(1)
	if _, err := c.Metadata(t.Context()); err != nil || c.ID() != "c" {
		t.Errorf("the ID is %q: %v", c.ID(), err)
	}
}

// An answer with an error code is neither an empty cluster nor another one.
func TestMetadataWithErrorCode(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.RebootstrapRequired, kerr.UnknownServerError} {
		b := startRefusingBroker(t, code)
		c := b.dial(login.Config{})
		b.refusals.Store(100)
		_, ofAny := c.Metadata(t.Context())
		_, ofOne := c.FindTopics(t.Context(), b.Broker, []string{"t"})
		for _, err := range []error{ofAny, ofOne} {
			if !errors.Is(err, code) || errors.Is(err, ErrOtherCluster) || !IsTemporary(err) {
				t.Errorf("%s: got %v", code.Message, err)
			}
		}
	}
	b := startRefusingBroker(t, kerr.UnknownServerError)
	b.refusals.Store(1)
	if _, err := DialAndList(t.Context(), []string{b.Address}, login.Config{}); !errors.Is(err, kerr.UnknownServerError) {
		t.Errorf("Dial: got %v", err)
	}
}
