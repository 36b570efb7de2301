package serve

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/test/oddinput"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/format"
)

// TestOddInput runs the tables that package interop confirms with a broker.
func TestOddInput(t *testing.T) {
	s := oddinput.Server{Addr: startStore(t, Options{AllowDelete: true}).Address()}
	t.Run("batches", s.CheckBatches)
	t.Run("names", s.CheckNames)
	t.Run("settings", s.CheckSettings)
	t.Run("copy of a topic", func(t *testing.T) { s.CheckCopyOfTopic(t, s) })
}

// A batch with wrong offset deltas is stored once, also if the right ones need more bytes, and if it is sent again.
func TestRenumberedBatch(t *testing.T) {
	const count = 200
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	one := sent(t, &batch.Producer{ID: 1}, false, "a")
	var odd kmsg.RecordBatch
	if err := odd.ReadFrom(one); err != nil {
		t.Fatal(err)
	}
	odd.Length += int32((count - 1) * len(odd.Records))
	odd.Records = []byte(strings.Repeat(string(odd.Records), count))
	odd.NumRecords = count
	raw := odd.AppendTo(nil)
	batch.SetLastOffsetDelta(raw, count-1)
	for range 2 {
		if got := s.dial().produce(produceRequest("t", 1, raw)); got.ErrorCode != 0 || got.BaseOffset != 0 {
			t.Fatalf("%+v", got)
		}
	}
	if got := teststore.Text(t, s.partition("t-0"), format.Values); got != strings.Repeat("a\n", count) {
		t.Errorf("the values are %q", got)
	}
}

// A producer without an epoch may skip sequence numbers, as with a broker. Its repeated batch is recognized.
func TestProducerWithoutEpoch(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	for _, step := range []struct {
		sequence int32
		offset   int64
	}{{0, 0}, {7, 1}, {7, 1}} {
		raw := sent(t, &batch.Producer{ID: 1, Epoch: -1, BaseSequence: step.sequence}, false, "a")
		if got := s.dial().produce(produceRequest("t", 1, raw)); got.ErrorCode != 0 || got.BaseOffset != step.offset {
			t.Errorf("sequence %d: %+v", step.sequence, got)
		}
		s = s.restart()
	}
}

// Commits for odd names outlast a restart, and a read-only source takes them too. A name that can't be stored is refused.
func TestCommitsOfOddGroups(t *testing.T) {
	s := startStore(t, Options{})
	s.createTopic("t", 1)
	commit := func(group string, offset int64) int16 {
		topics := []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}
		req := &kmsg.OffsetCommitRequest{Version: 7, Group: group, Generation: -1, Topics: topics}
		return ask[*kmsg.OffsetCommitResponse](s.dial(), req).Topics[0].Partitions[0].ErrorCode
	}
	check := func(group string, want int64) {
		got := ask[*kmsg.OffsetFetchResponse](s.dial(), &kmsg.OffsetFetchRequest{Version: 5, Group: group})
		if len(got.Topics) != 1 || got.Topics[0].Partitions[0].Offset != want {
			t.Errorf("group %q: %+v, want offset %d", group, got, want)
		}
	}
	names := []string{"", "caf\xe9"}
	for _, name := range names {
		checkCode(t, "a commit to a store", commit(name, 1), nil)
	}
	checkCode(t, "a name that is too long as UTF-8", commit(strings.Repeat("\xff", 20_000), 1), kerr.InvalidGroupID)
	s.close()
	s = start(t, Options{}, s.source.Info().LogDirs...)
	for _, name := range names {
		check(name, 1)
		checkCode(t, "a commit to a read-only source", commit(name, 2), nil)
		check(name, 2)
	}
}

// Only compact strings can be longer than the protocol allows. Such a name is a malformed request, and no bug of the server.
func TestNameOverTheLimit(t *testing.T) {
	s := startStore(t, Options{})
	request := kbin.AppendInt16(nil, int16(kmsg.DescribeGroups))
	request = append(request, 0, 5, 0, 0, 0, 1, 0, 0, 0) // version, correlation ID, client ID and tags
	request = kbin.AppendCompactArrayLen(request, 1)
	request = kbin.AppendCompactBytes(request, make([]byte, 1<<15))
	request = append(request, 0, 0)
	w := s.dial()
	w.send(kbin.AppendBytes(nil, request))
	w.checkClosed()
	s.awaitLog("a string has more than 32,767 bytes")
}

// With AnyReplicationFactor, topics and partitions get one replica instead of more. Without it, the refusal names the flag.
func TestAnyReplicationFactor(t *testing.T) {
	for _, anyFactor := range []bool{false, true} {
		s := startStore(t, Options{AnyReplicationFactor: anyFactor})
		s.createTopic("grown", 1)
		assigned := []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{2, 3}}}
		safe := []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("2")}}
		created := ask[*kmsg.CreateTopicsResponse](s.dial(), &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{
			{Topic: "three", NumPartitions: 2, ReplicationFactor: 3, Configs: safe},
			{Topic: "assigned", NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: assigned},
			{Topic: "none", NumPartitions: 1, ReplicationFactor: 0},
		}}).Topics
		grown := ask[*kmsg.CreatePartitionsResponse](s.dial(), &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{
			{Topic: "grown", Count: 2, Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: []int32{0, 1, 2}}}},
		}}).Topics
		checkCode(t, "no replica", created[2].ErrorCode, kerr.InvalidReplicationFactor)
		for _, message := range []*string{created[0].ErrorMessage, created[1].ErrorMessage, grown[0].ErrorMessage} {
			if strings.Contains(text(message), "--any-replication-factor") == anyFactor {
				t.Errorf("with AnyReplicationFactor=%t, a message is %q", anyFactor, text(message))
			}
		}
		want := "grown:1"
		if anyFactor {
			want = "assigned:1 grown:2 three:2"
			checkCode(t, "acks=all", s.dial().produce(produceRequest("three", -1, sent(t, nil, false, "a"))).ErrorCode, nil)
		}
		if got := s.partitionCounts(); got != want || anyFactor && created[0].ReplicationFactor != 1 {
			t.Errorf("the topics are %s, want %s; the first answer is %+v", got, want, created[0])
		}
	}
}
