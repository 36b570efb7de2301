package kafkatest

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/logstore/layout"
)

// ClusterSize is the number of nodes in a Cluster. Their IDs start at 1.
const ClusterSize = 3

// clusterProperties are the server properties in which a node of a Cluster differs from a single
// Broker.
var clusterProperties = map[string]string{
	"controller.quorum.bootstrap.servers":      "", // the voters are static
	"default.replication.factor":               "3",
	"offsets.topic.replication.factor":         "3",
	"transaction.state.log.replication.factor": "3",
	// A slow node stays in the cluster unless it misses all heartbeats for 9 seconds.
	"broker.heartbeat.interval.ms":           "500",
	"initial.broker.registration.timeout.ms": fmt.Sprint(startTimeout.Milliseconds()),
	"replica.fetch.backoff.ms":               "100",
	"replica.fetch.wait.max.ms":              "200",
	"auto.leader.rebalance.enable":           "false",
	"metadata.max.idle.interval.ms":          "5000", // each empty record is work for all nodes
}

// Cluster is a Kafka cluster. Each node is a broker and a controller, so it elects leaders only
// while at least two nodes are running. If a method fails, the test fails. A Cluster is not safe
// for concurrent use.
type Cluster struct {
	tb    testing.TB
	nodes []*Broker
}

// NewCluster returns a new cluster, without starting it. props override the default server
// properties of all nodes, and formatFlags are for kafka-storage.sh. When the test ends, the nodes are killed.
func (k *Kafka) NewCluster(tb testing.TB, props map[string]string, formatFlags ...string) *Cluster {
	tb.Helper()
	var logDirs []string
	for range ClusterSize {
		logDirs = append(logDirs, tb.TempDir())
	}
	c, id := k.ClusterOn(tb, logDirs, props), layout.NewUUID()
	for _, b := range c.nodes {
		b.format(id, formatFlags...)
	}
	return c
}

// ClusterOn is like NewCluster, for a formatted log directory of each node.
func (k *Kafka) ClusterOn(tb testing.TB, logDirs []string, props map[string]string) *Cluster {
	tb.Helper()
	c := &Cluster{tb: tb}
	var controllers, voters []string
	for i := range ClusterSize {
		controllers = append(controllers, ReserveAddr(tb))
		voters = append(voters, fmt.Sprintf("%d@%s", i+1, controllers[i]))
	}
	all := maps.Clone(clusterProperties)
	all["controller.quorum.voters"] = strings.Join(voters, ",")
	maps.Copy(all, props)
	for i, controller := range controllers {
		all["node.id"] = fmt.Sprint(i + 1)
		c.nodes = append(c.nodes, k.newNode(tb, logDirs[i], controller, all))
	}
	return c
}

// In returns the same cluster for a subtest: errors end only the subtest.
func (c *Cluster) In(tb testing.TB) *Cluster { return &Cluster{tb, c.nodes} }

// ID returns the cluster ID.
func (c *Cluster) ID() string {
	c.tb.Helper()
	file, err := os.ReadFile(filepath.Join(c.nodes[0].logDir, layout.MetaPropertiesFile))
	if err != nil {
		c.tb.Fatal(err)
	}
	return layout.Property(file, "cluster.id=")
}

// Node returns the node with an ID.
func (c *Cluster) Node(id int32) *Broker { return c.nodes[id-1].In(c.tb) }

// Addrs returns the addresses of all nodes for clients.
func (c *Cluster) Addrs() []string {
	var addrs []string
	for _, b := range c.nodes {
		addrs = append(addrs, b.Addr())
	}
	return addrs
}

// Admin returns an Admin for the nodes that are running.
func (c *Cluster) Admin() Admin {
	var addrs []string
	for _, b := range c.nodes {
		if b.cmd != nil {
			addrs = append(addrs, b.addr)
		}
	}
	return NewAdmin(c.tb, addrs...)
}

// Start starts all nodes that are not running, at the same time. It waits until each node
// reports that the cluster is complete and that all replicas are in sync.
func (c *Cluster) Start() {
	c.tb.Helper()
	for _, b := range c.nodes {
		if b.cmd == nil {
			b.In(c.tb).Launch()
		}
	}
	for _, b := range c.nodes {
		b.In(c.tb).waitFor((*metadata).checkInSync)
	}
}

// StartNode starts one node and waits until it has joined the cluster. Unlike Broker.Start, it
// doesn't wait for partitions that have no leader.
func (c *Cluster) StartNode(id int32) {
	c.tb.Helper()
	b := c.Node(id)
	b.Launch()
	b.waitFor(func(m *metadata) error { return m.checkListed(id) })
}

// Each calls a method of each node, such as (*Broker).Kill.
func (c *Cluster) Each(method func(*Broker)) {
	c.tb.Helper()
	for _, b := range c.nodes {
		method(b.In(c.tb))
	}
}
