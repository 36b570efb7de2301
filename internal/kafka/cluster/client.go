// Package cluster is a client of a Kafka cluster. It fetches and produces record batches as the brokers store
// them, and manages topics and consumer groups.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
)

// Client is connected to a cluster. It connects again whenever that is necessary. All methods may be called by
// several goroutines at once.
type Client struct {
	kafka  *kgo.Client
	config login.Config
	pool   pool
	seeds  []string
	id     string

	offered    offered
	reconnects reconnects // of sessions
}

// Dial connects to the cluster that has some brokers. One of them must answer.
func Dial(ctx context.Context, brokers []string, config login.Config) (*Client, error) {
	const largestResponse = 1 << 30 // a fetch returns the first batch however large it is
	opts := []kgo.Opt{
		kgo.ClientID(config.ID()), kgo.DisableClientMetrics(), kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RequestTimeoutOverhead(cmp.Or(config.Timeout, 30*time.Second)), kgo.RequestRetries(3), kgo.BrokerMaxReadBytes(largestResponse),
		kgo.Dialer(dialer(config).dial),
	}
	if mechanism := config.SASL(); mechanism != nil {
		opts = append(opts, kgo.SASL(mechanism))
	}
	if failed, ok := errors.AsType[*login.Error](config.Prepare(ctx, brokers[0])); ok {
		return nil, loginError(brokers[0], failed)
	}
	c := &Client{config: config, seeds: brokers, pool: pool{opts: opts, idle: map[line][]*kgo.Client{}}}
	var err error
	if c.kafka, err = kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(brokers...), kgo.WithHooks(&c.reconnects)}, opts...)...); err != nil {
		return nil, err
	}
	if err := c.identify(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// identify takes the cluster's ID and versions from the first broker that answers.
func (c *Client) identify(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.config.Timeout, 15*time.Second))
	defer cancel()
	type result struct {
		id       string
		versions *kmsg.ApiVersionsResponse
		err      error
	}
	results := make(chan result, len(c.seeds))
	for i, broker := range c.kafka.SeedBrokers() {
		go func() {
			id, versions, err := describeBroker(ctx, broker)
			if err != nil {
				err = c.explainDial(c.seeds[i], err)
			}
			results <- result{id, versions, err}
		}()
	}
	for range c.seeds {
		r := <-results
		if r.err == nil {
			c.id, c.offered.versions, c.offered.asked = r.id, r.versions, time.Now()
			return nil
		}
		if err == nil || IsUnanswered(err) { // a wrong password says more than a broker that is down
			err = r.err
		}
	}
	return err
}

// describeBroker asks a broker for the ID of its cluster, and for its versions.
func describeBroker(ctx context.Context, broker *kgo.Broker) (id string, _ *kmsg.ApiVersionsResponse, _ error) {
	versions, err := versionsRequest().RequestWith(ctx, broker)
	if err == nil {
		err = checkVersions(versions)
	}
	if err != nil {
		return "", nil, err
	}
	metadata, err := metadataRequest([]string{}).RequestWith(ctx, broker)
	if err != nil {
		return "", nil, err
	}
	return text(metadata.ClusterID), versions, nil
}

// ID returns the ID that the cluster had at Dial.
func (c *Client) ID() string { return c.id }

// Close closes all connections.
func (c *Client) Close() {
	c.kafka.Close()
	c.pool.close()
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
