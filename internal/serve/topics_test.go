package serve

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/groups"
)

// partitionCounts returns the topics that a client is told, as name:partitions.
func (s *testServer) partitionCounts() string {
	s.tb.Helper()
	var all []string
	for _, t := range ask[*kmsg.MetadataResponse](s.dial(), &kmsg.MetadataRequest{Version: 12}).Topics {
		all = append(all, fmt.Sprint(text(t.Topic), ":", len(t.Partitions)))
	}
	return strings.Join(all, " ")
}

func TestCreateTopics(t *testing.T) {
	s := startStore(t, Options{}, "num.partitions=3")
	s.createTopic("a.b", 1)
	type topic = kmsg.CreateTopicsRequestTopic
	plain := func(name string, partitions int32, replicas int16) topic {
		return topic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicas}
	}
	with := func(name, key string, value *string) topic {
		return topic{Topic: name, NumPartitions: 1, ReplicationFactor: 1, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: key, Value: value}}}
	}
	assigned := func(name string, partition int32, replicas ...int32) topic {
		return topic{Topic: name, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: partition, Replicas: replicas}}}
	}
	tests := []struct {
		topic topic
		want  error
	}{
		{plain("default", -1, -1), nil},
		{plain("two", 2, 1), nil},
		{with("compact", "cleanup.policy", new(" compact")), nil},
		{assigned("assigned", 0, 1), nil},
		{plain("a.b", 1, 1), kerr.TopicAlreadyExists},
		{plain("a_b", 1, 1), kerr.InvalidTopicException},
		{plain("../x", 1, 1), kerr.InvalidTopicException},
		{plain(strings.Repeat("x", 30_000), 1, 1), kerr.InvalidTopicException},
		{plain(naming.GroupsTopic, 1, 1), kerr.InvalidTopicException},
		{plain("none", 0, 1), kerr.InvalidPartitions},
		{plain("huge", 10_001, 1), kerr.PolicyViolation},
		{plain("three", 1, 3), kerr.InvalidReplicationFactor},
		{with("key", "retention", new("1")), kerr.InvalidConfig},
		{with("value", "retention.ms", new("x")), kerr.InvalidConfig},
		{with("tiered", "remote.storage.enable", new("true")), kerr.InvalidConfig},
		{with("untiered", "remote.storage.enable", new("False")), nil},
		{with("null", "retention.ms", nil), kerr.InvalidConfig},
		{assigned("gap", 1, 1), kerr.InvalidReplicaAssignment},
		{assigned("node", 0, 1, 2), kerr.InvalidReplicaAssignment},
		{plain("twice", 1, 1), kerr.InvalidRequest},
	}
	req := &kmsg.CreateTopicsRequest{Version: 7}
	for _, test := range tests {
		req.Topics = append(req.Topics, test.topic)
	}
	req.Topics = append(req.Topics, plain("twice", 2, 1))
	for _, want := range []string{"a.b:1", "a.b:1 assigned:1 compact:1 default:3 two:2 untiered:1"} {
		req.ValidateOnly = want == "a.b:1"
		answers := ask[*kmsg.CreateTopicsResponse](s.dial(), req).Topics
		for i, test := range tests {
			checkCode(t, fmt.Sprintf("%.20s", test.topic.Topic), answers[i].ErrorCode, test.want)
		}
		if got := s.partitionCounts(); got != want || answers[0].NumPartitions != 3 || (answers[0].TopicID == [16]byte{}) != req.ValidateOnly {
			t.Errorf("the topics are %s, want %s; the first answer is %+v", got, want, answers[0])
		}
	}
}

