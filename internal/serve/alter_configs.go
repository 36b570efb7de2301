package serve

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/properties"
	"klogfs/internal/source"
	"klogfs/logstore/config"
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
		settings := map[string]string{}
		for _, key := range want.Configs {
			if key.Value != nil {
				settings[key.Name] = *key.Value
			}
		}
		settings = config.Normalize(settings)
		_, err := c.topicToConfigure(want.ResourceType, want.ResourceName)
		err = cmp.Or(err, config.ValidateTopic(settings))
		if err == nil && !req.ValidateOnly {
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
	changes := map[string]string{}
	now := c.source.TopicConfig(t)
	for _, key := range want.Configs {
		if _, twice := changes[key.Name]; twice {
			return nil, refuse(kerr.InvalidRequest, "the request changes %s twice", key.Name)
		}
		changes[key.Name], err = changedValue(&key, now[key.Name].Value)
		if err != nil {
			return nil, err
		}
	}
	return changes, config.ValidateTopicChanges(changes)
}

// changedValue returns the value of a key after a change, or "" for its default.
func changedValue(key *kmsg.IncrementalAlterConfigsRequestResourceConfig, old string) (string, error) {
	value := config.Normalize(map[string]string{key.Name: text(key.Value)})[key.Name]
	switch key.Op {
	case kmsg.IncrementalAlterConfigOpSet:
	case kmsg.IncrementalAlterConfigOpDelete:
		return "", nil
	case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
		if configType(key.Name, "") != kmsg.ConfigTypeList {
			return "", refuse(kerr.InvalidConfig, "%s is not a list, so it can only be set or deleted", key.Name)
		}
		value = changeList(old, value, key.Op == kmsg.IncrementalAlterConfigOpAppend)
	default:
		return "", refuse(kerr.InvalidRequest, "%d is not an operation on %s", key.Op, key.Name)
	}
	inert := properties.FindInertKey(key.Name)
	if value == "" && (inert == nil || inert.Default != "") {
		return "", refuse(kerr.InvalidConfig, "%s can't be empty: delete the key to get its default", key.Name)
	}
	return value, nil
}

// changeList adds the words of one list to another, or removes them.
func changeList(old, change string, add bool) string {
	words, changed := usertext.SplitList(old), usertext.SplitList(change)
	if add {
		return strings.Join(distinct(append(words, changed...), itself), ",")
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return slices.Contains(changed, word) }), ",")
}
