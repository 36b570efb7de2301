package partitioner

import "encoding/binary"

// murmur2 returns the hash that Kafka's clients use: MurmurHash2 with Kafka's own seed
// (org.apache.kafka.common.utils.Utils).
func murmur2(b []byte) uint32 {
	const (
		seed  = 0x9747b28c
		m     = 0x5bd1e995
		shift = 24
	)
	h := seed ^ uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		k := binary.LittleEndian.Uint32(b) * m
		h = h*m ^ (k^k>>shift)*m
	}
	for i := len(b) - 1; i >= 0; i-- {
		h ^= uint32(b[i]) << (8 * i)
	}
	if len(b) > 0 {
		h *= m
	}
	h = (h ^ h>>13) * m
	return h ^ h>>15
}

// fnv1a returns the hash that Sarama and librdkafka use: the absolute value of FNV-1a as a signed number.
func fnv1a(b []byte) uint32 {
	const offsetBasis, prime = 2166136261, 16777619
	h := uint32(offsetBasis)
	for _, c := range b {
		h = (h ^ uint32(c)) * prime
	}
	if int32(h) < 0 {
		return -h
	}
	return h
}
