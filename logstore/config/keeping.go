package config

import (
	"math"
	"strconv"
	"strings"
)

// KeepingKeys are the keys of a topic with which a lower value keeps fewer records, or refuses more.
var KeepingKeys = []string{"delete.retention.ms", "max.message.bytes", "min.compaction.lag.ms", "retention.bytes", "retention.ms"}

// KeepsLess reports whether a value of one of KeepingKeys may keep less than another. What isn't a number counts as 0.
func KeepsLess(value, other string) bool { return limit(value) < limit(other) }

func limit(value string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if n < 0 {
		return math.MaxInt64
	}
	return n
}

// HasEffect reports whether a key does anything in a topic whose cleanup.policy deletes or compacts.
func HasEffect(key string, deletes, compacts bool) bool {
	switch key {
	case "retention.bytes", "retention.ms":
		return deletes
	case "delete.retention.ms", "min.compaction.lag.ms":
		return compacts
	}
	return true
}
