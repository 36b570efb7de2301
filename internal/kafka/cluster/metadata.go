package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
)

// Metadata is what one broker knows about the cluster. It may be a little out of date.
type Metadata struct {
	// Brokers has the brokers that run, by ID.
	Brokers map[int32]Broker
	// Topics has the topics by name.
	Topics map[string]Topic

	controller int32
}

// Broker is a broker with the address that it advertises.
type Broker struct {
	ID      int32
	Address string
}

// String describes the broker in messages.
func (b Broker) String() string {
	if b.ID < 0 {
		return b.Address
	}
	return fmt.Sprintf("broker %d at %s", b.ID, b.Address)
}

// Topic describes a topic.
type Topic struct {
	// ID is empty if the cluster has no topic IDs. Then all leader epochs are −1.
	ID string
	// Leaders has the leader of each partition.
	Leaders           []Leader
	ReplicationFactor int
	// Replicas has the brokers with each partition, and InSync those of them that are in sync.
	Replicas, InSync [][]int32
	// Err is the reason if the other fields aren't set.
	Err error
}

// Leader is the ID of the broker that leads a partition, or −1 if none does, and the leader epoch.
type Leader struct{ ID, Epoch int32 }

// Metadata returns the brokers, and all topics that the user may describe. It returns ErrOtherCluster if the ID of
// the cluster has changed.
func (c *Client) Metadata(ctx context.Context) (Metadata, error) {
	return c.metadata(ctx, c.anyBroker(), theCluster, nil)
}

// theCluster is the peer of a request that any broker can answer.
const theCluster = "the cluster"

// FindTopics asks one broker for some topics. Their errors tell whether they are missing (ErrUnknownTopic) or only
// hidden from the user (ErrDenied).
func (c *Client) FindTopics(ctx context.Context, b Broker, names []string) (map[string]Topic, error) {
	ctx, cancel := timelimit.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	m, err := c.MetadataOf(ctx, b, names)
	return m.Topics, err
}

// MetadataOf is like Metadata, but asks one broker, and only for some topics unless names is nil.
func (c *Client) MetadataOf(ctx context.Context, b Broker, names []string) (Metadata, error) {
	return c.metadata(ctx, c.direct(b), b.String(), names)
}

// metadataRequest asks for some topics, or for all if names is nil.
func metadataRequest(names []string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	if names != nil {
		req.Topics = make([]kmsg.MetadataRequestTopic, len(names))
	}
	for i := range names {
		req.Topics[i].Topic = &names[i]
	}
	return req
}

func (c *Client) metadata(ctx context.Context, from kmsg.Requestor, peer string, names []string) (Metadata, error) {
	if fitting(c.requestRoom(), names, partitionSize) < len(names) {
		return c.metadataInParts(ctx, from, peer, names)
	}
	resp, err := metadataRequest(names).RequestWith(ctx, from)
	if err != nil {
		return Metadata{}, c.explain(peer, err)
	}
	if id := text(resp.ClusterID); id != c.id {
		return Metadata{}, fmt.Errorf("%w: its ID is %s, not %s", ErrOtherCluster, id, c.id)
	}
	return c.noteMetadata(resp), nil
}

// noteMetadata takes the brokers from an answer, and returns its content.
func (c *Client) noteMetadata(resp *kmsg.MetadataResponse) Metadata {
	m := Metadata{Brokers: brokersOf(resp), Topics: make(map[string]Topic, len(resp.Topics)), controller: resp.ControllerID}
	c.peers.Set(m.Brokers)
	for i := range resp.Topics {
		m.Topics[text(resp.Topics[i].Topic)] = c.newTopic(&resp.Topics[i])
	}
	return m
}

// metadataInParts is for more names than fit into a request.
func (c *Client) metadataInParts(ctx context.Context, from kmsg.Requestor, peer string, names []string) (m Metadata, err error) {
	topics := make(map[string]Topic, len(names))
	for some := range split(c, names, partitionSize) {
		if m, err = c.metadata(ctx, from, peer, some); err != nil {
			return Metadata{}, err
		}
		maps.Copy(topics, m.Topics)
	}
	m.Topics = topics
	return m, nil
}

func brokersOf(resp *kmsg.MetadataResponse) map[int32]Broker {
	brokers := make(map[int32]Broker, len(resp.Brokers))
	for _, b := range resp.Brokers {
		brokers[b.NodeID] = newBroker(b.NodeID, b.Host, b.Port)
	}
	return brokers
}

func newBroker(id int32, host string, port int32) Broker {
	return Broker{id, net.JoinHostPort(host, strconv.Itoa(int(port)))}
}

func (c *Client) newTopic(t *kmsg.MetadataResponseTopic) Topic {
	if err := c.topicError(t.ErrorCode, "Read", text(t.Topic)); err != nil { // Read includes Describe
		return Topic{Err: err}
	}
	topic := Topic{Leaders: make([]Leader, len(t.Partitions))}
	if t.TopicID != [16]byte{} {
		topic.ID = naming.FormatUUID(t.TopicID)
	}
	topic.Replicas, topic.InSync = make([][]int32, len(t.Partitions)), make([][]int32, len(t.Partitions))
	for _, p := range t.Partitions {
		if p.Partition < 0 || int(p.Partition) >= len(t.Partitions) {
			return Topic{Err: ErrNoLeader} // the broker doesn't know all partitions yet
		}
		if topic.ID == "" { // epochs begin again with each topic of this name, and nothing would tell
			p.LeaderEpoch = -1
		}
		topic.Leaders[p.Partition] = Leader{p.Leader, p.LeaderEpoch}
		topic.Replicas[p.Partition], topic.InSync[p.Partition] = p.Replicas, p.ISR
		// While a partition is being moved, it has more replicas.
		topic.ReplicationFactor = min(cmp.Or(topic.ReplicationFactor, len(p.Replicas)), len(p.Replicas))
	}
	return topic
}
