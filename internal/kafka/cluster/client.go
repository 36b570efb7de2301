// Package cluster is a client of a Kafka cluster. It fetches and produces record batches as the brokers store
// them, and manages topics and consumer groups.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/wire"
)

// Client is connected to a cluster. It connects again whenever that is necessary, and waits as long as a quota demands. All
// methods may be called by several goroutines at once.
type Client struct {
	config login.Config
	pool   *wire.Pool
	seeds  []string
	id     string

	listing      atomic.Pointer[Listing]
	offered      offered
	peers        *Peers
	coordinators coordinators
	throttling   throttling
	// queues has those for fetches and batches, and the pollers, by their queueKey.
	queues sync.Map
}

// Dial connects to the cluster that has some brokers. One of them must answer.
func Dial(ctx context.Context, brokers []string, config login.Config) (*Client, error) {
	return dial(ctx, brokers, config, []string{})
}

// DialAndList is like Dial, but saves a round trip for a caller that needs all topics next: see TakeListing. Several brokers aren't
// asked for them, because all are asked at once, and the list can be long. If names are given, it asks only for these.
func DialAndList(ctx context.Context, brokers []string, config login.Config, names ...string) (*Client, error) {
	if names == nil && len(brokers) > 1 {
		return Dial(ctx, brokers, config)
	}
	return dial(ctx, brokers, config, names)
}

// A Listing is the metadata of the topics that DialAndList has asked for, and when it was asked for.
type Listing struct {
	Metadata
	Asked time.Time
}

// TakeListing returns that of DialAndList, or nil. It does so only once.
func (c *Client) TakeListing() *Listing { return c.listing.Swap(nil) }

// dial asks the brokers for some topics, or for all if names is nil.
func dial(ctx context.Context, brokers []string, config login.Config, names []string) (*Client, error) {
	if failed, ok := errors.AsType[*login.Error](config.Prepare(ctx, brokers[0])); ok {
		return nil, loginError(brokers[0], failed)
	}
	c := &Client{config: config, seeds: brokers}
	c.peers = NewPeers(c.Seeds())
	c.pool = wire.NewPool(wire.Config{
		Dial:      config.Dial,
		ClientID:  config.ID(),
		SASL:      config.SASL(),
		Timeout:   cmp.Or(config.Timeout, 30*time.Second),
		Throttled: c.noteThrottle,
	})
	err := c.identify(ctx, names)
	if err == nil {
		return c, nil
	}
	c.Close()
	hasLoggedIn := c.pool.Broker(brokers[0]).Versions() != nil
	gotNothing := IsUnanswered(err) && !isMetadataError(err)
	if names == nil && hasLoggedIn && gotNothing && ctx.Err() == nil { // the list may be too long for the time limit
		return Dial(ctx, brokers, config)
	}
	return nil, err
}

// identify takes the cluster's ID and versions from the first broker that answers.
func (c *Client) identify(ctx context.Context, names []string) (err error) {
	ctx, cancel := timelimit.WithTimeout(ctx, cmp.Or(c.config.Timeout, 15*time.Second))
	defer cancel()
	type result struct {
		seed     Broker
		metadata *kmsg.MetadataResponse
		err      error
	}
	asked := time.Now()
	results := make(chan result, len(c.seeds))
	for _, seed := range c.Seeds() {
		go func() {
			metadata, err := c.describeSeed(ctx, seed, names)
			results <- result{seed, metadata, err}
		}()
	}
	for range c.seeds {
		r := <-results
		if r.err == nil {
			c.id = text(r.metadata.ClusterID)
			c.offered.versions = c.pool.Broker(r.seed.Address).Versions()
			c.offered.asked = time.Now()
			c.peers.AskFirst(r.seed)
			if m := c.noteMetadata(r.metadata); names == nil || len(names) > 0 {
				c.listing.Store(&Listing{m, asked})
			}
			return nil
		}
		if err == nil || IsUnanswered(err) { // a wrong password says more than a broker that is down
			err = r.err
		}
	}
	return err
}

// describeSeed asks a broker for the ID, the brokers and some topics of its cluster.
func (c *Client) describeSeed(ctx context.Context, seed Broker, names []string) (*kmsg.MetadataResponse, error) {
	metadata, err := metadataRequest(names).RequestWith(ctx, c.direct(seed))
	pauses := Backoff{First: 10 * time.Millisecond, Most: time.Second}
	for isMetadataError(err) && (errors.Is(err, ErrRebootstrap) || kerr.IsRetriable(err)) && pauses.Wait(ctx) == nil {
		metadata, err = metadataRequest(names).RequestWith(ctx, c.direct(seed))
	}
	if versions := c.pool.Broker(seed.Address).Versions(); versions != nil {
		err = cmp.Or(checkVersions(versions), err)
	}
	if err != nil {
		return nil, c.explainDial(seed.Address, err)
	}
	return metadata, nil
}

// Connect begins to open connections to a broker, until it has some number of them. It saves later requests the wait.
func (c *Client) Connect(b Broker, connections int) { c.pool.Broker(b.Address).Connect(connections) }

// ID returns the ID that the cluster had at Dial.
func (c *Client) ID() string { return c.id }

// Close closes all connections.
func (c *Client) Close() {
	c.OnQuota(nil)
	c.pool.Close()
}

// Seeds returns the brokers that were given to Dial. Their IDs are −1.
func (c *Client) Seeds() []Broker {
	seeds := make([]Broker, len(c.seeds))
	for i, address := range c.seeds {
		seeds[i] = Broker{-1, address}
	}
	return seeds
}

// text returns a string of the protocol, or "" for null.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
