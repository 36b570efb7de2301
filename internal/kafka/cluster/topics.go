package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/wire"
)

// Any broker takes the requests in this file. When one returns, other brokers may not know of the change yet.

// noResult returns the error for an answer without the topic that was asked for.
func noResult(b Broker, topic string) error {
	return fmt.Errorf("%s didn't answer for topic %s", b, topic)
}

// first returns the first element of a list, or the zero value.
func first[T any](list []T) (element T) {
	if len(list) > 0 {
		element = list[0]
	}
	return element
}

// askController is like ask. A cluster with ZooKeeper passes no request on to its controller, so that is asked next.
func askController[R kmsg.Response](ctx context.Context, c *Client, b Broker, req kmsg.Request, code func(R) int16) (R, error) {
	resp, err := ask[R](ctx, c, b, req)
	if err != nil || code(resp) != kerr.NotController.Code {
		return resp, err
	}
	m, err := c.MetadataOf(ctx, b, []string{})
	if controller, ok := m.Brokers[m.controller]; ok {
		return ask[R](ctx, c, controller, req)
	}
	return resp, err
}

// askWithinQuota is like askController, for one topic. It asks again if the controller's quota has refused it (KIP-599).
func askWithinQuota[R kmsg.Response](ctx context.Context, c *Client, b Broker, req kmsg.Request, code func(R) int16) (R, error) {
	for pauses := quotaBackoff(); ; {
		resp, err := askController(ctx, c, b, req, code)
		if err != nil || code(resp) != kerr.ThrottlingQuotaExceeded.Code {
			return resp, err
		}
		if err := pauses.Wait(ctx); err != nil {
			return resp, c.throttled(b, wire.MutationQuota)
		}
	}
}

// quotaBackoff is for answers that refuse something because of a quota. The connections wait as long as these say, but that can
// be no time at all.
func quotaBackoff() *Backoff { return &Backoff{First: time.Millisecond, Most: 100 * time.Millisecond} }

// topicDefaults returns the numbers of partitions and replicas that a broker gives to topics by default. If it doesn't
// tell them, they are those of a usual cluster.
func (c *Client) topicDefaults(ctx context.Context, b Broker) (partitions int32, replicas int16, _ error) {
	m, err := c.MetadataOf(ctx, b, []string{})
	if err != nil {
		return 0, 0, err
	}
	values := map[string]int{"num.partitions": 1, "default.replication.factor": min(len(m.Brokers), 3)}
	controller := c.direct(cmp.Or(m.Brokers[m.controller], b))
	names := []string{strconv.Itoa(int(m.controller))}
	err = c.describeConfigs(ctx, controller, kmsg.ConfigResourceTypeBroker, names, func(r *kmsg.DescribeConfigsResponseResource) {
		for _, key := range r.Configs {
			if n, err := strconv.Atoi(text(key.Value)); err == nil {
				values[key.Name] = n
			}
		}
	})
	if !IsTemporary(err) {
		err = nil
	}
	return int32(values["num.partitions"]), int16(values["default.replication.factor"]), err
}

// CreateTopic creates a topic. If partitions or replicas is −1, the cluster's default applies.
func (c *Client) CreateTopic(ctx context.Context, b Broker, name string, partitions int32, replicas int16, config map[string]string) error {
	if (partitions < 0 || replicas < 0) && !c.offers(ctx, kmsg.CreateTopics, createTopicsWithDefaults) {
		usualPartitions, usualReplicas, err := c.topicDefaults(ctx, b)
		if err != nil {
			return err
		}
		partitions, replicas = cmp.Or(max(partitions, 0), usualPartitions), cmp.Or(max(replicas, 0), usualReplicas)
	}
	failed, err := c.CreateTopics(ctx, b, []NewTopic{{name, partitions, replicas, config}}, false)
	return cmp.Or(err, failed[name])
}

// NewTopic is a topic to create.
type NewTopic struct {
	Name       string
	Partitions int32
	Replicas   int16
	Config     map[string]string
}

