package serve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

func TestNewOffsetWithoutRoomHoldsUpNoOther(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 2)
	group := strings.Repeat("g", 30_000) // so a few hundred commits fill its room
	w := s.dial()
	commit := func(offset int64, numbers ...int32) kmsg.Response {
		topic := kmsg.OffsetCommitRequestTopic{Topic: "t"}
		for _, number := range numbers {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: number, Offset: offset})
		}
		req := &kmsg.OffsetCommitRequest{Version: 9, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{topic}}
		return ask[kmsg.Response](w, req)
	}
	checkValues(t, commit(1, 0), "ErrorCode", "[0]")
	var err error
	for i := int32(0); i < 1000 && err == nil; i++ {
		err = s.source.Commit(group, commitMap{naming.TopicPartition{Topic: "u", Partition: i}: {}})
	}
	if !errors.Is(err, coordinator.ErrNoRoom) {
		t.Fatalf("the room isn't full: %v", err)
	}

	checkValues(t, commit(2, 0, 1), "ErrorCode", fmt.Sprint([]int16{0, kerr.InvalidCommitOffsetSize.Code}))
	fetch := &kmsg.OffsetFetchRequest{Version: 7, Group: group, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0, 1}}}}
	checkValues(t, ask[kmsg.Response](w, fetch), "Offset", "[2 -1]")
}

func TestLeaderEpochOfCommit(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 2)
	dir := s.source.Info().LogDirs[0]
	commit := &kmsg.OffsetCommitRequest{Version: 9, Group: "g", Generation: -1}
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: 70}}}}
	ask[kmsg.Response](s.dial(), commit)
	p := s.transactional("p", time.Minute)
	inTransaction := &kmsg.TxnOffsetCommitRequest{
		Version: 5, TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Group: "g", Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: 1, LeaderEpoch: 80}}},
		},
	}
	ask[kmsg.Response](p.wire, inTransaction)
	checkCode(t, "EndTxn", p.end(true), nil)
	check := func(want string) {
		t.Helper()
		checkValues(t, ask[kmsg.Response](s.dial(), &kmsg.OffsetFetchRequest{Version: 7, Group: "g"}), "LeaderEpoch", want)
	}
	check("[70 80]")
	time.Sleep(time.Millisecond) // so the commits are older than the next server
	s = s.restart()
	check("[70 80]")
	s.close()

	// A disk that is only read, or was a broker's, may have an older replica than the group has read.
	s = start(t, Options{}, dir)
	check("[-1 -1]")
	s.close()
	if err := os.Remove(filepath.Join(dir, layout.MarkerFile)); err != nil {
		t.Fatal(err)
	}
	teststore.Close(t, teststore.Open(t, dir, logstore.Options{Adopt: true}))
	s = startWith(t, Options{}, logstore.Options{}, dir)
	ask[kmsg.Response](s.dial(), commit)
	check("[70 -1]")
}
