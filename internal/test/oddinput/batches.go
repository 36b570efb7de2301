package oddinput

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
)

// CheckBatches produces each odd batch to a partition of its own, and compares what the server has stored.
func (s Server) CheckBatches(t *testing.T) {
	const topic = "odd-batches"
	s.mustCreate(t, topic, len(batchCases), map[string]string{"retention.ms": "-1"})
	for i, c := range batchCases {
		d := newDraft()
		c.change(d)
		got := s.produce(t, topic, int32(i), d.encode())
		if got == taken {
			got = s.stored(t, topic, int32(i))
		}
		if want := s.choose(c.klogfs, c.broker); got != want {
			t.Errorf("%s: got %s, want %s", c.name, got, want)
		}
	}
}

func (s Server) produce(t *testing.T, topic string, partition int32, records []byte) string {
	t.Helper()
	partitions := []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: records}}
	topics := []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: partitions}}
	return whenReady(t, func() (int16, bool) {
		resp, ok := ask[*kmsg.ProduceResponse](t, s, &kmsg.ProduceRequest{Version: 11, Acks: -1, TimeoutMillis: 120_000, Topics: topics})
		if !ok {
			return 0, false
		}
		return resp.Topics[0].Partitions[0].ErrorCode, true
	})
}

// stored describes the log of a partition with one batch.
func (s Server) stored(t *testing.T, topic string, partition int32) string {
	t.Helper()
	want := kmsg.NewFetchRequestTopicPartition()
	want.Partition = partition
	want.PartitionMaxBytes = 1 << 20
	req := kmsg.NewPtrFetchRequest()
	req.Version = 11
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{want}}}
	log := mustAsk[*kmsg.FetchResponse](t, s, req).Topics[0].Partitions[0]
	var decoder batch.Decoder
	var records batch.Records
	if err := decoder.Decode(log.RecordBatches, &records); err != nil {
		return malformed
	}
	h := records.Header
	text := ""
	var r batch.Record
	for records.Next(&r) {
		text += fmt.Sprintf("%d:%s@%d ", r.Offset, r.Value, r.Timestamp)
	}
	if records.Err() != nil || h.Size() != len(log.RecordBatches) || h.NextOffset() != log.HighWatermark {
		return malformed
	}
	text += fmt.Sprintf("max %d at %d", h.MaxTimestamp, s.findTime(t, topic, partition, baseTime+1))
	if flags := h.Attributes &^ 7; flags != 0 {
		text += fmt.Sprintf(" flags %#x", flags)
	}
	if h.ProducerID != -1 {
		text += fmt.Sprintf(" by %d/%d/%d", h.ProducerID, h.ProducerEpoch, h.BaseSequence)
	}
	return text
}

// findTime returns the offset of the first record at or after a time.
func (s Server) findTime(t *testing.T, topic string, partition int32, ms int64) int64 {
	t.Helper()
	partitions := []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: ms}}
	req := &kmsg.ListOffsetsRequest{Version: 5, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: partitions}}}
	return mustAsk[*kmsg.ListOffsetsResponse](t, s, req).Topics[0].Partitions[0].Offset
}
