package serve

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/internal/source/cleanup"
	"klogfs/logstore/config"
	"klogfs/logstore/partition"
)

// topicToConfigure is like topicToChange, for a resource of any type.
func (c *conn) topicToConfigure(kind kmsg.ConfigResourceType, name string) (*source.StoredTopic, error) {
	if kind != kmsg.ConfigResourceTypeTopic && c.writer != nil {
		return nil, refuse(kerr.InvalidRequest, "clients can configure only topics: klogfs takes server properties at its start, with --config or -c")
	}
	return c.topicToChange(name)
}

// alterConfigs replaces all keys that were set for some topics.
func (c *conn) alterConfigs(req *kmsg.AlterConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrAlterConfigsResponse()
	for _, want := range whileWanted(c, req.Resources) {
		settings, err := c.planSettings(&want)
		if err == nil {
			err = c.checkRecordsStay(want.ResourceName, settings, c.writer.PreviewTopic)
		}
		if err == nil && !req.ValidateOnly {
			err = c.writer.AlterTopic(want.ResourceName, settings)
		}
		r := kmsg.AlterConfigsResponseResource{ResourceType: want.ResourceType, ResourceName: want.ResourceName}
		r.ErrorCode, r.ErrorMessage = c.outcome(req, err)
		resp.Resources = append(resp.Resources, r)
	}
	return resp
}

// planSettings checks a topic's new configuration, and returns it.
func (c *conn) planSettings(want *kmsg.AlterConfigsRequestResource) (map[string]string, error) {
	t, err := c.topicToConfigure(want.ResourceType, want.ResourceName)
	if err != nil {
		return nil, err
	}
	settings := map[string]string{}
	for _, key := range want.Configs {
		if _, twice := settings[key.Name]; twice {
			return nil, refuse(kerr.InvalidRequest, "the request changes %s twice", key.Name)
		}
		if key.Value == nil {
			return nil, refuse(kerr.InvalidRequest, "%s has no value", key.Name)
		}
		settings[key.Name] = *key.Value
	}
	return c.checkSettings(settings, c.source.TopicConfig(t))
}

func (c *conn) incrementalAlterConfigs(req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	for _, want := range whileWanted(c, req.Resources) {
		changes, err := c.planChanges(&want)
		if err == nil {
			err = c.checkRecordsStay(want.ResourceName, changes, c.writer.PreviewTopicConfig)
		}
		if err == nil && !req.ValidateOnly {
			err = c.writer.AlterTopicConfig(want.ResourceName, changes)
		}
		r := kmsg.IncrementalAlterConfigsResponseResource{ResourceType: want.ResourceType, ResourceName: want.ResourceName}
		r.ErrorCode, r.ErrorMessage = c.outcome(req, err)
		resp.Resources = append(resp.Resources, r)
	}
	return resp
}

// planChanges checks changes of a topic's configuration, and returns the new values. An empty one removes its key.
func (c *conn) planChanges(want *kmsg.IncrementalAlterConfigsRequestResource) (map[string]string, error) {
	t, err := c.topicToConfigure(want.ResourceType, want.ResourceName)
	if err != nil {
		return nil, err
	}
	old := c.source.TopicConfig(t)
	settings := map[string]string{}
	for key, v := range old {
		if v.Source == config.SourceTopic {
			settings[key] = v.Value
		}
	}
	changes := map[string]string{}
	for _, key := range want.Configs {
		if _, twice := changes[key.Name]; twice {
			return nil, refuse(kerr.InvalidRequest, "the request changes %s twice", key.Name)
		}
		changes[key.Name] = ""
		if err := applyChange(settings, &key, old[key.Name].Value); err != nil {
			return nil, err
		}
	}
	settings, err = c.checkSettings(settings, old)
	if err != nil {
		return nil, err
	}
	for key := range changes {
		value, set := settings[key]
		if key == policyKey && set && value == "" {
			value = " " // the empty list, as AlterTopicConfig takes it
		}
		changes[key] = value
	}
	return changes, config.ValidateTopicChanges(changes)
}

// checkRecordsStay returns an error if new values for a topic would delete stored records, and clients can't delete anything.
func (c *conn) checkRecordsStay(topic string, values map[string]string, preview func(string, map[string]string) (config.Preview, error)) error {
	refused := c.mayDelete(kerr.PolicyViolation)
	if refused == nil {
		return nil
	}
	change, err := preview(topic, values)
	if err != nil {
		return err
	}
	store, _ := c.writer.Opened()
	t, err := store.TopicLog(topic)
	if err != nil {
		return err
	}
	var logs []cleanup.Log
	for _, p := range t.Partitions() {
		logs = append(logs, func(context.Context) (partition.Status, error) { return p.Status(), nil })
	}
	err = cleanup.Check(c.ctx, cleanup.OfChange(change), logs)
	if errors.Is(err, cleanup.ErrDeletes) {
		return fmt.Errorf("%w; %w", err, refused)
	}
	return err
}

// applyChange changes one of the keys that are set for a topic. old is the value that applies so far.
func applyChange(settings map[string]string, key *kmsg.IncrementalAlterConfigsRequestResourceConfig, old string) error {
	switch {
	case key.Op == kmsg.IncrementalAlterConfigOpDelete:
		delete(settings, key.Name)
	case key.Value == nil:
		return refuse(kerr.InvalidRequest, "%s has no value", key.Name)
	case key.Op == kmsg.IncrementalAlterConfigOpSet:
		settings[key.Name] = *key.Value
	case key.Op != kmsg.IncrementalAlterConfigOpAppend && key.Op != kmsg.IncrementalAlterConfigOpSubtract:
		return refuse(kerr.InvalidRequest, "%d is not an operation on %s", key.Op, key.Name)
	case configType(key.Name, "") != kmsg.ConfigTypeList:
		return refuse(kerr.InvalidConfig, "%s is not a list, so it can only be set or deleted", key.Name)
	case key.Name == policyKey && key.Op == kmsg.IncrementalAlterConfigOpAppend && hasEmptyWord(*key.Value):
		return refuse(kerr.InvalidConfig, "%s can't get an empty word: append delete or compact", key.Name)
	default:
		settings[key.Name] = changeList(old, *key.Value, key.Op == kmsg.IncrementalAlterConfigOpAppend)
	}
	return nil
}

// hasEmptyWord reports whether a list has an empty element. As for Kafka, commas at its end don't count.
func hasEmptyWord(list string) bool {
	return len(usertext.SplitList(list)) <= strings.Count(strings.TrimRight(list, ","), ",")
}

// changeList adds the words of one list to another, or removes them.
func changeList(old, change string, add bool) string {
	words, changed := usertext.SplitList(old), usertext.SplitList(change)
	if add {
		return strings.Join(distinct(append(words, changed...), itself), ",")
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return slices.Contains(changed, word) }), ",")
}
