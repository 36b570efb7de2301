package serve

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/logstore/config"
)

// lackingKeys are the keys of a topic for features that klogfs lacks, with the values that turn these off. Tools that copy
// a topic's configuration send them.
var lackingKeys = map[string]string{
	"remote.storage.enable": "false", "remote.log.copy.disable": "false", "remote.log.delete.on.disable": "false",
	"local.retention.ms": "-2", "local.retention.bytes": "-2",
	"leader.replication.throttled.replicas": "", "follower.replication.throttled.replicas": "",
}

// storeSettings returns a client's settings for a topic as a store takes them.
func storeSettings(sent map[string]string) (map[string]string, error) {
	settings := config.Normalize(sent)
	for _, key := range slices.Sorted(maps.Keys(lackingKeys)) {
		if value, set := settings[key]; set && !strings.EqualFold(value, lackingKeys[key]) {
			return nil, refuse(kerr.InvalidConfig, "%s: klogfs has neither tiered storage nor replication: leave this key out", key)
		}
		delete(settings, key)
	}
	return settings, nil
}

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
		settings := map[string]string{}
		for _, key := range want.Configs {
			if key.Value != nil {
				settings[key.Name] = *key.Value
			}
		}
		settings, lacking := storeSettings(settings)
		_, err := c.topicToConfigure(want.ResourceType, want.ResourceName)
		if err = cmp.Or(err, lacking, config.ValidateTopic(settings)); err == nil && !req.ValidateOnly {
			err = c.writer.AlterTopic(want.ResourceName, settings)
		}
		r := kmsg.AlterConfigsResponseResource{ResourceType: want.ResourceType, ResourceName: want.ResourceName}
		r.ErrorCode, r.ErrorMessage = c.outcome(req, err)
		resp.Resources = append(resp.Resources, r)
	}
	return resp
}

func (c *conn) incrementalAlterConfigs(req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	for _, want := range whileWanted(c, req.Resources) {
		changes, err := c.planChanges(&want)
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
	changes, now := map[string]string{}, c.source.TopicConfig(t)
	for _, key := range want.Configs {
		if _, twice := changes[key.Name]; twice {
			return nil, refuse(kerr.InvalidRequest, "the request changes %s twice", key.Name)
		}
		one, err := storeSettings(map[string]string{key.Name: text(key.Value)})
		value, known := one[key.Name]
		if err != nil && key.Op != kmsg.IncrementalAlterConfigOpDelete {
			return nil, err
		}
		if !known {
			continue
		}
		switch key.Op {
		case kmsg.IncrementalAlterConfigOpSet:
		case kmsg.IncrementalAlterConfigOpDelete:
			changes[key.Name] = ""
			continue
		case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
			if configType(key.Name, "") != kmsg.ConfigTypeList {
				return nil, refuse(kerr.InvalidConfig, "%s is not a list, so it can only be set or deleted", key.Name)
			}
			value = changeList(now[key.Name].Value, value, key.Op == kmsg.IncrementalAlterConfigOpAppend)
		default:
			return nil, refuse(kerr.InvalidRequest, "%d is not an operation on %s", key.Op, key.Name)
		}
		if changes[key.Name] = value; value == "" {
			return nil, refuse(kerr.InvalidConfig, "%s can't be empty: delete the key to get its default", key.Name)
		}
	}
	return changes, config.ValidateTopicChanges(changes)
}

// changeList adds the words of one list to another, or removes them.
func changeList(old, change string, add bool) string {
	words, changed := usertext.SplitList(old), usertext.SplitList(change)
	if add {
		return strings.Join(distinct(append(words, changed...), itself), ",")
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return slices.Contains(changed, word) }), ",")
}
