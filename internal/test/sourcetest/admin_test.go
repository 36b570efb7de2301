package sourcetest

import (
	"errors"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

func testTopics(s *site) {
	s.fails(s.CreateTopic(s.ctx, "a/b", 1, nil), layout.ErrInvalidTopic)
	s.fails(s.CreateTopic(s.ctx, s.topic, 1, map[string]string{"retention.ms": "soon"}), config.ErrInvalidConfig)
	is(s, false)(s.listed(s.TopicNames(s.ctx)))

	s.create(2)
	s.fails(s.CreateTopic(s.ctx, s.topic, 1, nil), logstore.ErrTopicExists)
	is(s, true)(s.listed(s.TopicNames(s.ctx)))
	before, err := s.Topic(s.ctx, s.topic)
	is(s, []int32{0, 1})(before.Partitions, err)

	s.must(s.GrowTopic(s.ctx, s.topic, 4))
	after, err := s.Topic(s.ctx, s.topic)
	is(s, []int32{0, 1, 2, 3})(after.Partitions, err)
	if after.Name != s.topic || after.ID == "" || after.ID != before.ID {
		s.t.Errorf("the topic was %+v, and is %+v", before, after)
	}

	s.must(s.DeleteTopic(s.ctx, s.topic))
	is(s, false)(s.listed(s.TopicNames(s.ctx)))
	s.fails(errorOf(s.Topic(s.ctx, s.topic)), logstore.ErrUnknownTopic)
}

func testConfig(s *site) {
	type values = map[string]string
	s.create(1)
	valid, invalid := values{"flush.ms": "7"}, values{"flush.ms": "7", "segment.ms": "soon"}
	s.must(s.CheckConfig(s.ctx, s.topic, valid))
	s.fails(s.CheckConfig(s.ctx, s.topic, invalid), config.ErrInvalidConfig)
	s.fails(s.Configure(s.ctx, s.topic, invalid), config.ErrInvalidConfig)
	is(s, values{"retention.ms": "-1"})(s.TopicConfig(s.ctx, s.topic))

	s.must(s.Configure(s.ctx, s.topic, valid))
	is(s, values{"retention.ms": "-1", "flush.ms": "7"})(s.TopicConfig(s.ctx, s.topic))
	all, err := s.EffectiveConfig(s.ctx, s.topic)
	is(s, config.Value{Value: "7", Source: config.SourceTopic})(all["flush.ms"], err)
	is(s, config.Value{Value: "delete", Source: config.SourceDefault})(all["cleanup.policy"], err)

	s.must(s.Configure(s.ctx, s.topic, values{"flush.ms": ""}))
	is(s, values{"retention.ms": "-1"})(s.TopicConfig(s.ctx, s.topic))
}

func testUnknownTopic(s *site) {
	s.create(1)
	s.fails(errorOf(s.Log(s.ctx, s.tp(1))), logstore.ErrUnknownTopic)
	change := map[string]string{"flush.ms": "7"}
	for i, name := range []string{s.topic + "-missing", "..", "../" + s.topic} {
		tp := naming.TopicPartition{Topic: name}
		for call, err := range map[string]error{
			"Topic":           errorOf(s.Topic(s.ctx, name)),
			"TopicConfig":     errorOf(s.TopicConfig(s.ctx, name)),
			"EffectiveConfig": errorOf(s.EffectiveConfig(s.ctx, name)),
			"Configure":       s.Configure(s.ctx, name, change),
			"GrowTopic":       s.GrowTopic(s.ctx, name, 3),
			"DeleteTopic":     s.DeleteTopic(s.ctx, name),
			"Log":             errorOf(s.Log(s.ctx, tp)),
			"Newest":          errorOf(s.Newest(s.ctx, tp)),
			"CommitOffsets":   s.CommitOffsets(s.ctx, s.topic, offsets{tp: 0}),
		} {
			if !errors.Is(err, logstore.ErrUnknownTopic) && (i == 0 || !errors.Is(err, layout.ErrInvalidTopic)) {
				s.t.Errorf("%s of %s: %v", call, name, err)
			}
		}
	}
}

type offsets = map[naming.TopicPartition]int64

func testGroups(s *site) {
	s.create(2)
	s.produce(0, 1, 2, 3)
	group := s.topic
	committed := func(group string) (offsets, error) { return source.CommittedOffsets(s.ctx, s, group) }
	s.fails(errorOf(committed(group)), groups.ErrUnknownGroup)
	s.fails(s.DeleteOffsets(s.ctx, group), groups.ErrUnknownGroup)
	s.fails(s.CommitOffsets(s.ctx, group, offsets{s.tp(0): 4}), partition.ErrOffsetOutOfRange)
	is(s, false)(s.listed(s.Groups(s.ctx)))

	for _, group := range []string{group + "/é 100%", group + ".", group} { // as files, they have another order
		s.must(s.CommitOffsets(s.ctx, group, offsets{s.tp(0): 3, s.tp(1): 0}))
		is(s, offsets{s.tp(0): 3, s.tp(1): 0})(committed(group))
	}
	is(s, true)(s.listed(s.Groups(s.ctx)))
	if members, err := s.Members(s.ctx, group); len(members) > 0 || err != nil && !errors.Is(err, source.ErrMembersUnknown) {
		s.t.Errorf("the members are %v, %v", members, err)
	}

	s.must(s.DeleteOffsets(s.ctx, group, s.tp(1)))
	s.fails(s.DeleteOffsets(s.ctx, group, s.tp(1)), groups.ErrUnknownGroup)
	is(s, offsets{s.tp(0): 3})(committed(group))
	s.must(s.DeleteOffsets(s.ctx, group))
	s.fails(errorOf(committed(group)), groups.ErrUnknownGroup)
	is(s, false)(s.listed(s.Groups(s.ctx)))
}

func testReadOnly(s *site) {
	s.create(1)
	s.produce(0, 1)
	s.must(s.CommitOffsets(s.ctx, s.topic, offsets{s.tp(0): 1}))
	s.Source = s.open(true)
	for call, err := range map[string]error{
		"CreateTopic":   s.CreateTopic(s.ctx, s.topic+"-new", 1, nil),
		"GrowTopic":     s.GrowTopic(s.ctx, s.topic, 2),
		"Configure":     s.Configure(s.ctx, s.topic, map[string]string{"flush.ms": "7"}),
		"DeleteRecords": errorOf(s.log(0).DeleteRecords(s.ctx, 1)),
		"CommitOffsets": s.CommitOffsets(s.ctx, s.topic, offsets{s.tp(0): 0}),
		"DeleteOffsets": s.DeleteOffsets(s.ctx, s.topic),
		"DeleteTopic":   s.DeleteTopic(s.ctx, s.topic),
	} {
		if !errors.Is(err, partition.ErrReadOnly) {
			s.t.Errorf("%s: %v", call, err)
		}
	}
	is(s, [2]int64{0, 1})(s.bounds(0))
	is(s, offsets{s.tp(0): 1})(source.CommittedOffsets(s.ctx, s, s.topic))
}
