package serve

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore"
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
		err = s.source.Commit(group, commitMap{logstore.TopicPartition{Topic: "u", Partition: i}: {}})
	}
	if !errors.Is(err, coordinator.ErrNoRoom) {
		t.Fatalf("the room isn't full: %v", err)
	}

	checkValues(t, commit(2, 0, 1), "ErrorCode", fmt.Sprint([]int16{0, kerr.InvalidCommitOffsetSize.Code}))
	fetch := &kmsg.OffsetFetchRequest{Version: 7, Group: group, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0, 1}}}}
	checkValues(t, ask[kmsg.Response](w, fetch), "Offset", "[2 -1]")
}
