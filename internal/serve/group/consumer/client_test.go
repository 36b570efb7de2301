package consumer

import (
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/group/assignor"
)

// A client is a consumer. Like Java's, it sends only what has changed, unless it has missed an answer.
type client struct {
	*world
	id, instance, assignor string
	topics                 []string
	pattern                string
	rebalanceTimeout       time.Duration

	epoch int32
	// told is the last assignment. The client reads new partitions at once, but gives up others only with revoke.
	told, reads holding
	// full is set if the next heartbeat has all fields, and acknowledges if it has the partitions.
	full, acknowledges bool
	answered           time.Time
}

func (w *world) client(id string, topics ...string) *client {
	return &client{world: w, id: id, topics: append([]string{}, topics...), rebalanceTimeout: time.Hour, reads: holding{}}
}

func (c *client) request() *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version = 1
	req.Group = "g"
	req.MemberID = c.id
	req.MemberEpoch = c.epoch
	req.InstanceID = optional(c.instance)
	full := c.full || c.epoch == joining
	if full {
		req.RebalanceTimeoutMillis = int32(c.rebalanceTimeout.Milliseconds())
		req.SubscribedTopicNames = c.topics
		req.SubscribedTopicRegex = &c.pattern
		req.ServerAssignor = optional(c.assignor)
	}
	if full || c.acknowledges {
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for _, t := range c.reads.topics() {
			req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.ID, Partitions: t.Partitions})
		}
	}
	return req
}

// try sends a heartbeat. After an error, the client must join again.
func (c *client) try() *kmsg.ConsumerGroupHeartbeatResponse {
	resp := c.send(c.request())
	if resp.ErrorCode != 0 {
		c.abandon()
		return resp
	}
	c.epoch = resp.MemberEpoch
	c.answered = time.Now()
	c.full = false
	c.acknowledges = false
	if resp.Assignment != nil {
		c.told = holding{}
		for _, t := range resp.Assignment.Topics {
			for _, number := range t.Partitions {
				c.told[assignor.Partition{Topic: t.TopicID, Number: number}] = 0
			}
		}
		maps.Copy(c.reads, c.told)
	}
	return resp
}

// beat sends a heartbeat that must succeed, and after which the client must be told some number of partitions.
func (c *client) beat(partitions int) *client {
	c.t.Helper()
	c.check(c.try().ErrorCode, nil)
	if len(c.told) != partitions {
		c.t.Fatalf("%s has %d partitions, want %d", c.id, len(c.told), partitions)
	}
	return c
}

// miss sends a heartbeat whose answer gets lost.
func (c *client) miss() {
	c.send(c.request())
	c.full = true
}

func (c *client) revoke() *client {
	c.acknowledges = c.acknowledges || len(c.reads) != len(c.told)
	maps.DeleteFunc(c.reads, func(p assignor.Partition, _ int32) bool { return !c.told.has(p) })
	return c
}

func (c *client) abandon() {
	c.epoch = joining
	c.told = nil
	clear(c.reads)
}

func (c *client) leave(epoch int32) int16 {
	c.abandon()
	req := c.request()
	req.MemberEpoch = epoch
	return c.send(req).ErrorCode
}

// commit asks whether the client may commit a partition of t with an epoch.
func (c *client) commit(epoch, partition int32) int16 {
	topic := kmsg.OffsetCommitRequestTopic{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: partition}}}
	req := &kmsg.OffsetCommitRequest{Version: 9, MemberID: c.id, Generation: epoch, Topics: []kmsg.OffsetCommitRequestTopic{topic}}
	return c.g.CheckCommit(req)
}
