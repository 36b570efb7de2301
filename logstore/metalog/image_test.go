package metalog

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/layout"
)

func TestReadOfBroker(t *testing.T) {
	m, err := Read(testlog.NewDir(fixture.Unpack(t, "logs"), false).Open(t, naming.TopicPartition{Topic: layout.MetadataTopic}))
	if err != nil {
		t.Fatal(err)
	}
	partitions := map[string]int32{}
	for _, topic := range m.Topics {
		partitions[topic.Name] = topic.Partitions
	}
	if len(partitions) != 24 || partitions["codec-lz4"] != 2 || m.Features["metadata.version"] != 33 || m.NextProducerID == 0 {
		t.Errorf("got the partitions %v, the features %v and producer ID %d", partitions, m.Features, m.NextProducerID)
	}
}

// TestRemovals: what a cluster has deleted must not come back.
func TestRemovals(t *testing.T) {
	user, client := coordinator.QuotaEntity{Type: "user"}, coordinator.QuotaEntity{Type: "client-id", Name: new("c")}
	m := NewImage()
	for _, r := range []coordinator.MetadataRecord{
		&coordinator.TopicRecord{Name: "t", TopicID: "1"},
		&coordinator.ConfigRecord{ResourceType: coordinator.TopicResource, ResourceName: "t", Name: "k", Value: new("v")},
		&coordinator.ConfigRecord{ResourceType: coordinator.BrokerResource, ResourceName: "1", Name: "k", Value: new("v")},
		&coordinator.ConfigRecord{ResourceType: coordinator.BrokerResource, ResourceName: "1", Name: "k"},
		&coordinator.ConfigRecord{ResourceType: 16, ResourceName: "1", Name: "of client metrics", Value: new("v")},
		&coordinator.RemoveTopicRecord{TopicID: "1"},
		&coordinator.PartitionRecord{TopicID: "1"},
		&coordinator.ACLRecord{ID: "2"},
		&coordinator.RemoveACLRecord{ID: "2"},
		&coordinator.QuotaRecord{Entity: []coordinator.QuotaEntity{user, client}, Key: "k"},
		&coordinator.QuotaRecord{Entity: []coordinator.QuotaEntity{client, user}, Key: "k", Remove: true},
		&coordinator.SCRAMRecord{SCRAMUser: coordinator.SCRAMUser{Name: "u", Mechanism: 1}},
		&coordinator.RemoveSCRAMRecord{SCRAMUser: coordinator.SCRAMUser{Name: "u", Mechanism: 1}},
	} {
		m.Apply(r)
	}
	if diff := cmp.Diff(NewImage(), m); diff != "" {
		t.Error(diff)
	}
}

// TestStandalone compares the control records with those that Kafka's tool has written.
func TestStandalone(t *testing.T) {
	kafkas, err := os.ReadFile(filepath.Join(fixture.Unpack(t, "logs"), layout.MetadataTopic+"-0", FirstSnapshotFile))
	if err != nil {
		t.Fatal(err)
	}
	ours, err := Standalone(1, "fT5AHmC1QDyfzl6d2q9obQ", 1796101736042)
	if err != nil {
		t.Fatal(err)
	}
	controls := func(file []byte) (all []byte) {
		var d batch.Decoding
		for ; len(file) > 0; file = file[batch.StatedSize(file):] {
			if err := d.Decoder.Decode(file, &d.Records); err != nil {
				t.Fatal(err)
			}
			for r := (batch.Record{}); d.Records.Header.Attributes.Control() && d.Records.Next(&r); {
				all = append(append(all, r.Key...), r.Value...)
			}
		}
		return all
	}
	want := bytes.Replace(controls(kafkas), []byte("127.0.0.1\x4a\x9f"), []byte("localhost\x23\x85"), 1)
	if got := controls(ours); !bytes.Equal(got, want) {
		t.Errorf("got\n%x, want\n%x", got, want)
	}
}
