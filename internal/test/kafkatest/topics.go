package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
)

// Admin changes the topics of a broker or a cluster. The controller confirms a change before the brokers have applied it,
// so each method also waits for these. If a method fails, the test fails.
type Admin struct {
	tb    testing.TB
	addrs []string
}

// NewAdmin returns an Admin for the brokers at some addresses. All of them must be running.
func NewAdmin(tb testing.TB, addrs ...string) Admin { return Admin{tb, addrs} }

// retry repeats an attempt until it succeeds. Each gets a new client, which has no old metadata.
func (a Admin) retry(attempt func(context.Context, *kgo.Client) error) {
	a.tb.Helper()
	const timeout = 30 * time.Second
	fixture.Until(a.tb, func() error {
		client, err := kgo.NewClient(kgo.SeedBrokers(a.addrs...))
		if err != nil {
			a.tb.Fatal(err)
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		if err = attempt(ctx, client); err != nil {
			time.Sleep(pollInterval)
		}
		return err
	})
}

// ignore returns nil if err is target. A request can fail because an earlier attempt has succeeded.
func ignore(err, target error) error {
	if errors.Is(err, target) {
		return nil
	}
	return err
}

// CreateTopic creates a topic, and waits until its leaders answer.
func (a Admin) CreateTopic(topic string, partitions int, replicas int16, config map[string]string) {
	a.tb.Helper()
	values := map[string]*string{}
	for key, value := range config {
		values[key] = &value
	}
	a.retry(func(ctx context.Context, c *kgo.Client) error {
		_, err := kadm.NewClient(c).CreateTopic(ctx, int32(partitions), replicas, values, topic)
		return ignore(err, kerr.TopicAlreadyExists)
	})
	a.waitForLeaders(topic, partitions)
}

// GrowTopic adds partitions to a topic until it has the given number, and waits until their leaders answer.
func (a Admin) GrowTopic(topic string, partitions int) {
	a.tb.Helper()
	a.retry(func(ctx context.Context, c *kgo.Client) error {
		responses, err := kadm.NewClient(c).UpdatePartitions(ctx, partitions, topic)
		return errors.Join(err, ignore(responses.Error(), kerr.InvalidPartitions))
	})
	a.waitForLeaders(topic, partitions)
}

// DeleteTopic deletes a topic, and waits until no broker has it.
func (a Admin) DeleteTopic(topic string) {
	a.tb.Helper()
	a.retry(func(ctx context.Context, c *kgo.Client) error {
		_, err := kadm.NewClient(c).DeleteTopic(ctx, topic)
		return ignore(err, kerr.UnknownTopicOrPartition)
	})
	a.WaitForPartitions(topic, "no partitions", func(all []Partition) bool { return len(all) == 0 })
}

// SetConfig sets keys in the configuration of a topic, and waits until each broker has them.
func (a Admin) SetConfig(topic string, config map[string]string) {
	a.tb.Helper()
	var changes []kadm.AlterConfig
	for key, value := range config {
		changes = append(changes, kadm.AlterConfig{Name: key, Value: &value})
	}
	a.retry(func(ctx context.Context, c *kgo.Client) error {
		responses, err := kadm.NewClient(c).AlterTopicConfigs(ctx, changes, topic)
		if err != nil {
			return err
		}
		return responses[0].Err
	})
	a.waitForEach(func(ctx context.Context, b *kgo.Broker) error {
		request := kmsg.NewPtrDescribeConfigsRequest()
		request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}}
		response, err := request.RequestWith(ctx, b)
		if err != nil {
			return err
		}
		got := map[string]string{}
		for _, key := range response.Resources[0].Configs {
			if key.Source == kmsg.ConfigSourceDynamicTopicConfig && key.Value != nil {
				got[key.Name] = *key.Value
			}
		}
		for key, value := range config {
			if got[key] != value && !sameNumber(got[key], value) {
				return fmt.Errorf("%s has the configuration %v, want %v", topic, got, config)
			}
		}
		return nil
	})
}

// sameNumber reports whether two texts are the same number. A broker describes the ratio 0 as 0.0.
func sameNumber(a, b string) bool {
	var x, y float64
	n, _ := fmt.Sscan(a+" "+b, &x, &y) // n shows an error
	return n == 2 && x == y
}

// Partition is what a broker's metadata says about a partition.
type Partition = kmsg.MetadataResponseTopicPartition

// WaitForPartitions waits until the metadata of each broker meets a condition, which want describes.
func (a Admin) WaitForPartitions(topic, want string, ok func([]Partition) bool) {
	a.tb.Helper()
	a.waitForEach(func(ctx context.Context, b *kgo.Broker) error {
		request := kmsg.NewPtrMetadataRequest()
		request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		response, err := request.RequestWith(ctx, b)
		if err == nil && !ok(response.Topics[0].Partitions) {
			return fmt.Errorf("%s has the partitions %+v, want %s", topic, response.Topics[0].Partitions, want)
		}
		return err
	})
}

// waitForEach waits until check returns nil for each broker.
func (a Admin) waitForEach(check func(context.Context, *kgo.Broker) error) {
	a.tb.Helper()
	a.retry(func(ctx context.Context, c *kgo.Client) (err error) {
		for _, b := range c.SeedBrokers() {
			err = errors.Join(err, check(ctx, b))
		}
		return err
	})
}

// waitForLeaders also asks for offsets, because a broker updates its metadata before it creates the logs.
func (a Admin) waitForLeaders(topic string, partitions int) {
	a.tb.Helper()
	a.WaitForPartitions(topic, fmt.Sprint(partitions), func(all []Partition) bool { return len(all) == partitions })
	a.retry(func(ctx context.Context, c *kgo.Client) error {
		ends, err := kadm.NewClient(c).ListEndOffsets(ctx, topic)
		if err = errors.Join(err, ends.Error()); err == nil && len(ends[topic]) != partitions {
			return fmt.Errorf("%s has the offsets of %d partitions, want %d", topic, len(ends[topic]), partitions)
		}
		return err
	})
}