func TestAutoCreateTopics(t *testing.T) {
	for enabled, want := range map[string]string{"true": "a.b:2 old:2", "false": ""} {
		s := startStore(t, Options{}, "num.partitions=2", "auto.create.topics.enable="+enabled)
		find := func(version int16, allow bool, name string) int16 {
			req := &kmsg.MetadataRequest{Version: version, AllowAutoTopicCreation: allow, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
			return ask[*kmsg.MetadataResponse](s.dial(), req).Topics[0].ErrorCode
		}
		checkCode(t, "a consumer", find(12, false, "read"), kerr.UnknownTopicOrPartition)
		checkCode(t, "an internal topic", find(12, true, naming.TransactionsTopic), kerr.UnknownTopicOrPartition)
		checkCode(t, "an invalid name", find(12, true, "a/b"), kerr.InvalidTopicException)
		if created := find(12, true, "a.b") == 0 && find(3, false, "old") == 0; created {
			checkCode(t, "a name that collides", find(12, true, "a_b"), kerr.InvalidTopicException)
		}
		if got := s.partitionCounts(); got != want {
			t.Errorf("%s: the topics are %q, want %q", enabled, got, want)
		}
	}
}

// TestChangesOfTheStoreShowAtOnce changes topics as a mount does.
func TestChangesOfTheStoreShowAtOnce(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("b", 1)
	teststore.Produce(t, s.partition("b-0"), "old")
	for _, step := range []struct {
		change func() error
		want   string
	}{
		{func() error { return s.writer.CreateTopic("a", 2, nil) }, "a:2 b:1"},
		{func() error { return s.writer.GrowTopic("b", 3) }, "a:2 b:3"},
		{func() error { return errors.Join(s.writer.DeleteTopic("b"), s.writer.CreateTopic("b", 1, nil)) }, "a:2 b:1"},
		{func() error { return s.writer.DeleteTopic("a") }, "b:1"},
	} {
		if err, got := step.change(), s.partitionCounts(); err != nil || got != step.want {
			t.Fatalf("the topics are %s, want %s: %v", got, step.want, err)
		}
	}
	if got := s.dial().fetch(fetchRequest("b", 0)); got.ErrorCode != 0 || got.HighWatermark != 0 || len(s.source.Catalog(false).ByID) != 1 {
		t.Errorf("the new topic b: %+v", got)
	}
}

func TestGrowTopics(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 2)
	for _, test := range []struct {
		topic    kmsg.CreatePartitionsRequestTopic
		validate bool
		want     error
	}{
		{kmsg.CreatePartitionsRequestTopic{Topic: "t", Count: 9}, true, nil},
		{kmsg.CreatePartitionsRequestTopic{Topic: "t", Count: 4}, false, nil},
		{kmsg.CreatePartitionsRequestTopic{Topic: "t", Count: 4}, false, kerr.InvalidPartitions},
		{kmsg.CreatePartitionsRequestTopic{Topic: "t", Count: 20_000}, false, kerr.PolicyViolation},
		{kmsg.CreatePartitionsRequestTopic{Topic: "u", Count: 4}, false, kerr.UnknownTopicOrPartition},
		{kmsg.CreatePartitionsRequestTopic{Topic: "t", Count: 5, Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: []int32{2}}}}, false, kerr.InvalidReplicaAssignment},
	} {
		req := &kmsg.CreatePartitionsRequest{Version: 3, ValidateOnly: test.validate, Topics: []kmsg.CreatePartitionsRequestTopic{test.topic}}
		checkCode(t, fmt.Sprint(test.topic), ask[*kmsg.CreatePartitionsResponse](s.dial(), req).Topics[0].ErrorCode, test.want)
	}
	if got := s.partitionCounts(); got != "t:4" {
		t.Errorf("the topics are %s", got)
	}
}

