package interop

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The numbers of records in the partitions of a cell. The referee writes a partition's records in as few batches as possible.
var (
	fewRecords        = []int{10, 10, 10}
	threeLargeBatches = []int{500, 500, 500}
	fiftyPartitions   = slices.Repeat([]int{30}, 50)
	// oneLongPartition needs several requests, one after the other.
	oneLongPartition = []int{1600, 10, 10}
	// longAndShort gives a writer several batches of one partition to keep in flight.
	longAndShort = []int{4000, 10, 10}
	// fullBatchAndMore begins with a batch just under 1 MiB, and a partition that is longer. The others fill a request only together.
	fullBatchAndMore = append([]int{1030, 2500}, slices.Repeat([]int{40}, 34)...)
)

const hostedValueBytes = 1000

// partitionOf returns the digits with which the values of a partition begin.
func partitionOf(value string) string { return value[:2] }

// values returns the values of a partition. They begin with the partition and the offset, in seven digits.
func (c *hostedCell) values(partition int) []string {
	var values []string
	for n := range c.sizes[partition] {
		number := fmt.Sprintf("%02d%05d", partition, n)
		values = append(values, number+strings.Repeat("x", hostedValueBytes-len(number)))
	}
	return values
}

// allValues returns the values of all partitions, which are sorted.
func (c *hostedCell) allValues() []string {
	var all []string
	for partition := range c.sizes {
		all = append(all, c.values(partition)...)
	}
	return all
}

// fill lets a referee write the cell's records to a topic.
func (c *hostedCell) fill(referee *kafkaClient, topic string) {
	timestamp := cmp.Or(c.dated, time.Now()) // the size of a batch depends on the differences
	var records []*kgo.Record
	for partition := range c.sizes {
		for _, value := range c.values(partition) {
			r := kgo.KeyStringRecord(value[:7], value)
			r.Topic = topic
			r.Partition = int32(partition)
			r.Timestamp = timestamp
			records = append(records, r)
		}
	}
	// Only the broker for backups takes a batch of 1 MiB.
	largest := int32(1 << 20)
	if referee.seeds[0] == c.brokers.strict.Addr() {
		largest = 1_000_000
	}
	referee.produce(records, kgo.ProducerBatchMaxBytes(largest), kgo.BrokerMaxWriteBytes(largest+10_000),
		kgo.MaxBufferedRecords(len(records)), kgo.DisableIdempotentWrite())
}

// createEmpty creates the cell's topic.
func (c *hostedCell) createEmpty() { c.createTopic(c.name, len(c.sizes), 1, nil) }

// createFilled creates the cell's topic with its records.
func (c *hostedCell) createFilled() {
	c.createEmpty()
	c.fill(c.kafkaClient, c.name)
}

// stored returns the values that the referee reads from each partition of a topic. It checks their timestamps.
func (c *hostedCell) stored(topic string) [][]string {
	c.t.Helper()
	var logs [][]string
	for _, log := range c.readLogs(topic) {
		var values []string
		for _, r := range log {
			if !c.dated.IsZero() && r.Timestamp != c.dated.UnixMilli() {
				c.t.Fatalf("%s has the timestamp %d, want %d", topic, r.Timestamp, c.dated.UnixMilli())
			}
			values = append(values, r.Value.s)
		}
		logs = append(logs, values)
	}
	return logs
}

// checkValues compares values. It prints only their digits.
func (c *hostedCell) checkValues(what string, got, want []string) {
	c.t.Helper()
	if slices.Equal(got, want) {
		return
	}
	n := 0
	for n < min(len(got), len(want)) && got[n] == want[n] {
		n++
	}
	c.t.Errorf("%s has %d records, want %d; from number %d on, got %.7q, want %.7q",
		what, len(got), len(want), n, got[n:min(n+3, len(got))], want[n:min(n+3, len(want))])
}

// checkPartitions checks that each partition of a topic has its records.
func (c *hostedCell) checkPartitions(topic string) {
	c.t.Helper()
	logs := c.stored(topic)
	if len(logs) != len(c.sizes) {
		c.t.Fatalf("%s has %d partitions, want %d", topic, len(logs), len(c.sizes))
	}
	for partition, got := range logs {
		c.checkValues(fmt.Sprint(topic, "-", partition), got, c.values(partition))
	}
}
