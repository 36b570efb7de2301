package serve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
)

// withoutCommitsOf returns a broker's disk, and another one to which it has moved a group's partition of __consumer_offsets.
func withoutCommitsOf(t *testing.T, group string) (disk, other string) {
	disk = fixture.Unpack(t, "logs")
	other = t.TempDir()
	const partitions = 4
	name := fmt.Sprint(naming.GroupsTopic, "-", coordinator.PartitionFor(group, partitions))
	if err := os.Rename(filepath.Join(disk, name), filepath.Join(other, name)); err != nil {
		t.Fatal(err)
	}
	return disk, other
}

// If a disk lacks a group's partition of __consumer_offsets, only the group's new commits are known.
func TestCommitsOnAnotherDisk(t *testing.T) {
	const topic = "codec-none" // it has two partitions
	disk, other := withoutCommitsOf(t, "g")
	// fetch checks the answer for some partitions, or for all that have commits.
	fetch := func(s *testServer, group string, want error, partitions ...int32) {
		t.Helper()
		old := &kmsg.OffsetFetchRequest{Version: 7, Group: group}
		wanted := kmsg.OffsetFetchRequestGroup{Group: group, MemberEpoch: -1}
		if partitions != nil {
			old.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: partitions}}
			wanted.Topics = []kmsg.OffsetFetchRequestGroupTopic{{TopicID: s.topicID(topic), Partitions: partitions}}
		}
		checkCode(t, "version 7", ask[*kmsg.OffsetFetchResponse](s.dial(), old).ErrorCode, want)
		newest := &kmsg.OffsetFetchRequest{Version: 10, Groups: []kmsg.OffsetFetchRequestGroup{wanted}}
		checkCode(t, "version 10", ask[*kmsg.OffsetFetchResponse](s.dial(), newest).Groups[0].ErrorCode, want)
	}
	s := start(t, Options{}, disk)
	commit := func(partition int32) {
		t.Helper()
		if err := s.source.Commit("g", commitMap{{Topic: topic, Partition: partition}: {Offset: 1}}); err != nil {
			t.Fatal(err)
		}
	}
	fetch(s, "g", kerr.UnknownServerError, 0)
	fetch(s, "g", kerr.UnknownServerError)
	fetch(s, "h", nil, 0) // the disk has its partition
	s.awaitLog("other brokers' disks as well, or give --accept-loss")

	commit(0)
	fetch(s, "g", nil, 0)
	fetch(s, "g", kerr.UnknownServerError, 0, 1)
	fetch(s, "g", kerr.UnknownServerError)
	commit(1)
	fetch(s, "g", nil, 0, 1)
	fetch(s, "g", nil)

	fetch(start(t, Options{}, disk, other), "g", nil, 0)
	fetch(startWith(t, Options{}, logstore.Options{ReadOnly: true, AcceptLoss: true}, disk), "g", nil, 0)
}

// A consumer reports that error, and doesn't begin where auto.offset.reset says.
func TestConsumerWithCommitsOnAnotherDisk(t *testing.T) {
	disk, _ := withoutCommitsOf(t, "g")
	s := start(t, Options{}, disk)
	for name, protocol := range map[string]kgo.Opt{
		"classic":  kgo.Balancers(kgo.RangeBalancer()),
		"consumer": kgo.ServerSideBalancer(),
	} {
		client := s.client(protocol, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("codec-none"))
		fetches := client.PollFetches(t.Context())
		if !errors.Is(fetches.Err(), kerr.UnknownServerError) || fetches.NumRecords() > 0 {
			t.Errorf("%s: got %d records, %v", name, fetches.NumRecords(), fetches.Err())
		}
		client.Close()
	}
}
