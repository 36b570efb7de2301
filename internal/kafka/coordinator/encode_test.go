package coordinator

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const someID = "gQDZSQtkRCyRGddKBbXKxw"

var metadataExamples = []MetadataRecord{
	&TopicRecord{"orders", someID},
	&RemoveTopicRecord{someID},
	&PartitionRecord{PartitionID: 1, TopicID: someID, Replicas: []int32{1, 2}, ISR: []int32{}, Leader: -1, LeaderEpoch: math.MaxInt32},
	&PartitionRecord{TopicID: someID, Replicas: []int32{1}, ISR: []int32{1}, Directories: []string{someID}},
	&ConfigRecord{TopicResource, "orders", "retention.ms", new("-1")},
	&ConfigRecord{TopicResource, "orders", "retention.ms", nil},
	&FeatureLevelRecord{"metadata.version", 33},
	&ProducerIDsRecord{1, -1, math.MaxInt64},
	&ACLRecord{someID, 2, `a"b\<ü`, 3, "User:CN=x", "*", 3, 3},
	&RemoveACLRecord{someID},
	&QuotaRecord{[]QuotaEntity{{"user", nil}, {"client-id", new("")}}, "producer_byte_rate", 1.5e10, true},
	&SCRAMRecord{SCRAMUser{"u", 2}, []byte{0, 255}, []byte{1}, []byte{2}, 4096},
	&RemoveSCRAMRecord{SCRAMUser{"u", 1}},
}

// TestMetadataRoundTrip relies on the decoder, which other tests compare with Kafka's.
func TestMetadataRoundTrip(t *testing.T) {
	for _, want := range metadataExamples {
		value, err := EncodeMetadata(want)
		if _, exact := ClusterValue(nil, value); err != nil || !exact {
			t.Fatalf("%+v: %x doesn't match its schema: %v", want, value, err)
		}
		got, err := ParseMetadata(value)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Error(err, diff)
		}
		if got, err := ParseMetadata(value[:len(value)-1]); err == nil {
			t.Errorf("a record that is too short is %+v", got)
		}
	}
}

func TestMetadataErrors(t *testing.T) {
	for want, record := range map[string]MetadataRecord{
		`TOPIC_RECORD: topicId: "x" is not a UUID`: &TopicRecord{"orders", "x"},
		"name: 40000 bytes are too long":           &TopicRecord{strings.Repeat("x", 40000), someID},
	} {
		if _, err := EncodeMetadata(record); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if _, err := ParseMetadata([]byte{1, 2, 9, 0}); err == nil || err.Error() != "can't decode TOPIC_RECORD of version 9" {
		t.Errorf("an unknown version: %v", err)
	}
}

func TestLastingValue(t *testing.T) {
	c := OffsetCommit{Group: "g", Topic: "t", Offset: 7, Metadata: "m", CommitTimestamp: 9}
	const want = `{"version":"1","data":{"offset":7,"metadata":"m","commitTimestamp":9,"expireTimestamp":9223372036854775807}}`
	if got, _ := OffsetsValue(c.Key(), c.LastingValue()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// FuzzParseRecords checks that what can be decoded can be encoded, and that this gives the same record again.
func FuzzParseRecords(f *testing.F) {
	for _, record := range metadataExamples {
		value, _ := EncodeMetadata(record)
		f.Add([]byte{0, 0, 0, 0}, value)
	}
	key, value, _ := (&ShareState{SharePartition: SharePartition{"g", someID, 1}, Batches: []ShareBatch{{1, 2, 2, 1}}}).Encode()
	f.Add(key, value)
	f.Fuzz(func(t *testing.T, key, value []byte) {
		ParseTransactionState(key, value)
		ShareGroupOf(key)
		if record, _ := ParseMetadata(value); record != nil {
			encoded, err := EncodeMetadata(record)
			if err != nil {
				return // replacement characters can make a string too long
			}
			again, _ := ParseMetadata(encoded)
			if second, _ := EncodeMetadata(again); !bytes.Equal(encoded, second) {
				t.Errorf("%x became %x", encoded, second)
			}
		}
		if state, ok := ParseShareState(key, value); ok && !state.Tombstone {
			key, value, err := state.Encode()
			if again, _ := ParseShareState(key, value); err == nil && !cmp.Equal(state, again) {
				t.Errorf("%+v became %+v", state, again)
			}
		}
	})
}
