package serve

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
)

// mostNewPartitions limits the partitions that one request adds, as a broker does.
const mostNewPartitions = 10_000

var (
	errTooManyPartitions = refuse(kerr.PolicyViolation, "one request can add at most %d partitions", mostNewPartitions)
	errTwice             = refuse(kerr.InvalidRequest, "the request has this name twice")
)

// repeated returns the names that several elements have.
func repeated[E any](all []E, name func(E) string) map[string]bool {
	twice := make(map[string]bool, len(all))
	for _, e := range all {
		_, seen := twice[name(e)]
		twice[name(e)] = seen
	}
	return twice
}

func (c *conn) createTopics(req *kmsg.CreateTopicsRequest) kmsg.Response {
	name := func(t kmsg.CreateTopicsRequestTopic) string { return t.Topic }
	resp, twice, left := kmsg.NewPtrCreateTopicsResponse(), repeated(req.Topics, name), int32(mostNewPartitions)
	for _, want := range whileWanted(c, distinct(req.Topics, name)) {
		t := kmsg.NewCreateTopicsResponseTopic()
		t.Topic = want.Topic
		partitions, settings, err := c.planTopic(&want)
		switch {
		case twice[want.Topic]:
			err = errTwice
		case err != nil:
		case partitions > left:
			err = errTooManyPartitions
		case !req.ValidateOnly:
			err = c.writer.CreateTopic(want.Topic, partitions, settings)
		}
		if t.ErrorCode, t.ErrorMessage = c.outcome(req, err); err == nil {
			t.NumPartitions, t.ReplicationFactor, left = partitions, 1, left-partitions
			values := withInertKeys(config.Effective(c.writer.TopicDefaults(), settings))
			for _, key := range slices.Sorted(maps.Keys(values)) {
				t.Configs = append(t.Configs, kmsg.CreateTopicsResponseTopicConfig{Name: key, Value: new(values[key].Value), Source: int8(configSources[values[key].Source])})
			}
		}
		resp.Topics = append(resp.Topics, t)
	}
	topics := c.source.Catalog(false)
	for i, t := range resp.Topics {
		if created := topics.ByName[t.Topic]; created != nil && t.ErrorCode == 0 {
			resp.Topics[i].TopicID = created.ID
		}
	}
	return resp
}

// planTopic checks a new topic, and returns its number of partitions and its configuration.
func (c *conn) planTopic(want *kmsg.CreateTopicsRequestTopic) (partitions int32, settings map[string]string, _ error) {
	if err := c.mayChange(want.Topic); err != nil {
		return 0, nil, err
	}
	settings = map[string]string{}
	for _, key := range want.Configs {
		if settings[key.Name] = text(key.Value); key.Value == nil {
			return 0, nil, refuse(kerr.InvalidConfig, "%s has no value", key.Name)
		}
	}
	if err := c.writer.CheckNewTopic(want.Topic, nil); err != nil {
		return 0, nil, err
	}
	settings, err := c.checkSettings(settings, config.Effective(c.writer.TopicDefaults(), nil))
	if err != nil {
		return 0, nil, err
	}
	partitions, err = c.plannedPartitions(want)
	return partitions, settings, err
}

func (c *conn) plannedPartitions(want *kmsg.CreateTopicsRequestTopic) (int32, error) {
	assigned, numbers := int32(len(want.ReplicaAssignment)), map[int32]bool{}
	for _, a := range want.ReplicaAssignment {
		if a.Partition < 0 || a.Partition >= assigned || numbers[a.Partition] {
			return 0, refuse(kerr.InvalidReplicaAssignment, "the partitions must be numbered from 0, without gaps")
		}
		numbers[a.Partition] = true
		if err := c.checkReplicas(a.Replicas); err != nil {
			return 0, err
		}
	}
	switch {
	case assigned > 0 && (want.NumPartitions != -1 || want.ReplicationFactor != -1):
		return 0, refuse(kerr.InvalidRequest, "give either an assignment of replicas, or the number of partitions and the replication factor")
	case assigned > 0:
		return assigned, nil
	case want.ReplicationFactor < 1 && want.ReplicationFactor != -1:
		return 0, refuse(kerr.InvalidReplicationFactor, "a topic can't have a replication factor of %d: use 1", want.ReplicationFactor)
	case want.ReplicationFactor > 1 && !c.AnyReplicationFactor:
		return 0, refuse(kerr.InvalidReplicationFactor, notReplicated, fmt.Sprint("use a replication factor of 1, not ", want.ReplicationFactor))
	case want.NumPartitions == -1:
		return int32(c.writer.TopicDefaults().Number(config.NumPartitions)), nil
	case want.NumPartitions < 1:
		return 0, refuse(kerr.InvalidPartitions, "a topic can't have %d partitions", want.NumPartitions)
	}
	return want.NumPartitions, nil
}

