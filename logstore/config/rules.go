package config

import (
	"fmt"
	"math"

	"klogfs/batch"
	"klogfs/index"
)

// Rules are the conditions that a topic sets for each appended record
// (org.apache.kafka.storage.internals.log.LogValidator).
type Rules struct {
	// keyRequired is set if cleanup.policy contains compact.
	keyRequired bool
	// MinTimestamp and MaxTimestamp limit the timestamps that a producer may set, in
	// milliseconds since 1970.
	minTimestamp, maxTimestamp int64
}

// Rules returns the rules for records appended at the time now, in milliseconds since 1970.
func (c *Topic) Rules(now int64) Rules {
	r := Rules{keyRequired: c.Compact, minTimestamp: math.MinInt64, maxTimestamp: math.MaxInt64}
	if c.TimestampType == batch.CreateTime {
		r.minTimestamp = SubMs(now, c.TimestampBeforeMaxMs)
		r.maxTimestamp = AddMs(now, c.TimestampAfterMaxMs)
	}
	return r
}

// Check returns ErrInvalidRecord if the topic rejects a record with this timestamp, or one
// without a key. A timestamp of −1 means none and is always valid.
func (r *Rules) Check(timestamp int64, hasKey bool) error {
	if r.keyRequired && !hasKey {
		return fmt.Errorf("%w: it has no key, and the topic's cleanup.policy is compact", ErrInvalidRecord)
	}
	switch {
	case timestamp == index.NoTimestamp:
		return nil
	case timestamp < r.minTimestamp:
		return fmt.Errorf("%w %d is older than message.timestamp.before.max.ms allows", ErrInvalidTimestamp, timestamp)
	case timestamp > r.maxTimestamp:
		return fmt.Errorf("%w %d is further in the future than message.timestamp.after.max.ms allows", ErrInvalidTimestamp, timestamp)
	}
	return nil
}
