package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
)

// timeoutMillis is so long that no session ends during a run.
const timeoutMillis = 300_000

// sender sends the requests of many groups or producers through one client.
type sender struct {
	*kgo.Client
	topicID [16]byte
}

func crowd(addr, kind, count string) error {
	ctx := context.Background()
	n, err := strconv.Atoi(count)
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return err
	}
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(ctx, topic)
	if err != nil {
		return err
	}
	s := sender{client, topics[topic].ID}
	add := map[string]func(context.Context) error{"classic": s.addClassic, "consumer": s.addConsumer, "producers": s.addProducer}[kind]
	if add == nil {
		return fmt.Errorf("unknown kind %q", kind)
	}
	for i := range n {
		if err := add(ctx); err != nil {
			return fmt.Errorf("%s, number %d: %w", kind, i, err)
		}
	}
	return nil
}

func (s sender) addClassic(ctx context.Context) error {
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{topic}}
	join := &kmsg.JoinGroupRequest{
		Group: rand.Text(), SessionTimeoutMillis: timeoutMillis, RebalanceTimeoutMillis: timeoutMillis, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	}
	joined, err := join.RequestWith(ctx, s)
	if err == nil && joined.ErrorCode == kerr.MemberIDRequired.Code {
		join.MemberID = joined.MemberID
		joined, err = join.RequestWith(ctx, s)
	}
	if err != nil {
		return err
	}
	sync := &kmsg.SyncGroupRequest{
		Group: join.Group, Generation: joined.Generation, MemberID: joined.MemberID, ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
	}
	synced, err := sync.RequestWith(ctx, s)
	if err != nil {
		return err
	}
	if code := cmp.Or(joined.ErrorCode, synced.ErrorCode); code != 0 {
		return kerr.ErrorForCode(code)
	}
	return s.commit(ctx, join.Group, joined.MemberID, joined.Generation)
}

func (s sender) addConsumer(ctx context.Context) error {
	join := &kmsg.ConsumerGroupHeartbeatRequest{
		Group: rand.Text(), MemberID: rand.Text(), RebalanceTimeoutMillis: timeoutMillis,
		SubscribedTopicNames: []string{topic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	joined, err := join.RequestWith(ctx, s)
	if err != nil {
		return err
	}
	if joined.ErrorCode != 0 {
		return kerr.ErrorForCode(joined.ErrorCode)
	}
	return s.commit(ctx, join.Group, join.MemberID, joined.MemberEpoch)
}

func (s sender) commit(ctx context.Context, group, member string, generation int32) error {
	req := &kmsg.OffsetCommitRequest{Group: group, MemberID: member, Generation: generation}
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, TopicID: s.topicID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}}
	resp, err := req.RequestWith(ctx, s)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func (s sender) addProducer(ctx context.Context) error {
	producer, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, s)
	if err != nil {
		return err
	}
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{Producer: &batch.Producer{ID: producer.ProducerID, Epoch: producer.ProducerEpoch}})
	b.Append(time.Now().UnixMilli(), nil, []byte("job"), nil)
	records, err := b.Finish()
	if err := errors.Join(err, kerr.ErrorForCode(producer.ErrorCode)); err != nil {
		return err
	}
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: timeoutMillis}
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: s.topicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}}
	resp, err := req.RequestWith(ctx, s.SeedBrokers()[0])
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
