package cluster

import (
	"cmp"
	"iter"
)

// defaultMaxRequestBytes is the limit of Azure Event Hubs, which closes the connection after a larger request.
const defaultMaxRequestBytes = 1_046_528

// requestRoom returns how many bytes the topics, partitions or groups of a request may have.
func (c *Client) requestRoom() int {
	const fixedFields = 64
	return cmp.Or(c.config.MaxRequestBytes, defaultMaxRequestBytes) - fixedFields - len(c.config.ID())
}

// partitionSize is at least what a request needs for a partition and its topic, without records.
func partitionSize(topic string) int { return len(topic) + 64 }

// MaxBatchBytes returns the size of the largest batch for a topic that fits into a request. A larger one is still sent.
func (c *Client) MaxBatchBytes(topic string) int { return max(c.requestRoom()-partitionSize(topic), 1) }

// commitRoom is like requestRoom, for offsets. Their coordinator writes a request as one batch, which has a limit of its own.
func (c *Client) commitRoom() int { return min(c.requestRoom(), defaultMaxRequestBytes) }

// commitSize is at least what that batch needs for an offset without metadata.
func commitSize(group, topic string) int { return len(group) + partitionSize(topic) + 16 }

// split divides a list into parts that each fit into a request.
func split[T any](c *Client, list []T, size func(T) int) iter.Seq[[]T] {
	return splitAt(c.requestRoom(), list, size)
}

// splitAt divides a list into parts of at most some bytes, unless one element is larger.
func splitAt[T any](room int, list []T, size func(T) int) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for rest := list; len(rest) > 0; {
			n := fitting(room, rest, size)
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// fitting returns how many of the first elements of a list fit into some bytes. The first one always counts.
func fitting[T any](room int, list []T, size func(T) int) int {
	for i, element := range list {
		room -= size(element)
		if room < 0 && i > 0 {
			return i
		}
	}
	return len(list)
}
