package cluster

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Any broker takes the requests in this file. When one returns, other brokers may not know of the change yet.

// noResult returns the error for an answer without the topic that was asked for.
func noResult(b Broker, topic string) error {
	return fmt.Errorf("%s didn't answer for topic %s", b, topic)
}

// CreateTopic creates a topic. If partitions or replicas is −1, the cluster's default applies.
func (c *Client) CreateTopic(ctx context.Context, b Broker, name string, partitions int32, replicas int16, config map[string]string) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicas}
	for key, value := range config {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := ask[*kmsg.CreateTopicsResponse](ctx, c, b, req)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return noResult(b, name)
	}
	return withMessage(c.topicError(resp.Topics[0].ErrorCode, "Create", name), resp.Topics[0].ErrorMessage)
}

// GrowTopic adds partitions to a topic until it has as many as given.
func (c *Client) GrowTopic(ctx context.Context, b Broker, name string, partitions int32) error {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: partitions}}
	resp, err := ask[*kmsg.CreatePartitionsResponse](ctx, c, b, req)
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

// DeleteTopic deletes the topic with an ID. It does nothing if that doesn't exist.
func (c *Client) DeleteTopic(ctx context.Context, b Broker, name string, id [16]byte) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}
	resp, err := ask[*kmsg.DeleteTopicsResponse](ctx, c, b, req)
	switch {
	case err != nil:
		return err
	case len(resp.Topics) != 1:
		return noResult(b, name)
	case resp.Topics[0].ErrorCode == kerr.UnknownTopicID.Code:
		return nil
	}
	return withMessage(c.topicError(resp.Topics[0].ErrorCode, "Delete", name), resp.Topics[0].ErrorMessage)
}

// TopicConfig asks a broker for the configuration of a topic.
func (c *Client) TopicConfig(ctx context.Context, b Broker, name string) (TopicConfig, error) {
	req := configsRequest([]string{name})
	req.IncludeSynonyms = true
	resp, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, b, req)
	if err != nil {
		return TopicConfig{}, err
	}
	if len(resp.Resources) != 1 {
		return TopicConfig{}, noResult(b, name)
	}
	config := c.newTopicConfig(&resp.Resources[0])
	return config, config.Err
}

// AlterTopicConfig sets some keys of a topic's configuration, and removes those whose value is nil. With onlyCheck, it
// changes nothing, but returns the same errors.
func (c *Client) AlterTopicConfig(ctx context.Context, b Broker, name string, changes map[string]*string, onlyCheck bool) error {
	topic := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name}
	for key, value := range changes {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: value}
		if value == nil {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		topic.Configs = append(topic.Configs, change)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources, req.ValidateOnly = append(req.Resources, topic), onlyCheck
	resp, err := ask[*kmsg.IncrementalAlterConfigsResponse](ctx, c, b, req)
	if err != nil {
		return err
	}
	if len(resp.Resources) != 1 {
		return noResult(b, name)
	}
	return withMessage(c.topicError(resp.Resources[0].ErrorCode, "AlterConfigs", name), resp.Resources[0].ErrorMessage)
}