const notReplicated = "klogfs is one node without replication: %s, or start klogfs with --any-replication-factor"

// checkReplicas checks the brokers that a client has assigned to a partition.
func (c *conn) checkReplicas(replicas []int32) error {
	switch {
	case len(replicas) == 0:
		return refuse(kerr.InvalidReplicaAssignment, "a partition has no replica: assign it to broker %d", nodeID)
	case !c.AnyReplicationFactor && !slices.Equal(replicas, onlyNode):
		return refuse(kerr.InvalidReplicaAssignment, notReplicated, fmt.Sprintf("assign each partition to broker %d alone", nodeID))
	}
	return nil
}

// createUnknown creates the topics that a client asks for, if the client and auto.create.topics.enable allow that.
func (c *conn) createUnknown(req *kmsg.MetadataRequest) {
	const withChoice = 4
	if c.writer == nil || req.Version >= withChoice && !req.AllowAutoTopicCreation {
		return
	}
	topics, server := c.source.Catalog(false), c.writer.TopicDefaults()
	if server.Get(config.AutoCreateTopics) != "true" {
		return
	}
	left := int64(mostNewPartitions) // the client asks again for the others
	for _, want := range whileWanted(c, req.Topics) {
		name := text(want.Topic)
		if topics.ByName[name] != nil || coordinator.IsStateTopic(name) || layout.ValidateNewTopic(name) != nil || left <= 0 {
			continue
		}
		if err := c.writer.CreateTopic(name, 0, nil); !errors.Is(err, logstore.ErrTopicExists) {
			c.outcome(req, err)
		}
		left -= server.Number(config.NumPartitions)
	}
}

func (c *conn) createPartitions(req *kmsg.CreatePartitionsRequest) kmsg.Response {
	name := func(t kmsg.CreatePartitionsRequestTopic) string { return t.Topic }
	resp, twice, left := kmsg.NewPtrCreatePartitionsResponse(), repeated(req.Topics, name), int32(mostNewPartitions)
	for _, want := range whileWanted(c, distinct(req.Topics, name)) {
		added, err := c.planGrowth(&want)
		switch {
		case twice[want.Topic]:
			err = errTwice
		case err != nil:
		case added > left:
			err = errTooManyPartitions
		case !req.ValidateOnly:
			err, left = c.writer.GrowTopic(want.Topic, want.Count), left-added
		}
		t := kmsg.CreatePartitionsResponseTopic{Topic: want.Topic}
		if t.ErrorCode, t.ErrorMessage = c.outcome(req, err); errors.Is(err, logstore.ErrTopicExists) { // another client was quicker
			t.ErrorCode = kerr.InvalidPartitions.Code
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// planGrowth checks a new number of partitions, and returns how many that adds.
func (c *conn) planGrowth(want *kmsg.CreatePartitionsRequestTopic) (int32, error) {
	t, err := c.topicToChange(want.Topic)
	if err != nil {
		return 0, err
	}
	has := int32(len(t.Logs))
	switch {
	case want.Count <= has:
		return 0, refuse(kerr.InvalidPartitions, "%s has %d partitions, and can only get more: %d is not more", t.Name, has, want.Count)
	case len(want.Assignment) > 0 && len(want.Assignment) != int(want.Count-has):
		return 0, refuse(kerr.InvalidReplicaAssignment, "%s gets %d new partitions, but %d are assigned", t.Name, want.Count-has, len(want.Assignment))
	}
	for _, a := range want.Assignment {
		if err := c.checkReplicas(a.Replicas); err != nil {
			return 0, err
		}
	}
	return want.Count - has, nil
}
