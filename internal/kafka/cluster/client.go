// Package cluster is a client of a Kafka cluster. It fetches and produces record batches as the brokers store
// them, and manages topics and consumer groups.
package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
)

// Scheme begins the address of a cluster.
const Scheme = "kafka://"

// ParseAddress returns the brokers in an address such as kafka://a:9092,b:9092. The default port is 9092.
func ParseAddress(address string) ([]string, error) {
	if strings.Contains(address, "@") { // the error must not show a password
		return nil, fmt.Errorf("a %s address can't have a user or password: put them in the --command-config file", Scheme)
	}
	if !strings.HasPrefix(address, Scheme) {
		return nil, fmt.Errorf("%q is not the address of a cluster, such as %slocalhost:9092", address, Scheme)
	}
	var brokers []string
	for given := range strings.SplitSeq(address, ",") {
		given = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(given), Scheme), "/")
		broker := given
		if !strings.Contains(broker, ":") || strings.HasSuffix(broker, "]") {
			broker += ":9092"
		}
		host, port, err := net.SplitHostPort(broker)
		if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n == 0 || host == "" || strings.Contains(host, "/") {
			return nil, fmt.Errorf("%q in %s is not HOST:PORT", given, address)
		}
		brokers = append(brokers, broker)
	}
	return brokers, nil
}

// Client is connected to a cluster. It connects again whenever that is necessary. All methods may be called by
// several goroutines at once.
type Client struct {
	kafka  *kgo.Client
	config login.Config
	pool   pool
	seeds  []string
	id     string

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
	if config.SASL != nil {
		opts = append(opts, kgo.SASL(config.SASL))
	}
	c := &Client{config: config, seeds: brokers, pool: pool{opts: opts, idle: map[string][]*kgo.Client{}}}
	var err error
	if c.kafka, err = kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(brokers...), kgo.WithHooks(&c.reconnects)}, opts...)...); err != nil {
		return nil, err
	}
	if c.id, err = c.identify(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// identify returns the cluster ID of the first broker that answers.
func (c *Client) identify(ctx context.Context) (id string, err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.config.Timeout, 15*time.Second))
	defer cancel()
	type result struct {
		id  string
		err error
	}
	results := make(chan result, len(c.seeds))
	for i, broker := range c.kafka.SeedBrokers() {
		go func() {
			id, err := clusterID(ctx, broker)
			if err != nil {
				err = c.explainDial(c.seeds[i], err)
			}
			results <- result{id, err}
		}()
	}
	for range c.seeds {
		r := <-results
		if r.err == nil {
			return r.id, nil
		}
		if err == nil || IsTemporary(err) { // a wrong password says more than a broker that is down
			err = r.err
		}
	}
	return "", err
}

// clusterID asks a broker for the ID of its cluster. It returns errTooOld if the broker can't fetch by topic ID.
func clusterID(ctx context.Context, broker *kgo.Broker) (string, error) {
	const withTopicIDs = 13
	versions, err := versionsRequest().RequestWith(ctx, broker)
	if err != nil {
		return "", err
	}
	for _, api := range versions.ApiKeys {
		if api.ApiKey == kmsg.Fetch.Int16() && api.MaxVersion < withTopicIDs {
			return "", errTooOld
		}
	}
	metadata, err := metadataRequest([]string{}).RequestWith(ctx, broker)
	if err != nil {
		return "", err
	}
	return text(metadata.ClusterID), nil
}

func versionsRequest() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "klogfs", "1"
	return req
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
