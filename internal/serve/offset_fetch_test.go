package serve

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// If a disk lacks a group's partition of __consumer_offsets, only the group's new commits are known.
func TestCommitsOnAnotherDisk(t *testing.T) {
	const topic = "codec-none" // it has two partitions
	disk := fixture.Unpack(t, "logs")
	other := t.TempDir()
	count := int32(len(start(t, Options{}, disk).source.Catalog(true).ByName[layout.GroupsTopic].Logs))
	name := fmt.Sprint(layout.GroupsTopic, "-", coordinator.PartitionFor("g", count))
	if err := os.Rename(filepath.Join(disk, name), filepath.Join(other, name)); err != nil {
		t.Fatal(err)
	}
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
