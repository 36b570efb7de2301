package interop

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/test/kafkatest"
	"klogfs/logstore"
	"klogfs/logstore/produce"
)

// TestKeysOfRunningBroker reads a compacted topic while its broker runs. Kafka's producer must send each key to the partition
// that klogfs computes. klogfs must find the newest value of each key, although no cleaner has run yet. The partition is
// murmur2 of the key, made positive, modulo the number of partitions.
func TestKeysOfRunningBroker(t *testing.T) {
	t.Parallel()
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	const partitions, keys, records = 7, 300, 1000
	b.CreateTopic("table", partitions, map[string]string{"cleanup.policy": "compact"})
	k.Run(t, "org.apache.kafka.tools.VerifiableProducer", "--bootstrap-server", b.Addr(), "--topic", "table",
		"--max-messages", fmt.Sprint(records), "--repeating-keys", fmt.Sprint(keys))

	s, err := logstore.Open([]string{b.LogDir()}, logstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	table, err := s.TopicLog("table")
	if err != nil {
		t.Fatal(err)
	}
	if !table.Compacted() {
		t.Error("klogfs does not know that the topic is compacted")
	}
	for i := range keys {
		key := fmt.Sprint(i)
		p, l, err := table.FindKey([]byte(key))
		if err != nil {
			t.Fatal(err)
		}
		if want := produce.PartitionForKey([]byte(key), partitions); p.TopicPartition().Partition != int32(want) {
			t.Errorf("key %s is in %s, want partition %d", key, p.Name(), want)
		}
		// Record n of VerifiableProducer has the value n and the key n modulo keys.
		value, err := l.ReadValue(nil)
		if want := fmt.Sprint(i + (records-1-i)/keys*keys); err != nil || !strings.HasSuffix(string(value), want) {
			t.Errorf("key %s: %q, %v, want %s", key, value, err, want)
		}
	}
}