func TestConfigureTopics(t *testing.T) {
	const throttled = "leader.replication.throttled.replicas"
	s := startStore(t, Options{})
	s.createTopic("t", 1, "segment.ms=5000")
	admin := kadm.NewClient(s.client())
	change := func(op kadm.IncrementalOp, key, value string) []kadm.AlterConfig {
		return []kadm.AlterConfig{{Op: op, Name: key, Value: &value}}
	}
	for _, step := range []struct {
		call    func(context.Context, []kadm.AlterConfig, ...string) (kadm.AlterConfigsResponses, error)
		changes []kadm.AlterConfig
		err     error
		want    string
	}{
		{admin.ValidateAlterTopicConfigs, change(kadm.SetConfig, "retention.ms", "1"), nil, "segment.ms=5000"},
		{admin.AlterTopicConfigs, change(kadm.SetConfig, "retention.ms", "soon"), kerr.InvalidConfig, "segment.ms=5000"},
		{admin.AlterTopicConfigs, change(kadm.SetConfig, "segment.ms", ""), kerr.InvalidConfig, "segment.ms=5000"},
		{admin.AlterTopicConfigs, change(kadm.AppendConfig, "segment.ms", "1"), kerr.InvalidConfig, "segment.ms=5000"},
		{admin.AlterTopicConfigs, change(kadm.AppendConfig, "cleanup.policy", "COMPACT"), kerr.InvalidConfig, "segment.ms=5000"},
		{admin.AlterTopicConfigs, change(kadm.AppendConfig, "cleanup.policy", "compact"), nil, "cleanup.policy=delete,compact segment.ms=5000"},
		{admin.AlterTopicConfigs, change(kadm.SubtractConfig, "cleanup.policy", "delete"), nil, "cleanup.policy=compact segment.ms=5000"},
		{admin.AlterTopicConfigs, change(kadm.DeleteConfig, "segment.ms", ""), nil, "cleanup.policy=compact"},
		{admin.AlterTopicConfigs, change(kadm.SetConfig, "remote.storage.enable", "true"), kerr.InvalidConfig, "cleanup.policy=compact"},
		{admin.AlterTopicConfigs, change(kadm.AppendConfig, throttled, "0:1"), nil, "cleanup.policy=compact " + throttled + "=0:1"},
		{admin.AlterTopicConfigs, change(kadm.SetConfig, throttled, ""), nil, "cleanup.policy=compact"},
		{admin.ValidateAlterTopicConfigsState, change(kadm.SetConfig, "flush.messages", "0"), kerr.InvalidConfig, "cleanup.policy=compact"},
		{admin.AlterTopicConfigsState, change(kadm.SetConfig, "flush.messages", "1"), nil, "flush.messages=1"},
	} {
		answers, err := step.call(t.Context(), step.changes, "t")
		described, unread := admin.DescribeTopicConfigs(t.Context(), "t")
		if err := errors.Join(err, unread); err != nil {
			t.Fatal(err)
		}
		var own []string
		for _, key := range described[0].Configs {
			if key.Source == kmsg.ConfigSourceDynamicTopicConfig {
				own = append(own, key.Key+"="+key.MaybeValue())
			}
		}
		if got := strings.Join(own, " "); got != step.want || !errors.Is(answers[0].Err, step.err) {
			t.Errorf("%s: got %s and %v, want %s and %v", step.changes[0].Name, got, answers[0].Err, step.want, step.err)
		}
	}
	if answers, err := admin.AlterBrokerConfigs(t.Context(), change(kadm.SetConfig, "num.partitions", "2"), nodeID); err != nil || !strings.Contains(answers[0].ErrMessage, "--config") {
		t.Errorf("a broker's configuration: %+v, %v", answers, err)
	}
}

