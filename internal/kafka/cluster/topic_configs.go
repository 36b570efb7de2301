package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TopicConfig is the configuration of a topic.
type TopicConfig struct {
	// Own has the keys that were set for the topic, and Inherited the broker's values of the others.
	Own, Inherited map[string]string
	// Default is set for the inherited keys that have Kafka's default value, because the broker sets none.
	Default map[string]bool
	// Broker has the broker's values of all keys, by the broker's names, such as log.retention.hours. Only
	// Client.TopicConfig asks for them.
	Broker map[string]string
	// Err is the reason if they are unknown.
	Err error
}

// TopicConfigs calls found with the configuration of each of some topics.
func (c *Client) TopicConfigs(ctx context.Context, names []string, found func(name string, config TopicConfig)) error {
	return c.topicConfigs(ctx, c.anyBroker(), theCluster, names, found)
}

// TopicConfigsOf is like TopicConfigs, but asks one broker.
func (c *Client) TopicConfigsOf(ctx context.Context, b Broker, names []string, found func(name string, config TopicConfig)) error {
	return c.topicConfigs(ctx, c.direct(b), b.String(), names, found)
}

func (c *Client) topicConfigs(ctx context.Context, from kmsg.Requestor, peer string, names []string, found func(string, TopicConfig)) error {
	for names := range split(c, names, describedSize) {
		resp, err := configsRequest(names).RequestWith(ctx, from)
		if errors.Is(err, ErrUnsupported) {
			for _, name := range names {
				found(name, TopicConfig{Err: err})
			}
			continue
		}
		if err != nil {
			return c.explain(peer, err)
		}
		for i := range resp.Resources {
			found(resp.Resources[i].ResourceName, c.newTopicConfig(&resp.Resources[i]))
		}
	}
	return nil
}

// describedSize is more than a name takes in a request for configurations, because each has some kilobytes in the answer.
func describedSize(name string) int { return len(name) + 2000 }

func configsRequest(topics []string) *kmsg.DescribeConfigsRequest {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
	}
	return req
}

func (c *Client) newTopicConfig(r *kmsg.DescribeConfigsResponseResource) TopicConfig {
	config := TopicConfig{
		Own: map[string]string{}, Inherited: make(map[string]string, len(r.Configs)), Default: map[string]bool{}, Broker: map[string]string{},
		Err: c.topicError(r.ErrorCode, "DescribeConfigs", r.ResourceName),
	}
	for _, key := range r.Configs {
		if key.Source < 0 && !key.IsDefault { // version 0 has no source
			key.Source = kmsg.ConfigSourceDynamicTopicConfig
		}
		for _, synonym := range slices.Backward(key.ConfigSynonyms) { // the first one takes precedence
			if synonym.Value != nil && synonym.Source != kmsg.ConfigSourceDynamicTopicConfig {
				config.Broker[synonym.Name] = *synonym.Value
			}
		}
		if key.Value != nil && key.Source == kmsg.ConfigSourceDynamicTopicConfig {
			config.Own[key.Name] = *key.Value
		} else if key.Value != nil {
			config.Inherited[key.Name], config.Default[key.Name] = *key.Value, key.Source == kmsg.ConfigSourceDefaultConfig
		}
	}
	return config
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
	failed, err := c.AlterTopicConfigs(ctx, b, map[string]map[string]*string{name: changes}, onlyCheck)
	return cmp.Or(err, failed[name])
}

// AlterTopicConfigs is like AlterTopicConfig, for several topics. It returns the error of each by its name.
func (c *Client) AlterTopicConfigs(ctx context.Context, b Broker, topics map[string]map[string]*string, onlyCheck bool) (map[string]error, error) {
	failed := map[string]error{}
	if !c.offers(ctx, kmsg.IncrementalAlterConfigs, 0) {
		for name, changes := range topics {
			failed[name] = c.replaceTopicConfig(ctx, b, name, changes, onlyCheck)
		}
		return failed, nil
	}
	var resources []kmsg.IncrementalAlterConfigsRequestResource
	for name, changes := range topics {
		resources = append(resources, configChanges(name, changes))
		failed[name] = noResult(b, name)
	}
	for some := range split(c, resources, changesSize) {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = some
		req.ValidateOnly = onlyCheck
		resp, err := ask[*kmsg.IncrementalAlterConfigsResponse](ctx, c, b, req)
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Resources {
			failed[r.ResourceName] = withMessage(c.topicError(r.ErrorCode, "AlterConfigs", r.ResourceName), r.ErrorMessage)
		}
	}
	return failed, nil
}

func configChanges(name string, changes map[string]*string) kmsg.IncrementalAlterConfigsRequestResource {
	topic := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name}
	for key, value := range changes {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: value}
		if value == nil {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		topic.Configs = append(topic.Configs, change)
	}
	return topic
}

func changesSize(topic kmsg.IncrementalAlterConfigsRequestResource) int {
	size := partitionSize(topic.ResourceName)
	for _, change := range topic.Configs {
		size += len(change.Name) + len(text(change.Value)) + 8
	}
	return size
}

// replaceTopicConfig is AlterTopicConfig with the older request, which replaces all keys. It undoes a change that another
// client makes in the same moment.
func (c *Client) replaceTopicConfig(ctx context.Context, b Broker, name string, changes map[string]*string, onlyCheck bool) error {
	old, err := c.TopicConfig(ctx, b, name)
	if err != nil {
		return err
	}
	values := map[string]*string{}
	for key, value := range old.Own {
		values[key] = &value
	}
	maps.Copy(values, changes)
	topic := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name}
	for key, value := range values {
		if value != nil {
			topic.Configs = append(topic.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: key, Value: value})
		}
	}
	req := kmsg.NewPtrAlterConfigsRequest()
	req.Resources, req.ValidateOnly = append(req.Resources, topic), onlyCheck
	resp, err := ask[*kmsg.AlterConfigsResponse](ctx, c, b, req)
	if err != nil {
		return err
	}
	if len(resp.Resources) != 1 {
		return noResult(b, name)
	}
	return withMessage(c.topicError(resp.Resources[0].ErrorCode, "AlterConfigs", name), resp.Resources[0].ErrorMessage)
}
