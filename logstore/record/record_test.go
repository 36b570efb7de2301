package record_test

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// TestDecodedRecords checks that the JSON of each record in the internal topics has the decoded key and value. They are as
// Kafka's dump tool prints them. The internal topics are __consumer_offsets, __transaction_state, __share_group_state and
// __cluster_metadata.
func TestDecodedRecords(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	d := testlog.NewDir(dir, false)
	for topic, least := range map[string]int{layout.MetadataTopic: 100, naming.GroupsTopic: 10, naming.TransactionsTopic: 10} {
		partitions, err := filepath.Glob(filepath.Join(dir, topic+"-*"))
		if err != nil {
			t.Fatal(err)
		}
		decoded := 0
		for i := range partitions {
			decoded += checkDecoded(t, d.Open(t, naming.TopicPartition{Topic: topic, Partition: int32(i)}))
		}
		if decoded < least {
			t.Errorf("%s has %d decoded records", topic, decoded)
		}
	}
}

// checkDecoded checks the JSON of all records of a log. It returns their number.
func checkDecoded(t *testing.T, log *partition.Log) int {
	t.Helper()
	decoded := 0
	o := log.Offsets(0)
	defer o.Close()
	for ; o.Next(); decoded++ {
		l, err := log.Locate(o.Offset())
		if err != nil {
			t.Fatal(err)
		}
		b, err := l.AppendJSON(nil)
		if err != nil {
			t.Fatal(err)
		}
		var r struct {
			Decoded *struct{ Key, Value any }
		}
		if err := json.Unmarshal(b, &r); err != nil || r.Decoded == nil || r.Decoded.Key == nil && log.TopicPartition().Topic != layout.MetadataTopic {
			t.Fatalf("%s, %v", b, err)
		}
	}
	return decoded
}
