// Package partitioner chooses the partition for a key, as each family of Kafka's clients does.
package partitioner

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// A Partitioner is one of librdkafka's partitioners. The zero value means that none was chosen. It works like
// murmur2_random, as Kafka's Java client does.
type Partitioner struct{ rule *rule }

type rule struct {
	name string
	// hash is nil if keys don't matter.
	hash func(key []byte) uint32
	// hashesNull and hashesEmpty tell whether records with such a key all go to the same partition.
	hashesNull, hashesEmpty bool
}

var rules = [...]rule{
	{name: "murmur2_random", hash: positiveMurmur2, hashesEmpty: true},
	{name: "consistent_random", hash: crc32.ChecksumIEEE},
	{name: "fnv1a_random", hash: fnv1a, hashesEmpty: true},
	{name: "murmur2", hash: positiveMurmur2, hashesEmpty: true, hashesNull: true},
	{name: "consistent", hash: crc32.ChecksumIEEE, hashesEmpty: true, hashesNull: true},
	{name: "fnv1a", hash: fnv1a, hashesEmpty: true, hashesNull: true},
	{name: "random"},
}

func positiveMurmur2(key []byte) uint32 { return murmur2(key) & 0x7fffffff }

// Parse returns the partitioner with a name, such as consistent_random. Its error doesn't quote the name.
func Parse(name string) (Partitioner, error) {
	var names []string
	for i := range rules {
		if strings.EqualFold(name, rules[i].name) {
			return Partitioner{&rules[i]}, nil
		}
		names = append(names, rules[i].name)
	}
	return Partitioner{}, fmt.Errorf("is not one of %s", strings.Join(names, ", "))
}

func (p Partitioner) effective() *rule {
	if p.rule == nil {
		return &rules[0]
	}
	return p.rule
}

// String returns the name.
func (p Partitioner) String() string { return p.effective().name }

// Partition returns one of some partitions for a key, which is nil for null. If any partition will do, it returns keyless.
func (p Partitioner) Partition(key []byte, partitions, keyless int) int {
	r := p.effective()
	if r.hash == nil || key == nil && !r.hashesNull || len(key) == 0 && !r.hashesEmpty {
		return keyless
	}
	return int(r.hash(key) % uint32(partitions))
}