func TestDeleting(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		s := startStore(t, Options{AllowDelete: allowed})
		s.createTopic("t", 1)
		s.createTopic("u", 1)
		teststore.Produce(t, s.partition("t-0"), "a", "b")
		commits := map[naming.TopicPartition]groups.Committed{{Topic: "t"}: {Offset: 1}, {Topic: "u"}: {}}
		if err := errors.Join(s.source.Commit("g", commits), s.source.Commit("h", commits)); err != nil {
			t.Fatal(err)
		}
		w := s.dial()
		check := func(what string, got int16, refused *kerr.Error) {
			if allowed {
				checkCode(t, what, got, nil)
			} else {
				checkCode(t, what, got, refused)
			}
		}
		records := &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}}}}}
		check("records", ask[*kmsg.DeleteRecordsResponse](w, records).Topics[0].Partitions[0].ErrorCode, kerr.PolicyViolation)
		check("offsets", ask[*kmsg.OffsetDeleteResponse](w, offsetDelete("g", "t")).ErrorCode, kerr.GroupAuthorizationFailed)
		check("group", ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Groups: []string{"h"}}).Groups[0].ErrorCode, kerr.GroupAuthorizationFailed)
		g, _ := s.source.Group("g")
		names, _ := s.source.Groups()
		byID := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: s.source.Catalog(false).ByName["u"].ID}}}
		check("topic", ask[*kmsg.DeleteTopicsResponse](w, byID).Topics[0].ErrorCode, kerr.TopicDeletionDisabled)
		others := ask[*kmsg.DeleteTopicsResponse](w, &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{naming.GroupsTopic, "none"}}).Topics
		checkCode(t, "an internal topic", others[0].ErrorCode, kerr.InvalidTopicException)
		checkCode(t, "an unknown topic", others[1].ErrorCode, kerr.UnknownTopicOrPartition)
		got := fmt.Sprint(s.partitionCounts(), " ", s.partition("t-0").LogStartOffset(), len(g), names, s.log.Count("--allow-delete"))
		if want := map[bool]string{false: "__consumer_offsets:1 t:1 u:1 0 2 [g h] 4", true: "__consumer_offsets:1 t:1 1 1 [g] 0"}[allowed]; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func offsetDelete(group string, topics ...string) *kmsg.OffsetDeleteRequest {
	req := &kmsg.OffsetDeleteRequest{Group: group}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.OffsetDeleteRequestTopic{Topic: name, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}})
	}
	return req
}

func TestGroupWithMembersKeepsItsOffsets(t *testing.T) {
	s := startStore(t, Options{AllowDelete: true})
	s.createTopic("read", 1)
	s.createTopic("former", 1)
	teststore.Produce(t, s.partition("read-0"), "a")
	if err := s.source.Commit("g", map[naming.TopicPartition]groups.Committed{{Topic: "read"}: {}, {Topic: "former"}: {}}); err != nil {
		t.Fatal(err)
	}
	consume(t, s.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("read"), kgo.DisableAutoCommit()), 1)
	w := s.dial()
	deleted := ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Groups: []string{"g", "none"}}).Groups
	checkCode(t, "the group", deleted[0].ErrorCode, kerr.NonEmptyGroup)
	checkCode(t, "an unknown group", deleted[1].ErrorCode, kerr.GroupIDNotFound)
	checkCode(t, "its offsets", ask[*kmsg.OffsetDeleteResponse](w, offsetDelete("none", "read")).ErrorCode, kerr.GroupIDNotFound)
	checkCode(t, "the topic it reads", ask[*kmsg.OffsetDeleteResponse](w, offsetDelete("g", "read")).Topics[0].Partitions[0].ErrorCode, kerr.GroupSubscribedToTopic)
	checkCode(t, "another topic", ask[*kmsg.OffsetDeleteResponse](w, offsetDelete("g", "former")).Topics[0].Partitions[0].ErrorCode, nil)
	if left, err := s.source.Group("g"); fmt.Sprint(source.SortedPartitions(left)) != "[read-0]" {
		t.Errorf("the commits are %v, %v", left, err)
	}
}

// TestNegativeOffsetsAreKept does what KafkaJS does to reset a group to the earliest offset.
func TestNegativeOffsetsAreKept(t *testing.T) {
	s := startStore(t, Options{AllowDelete: true})
	s.createTopic("t", 1)
	if err := s.source.Commit("g", map[naming.TopicPartition]groups.Committed{{Topic: "t"}: {Offset: -2}}); err != nil {
		t.Fatal(err)
	}
	if got := ask[*kmsg.OffsetFetchResponse](s.dial(), &kmsg.OffsetFetchRequest{Version: 7, Group: "g"}).Topics; len(got) != 1 || got[0].Partitions[0].Offset != -2 {
		t.Errorf("got %+v", got)
	}
	checkCode(t, "its deletion", ask[*kmsg.OffsetDeleteResponse](s.dial(), offsetDelete("g", "t")).ErrorCode, nil)
}
