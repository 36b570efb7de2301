package produce

import (
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Kafka's clients look for a key in the same partition.
func TestPartitionForKey(t *testing.T) {
	theirs := kgo.StickyKeyPartitioner(nil).ForTopic("t")
	random := rand.NewChaCha8([32]byte{})
	for n := range 5000 {
		key := make([]byte, n%50)
		_, _ = random.Read(key)
		partitions := n%13 + 1
		want := theirs.Partition(&kgo.Record{Key: key}, partitions)
		if got := PartitionForKey(key, partitions); got != want {
			t.Fatalf("%x of %d partitions: %d, want %d", key, partitions, got, want)
		}
	}
}