func (t NewTopic) size() int {
	size := partitionSize(t.Name)
	for key, value := range t.Config {
		size += len(key) + len(value) + 8
	}
	return size
}

// CreateTopics creates topics with few requests, and returns the error of each by its name. With onlyCheck, it creates
// nothing, but returns the same errors. Checks count toward the controller's quota, too.
func (c *Client) CreateTopics(ctx context.Context, b Broker, topics []NewTopic, onlyCheck bool) (map[string]error, error) {
	failed := map[string]error{}
	isThrottled := func(t NewTopic) bool { return errors.Is(failed[t.Name], kerr.ThrottlingQuotaExceeded) }
	for pauses := quotaBackoff(); len(topics) > 0; {
		some := topics[:fitting(c.requestRoom(), topics, NewTopic.size)]
		if pauses.HasFailed() || c.pool.Broker(b.Address).IsLimited(wire.Admin) {
			some = some[:1] // a controller that refuses one topic refuses the whole request, but counts the topics before it
		}
		answers, err := c.createTopics(ctx, b, some, onlyCheck)
		if err != nil {
			return nil, err
		}
		maps.Copy(failed, answers)
		throttled := slices.DeleteFunc(slices.Clone(some), func(t NewTopic) bool { return !isThrottled(t) })
		topics = append(throttled, topics[len(some):]...)
		if len(throttled) < len(some) {
			pauses.Reset()
			continue
		}
		if err := pauses.Wait(ctx); err != nil {
			return nil, c.throttled(b, wire.MutationQuota)
		}
	}
	return failed, nil
}

func (c *Client) createTopics(ctx context.Context, b Broker, topics []NewTopic, onlyCheck bool) (map[string]error, error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly = onlyCheck
	failed := map[string]error{}
	for _, t := range topics {
		topic := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: t.Replicas}
		for key, value := range t.Config {
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
		}
		req.Topics = append(req.Topics, topic)
		failed[t.Name] = noResult(b, t.Name)
	}
	resp, err := askController(ctx, c, b, req, func(resp *kmsg.CreateTopicsResponse) int16 { return first(resp.Topics).ErrorCode })
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		failed[t.Topic] = withMessage(c.topicError(t.ErrorCode, "Create", t.Topic), t.ErrorMessage)
	}
	return failed, nil
}

// GrowTopic adds partitions to a topic until it has as many as given.
func (c *Client) GrowTopic(ctx context.Context, b Broker, name string, partitions int32) error {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: partitions}}
	resp, err := askWithinQuota(ctx, c, b, req, func(resp *kmsg.CreatePartitionsResponse) int16 { return first(resp.Topics).ErrorCode })
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return noResult(b, name)
	}
	code := resp.Topics[0].ErrorCode
	if code == kerr.InvalidPartitions.Code { // it has them already
		code = kerr.TopicAlreadyExists.Code
	}
	return withMessage(c.topicError(code, "Alter", name), resp.Topics[0].ErrorMessage)
}

// DeleteTopic deletes the topic with an ID, or with a name if the cluster has no IDs. It does nothing if that doesn't exist.
func (c *Client) DeleteTopic(ctx context.Context, b Broker, name string, id [16]byte) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames, req.Topics = []string{name}, []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}
	if id == [16]byte{} {
		req.Topics[0].Topic = &name
	}
	resp, err := askWithinQuota(ctx, c, b, req, func(resp *kmsg.DeleteTopicsResponse) int16 { return first(resp.Topics).ErrorCode })
	switch {
	case err != nil:
		return err
	case len(resp.Topics) != 1:
		return noResult(b, name)
	case resp.Topics[0].ErrorCode == kerr.UnknownTopicID.Code, resp.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code:
		return nil
	}
	return withMessage(c.topicError(resp.Topics[0].ErrorCode, "Delete", name), resp.Topics[0].ErrorMessage)
}
