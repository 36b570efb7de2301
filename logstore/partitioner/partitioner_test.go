package partitioner

import (
	"math/rand/v2"
	"testing"

	"github.com/IBM/sarama"
)

func TestMurmur2(t *testing.T) {
	// From UtilsTest.testMurmur2 of Kafka.
	for key, want := range map[string]int32{
		"21": -973932308, "foobar": -790332482, "a-little-bit-long-string": -985981536,
		"a-little-bit-longer-string": -1486304829, "lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8": -58897971,
		"abc": 479470107,
	} {
		if got := int32(murmur2([]byte(key))); got != want {
			t.Errorf("%s: %d, want %d", key, got, want)
		}
	}
}

func parse(t *testing.T, name string) Partitioner {
	t.Helper()
	p, err := Parse(name)
	if err != nil {
		t.Fatalf("%s %v", name, err)
	}
	return p
}

// Sarama looks for a key in the same partition. The script partitioners.txtar compares with kcat.
func TestSarama(t *testing.T) {
	for name, theirs := range map[string]sarama.Partitioner{
		"fnv1a_random": sarama.NewConfig().Producer.Partitioner("t"),
		"consistent":   sarama.NewConsistentCRCHashPartitioner("t"),
	} {
		ours := parse(t, name)
		random := rand.NewChaCha8([32]byte{})
		for n := range 5000 {
			key := make([]byte, n%50)
			_, _ = random.Read(key)
			partitions := n%13 + 1
			want, err := theirs.Partition(&sarama.ProducerMessage{Key: sarama.ByteEncoder(key)}, int32(partitions))
			if got := ours.Partition(key, partitions, -1); err != nil || got != int(want) {
				t.Fatalf("%s: %x of %d partitions: %d, want %d, %v", name, key, partitions, got, want, err)
			}
		}
	}
}

// As in librdkafka, only consistent_random treats an empty key as a null one.
func TestKeysThatGoAnywhere(t *testing.T) {
	const anywhere = -1
	for name, want := range map[string][3]bool{ // null, empty, other
		"murmur2_random": {true}, "fnv1a_random": {true}, "consistent_random": {true, true}, "random": {true, true, true},
		"murmur2": {}, "fnv1a": {}, "Consistent": {},
	} {
		for i, key := range [][]byte{nil, {}, []byte("a")} {
			if got := parse(t, name).Partition(key, 3, anywhere); (got == anywhere) != want[i] {
				t.Errorf("%s: %#v goes to %d", name, key, got)
			}
		}
	}
}
