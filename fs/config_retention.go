package fs

import (
	"context"
	"fmt"
	"math"
	"syscall"

	"klogfs/batch"
	"klogfs/logstore/config"
)

// errShortens is returned for an empty configuration that would let records be deleted.
var errShortens = fmt.Errorf("an empty config would shorten retention, so nothing was changed: write the new values, "+
	"append lines such as \"retention.ms=\" to remove keys, or mount with --allow-delete: %w", syscall.EPERM)

// checkEmptied returns an error if removing all keys of a topic would let records be deleted sooner. A shell empties
// the file before it starts the command that writes it, and that command may fail.
func (m *Mount) checkEmptied(ctx context.Context, topic string) error {
	if m.opts.AllowDelete {
		return nil
	}
	own, err := m.store.TopicConfig(ctx, topic)
	var defaults config.Server
	if m.can.TopicDefaults != nil && err == nil {
		defaults, err = m.can.TopicDefaults(ctx, topic)
	}
	if err != nil {
		return err
	}
	own = config.FromCluster(own, nil) // without keys that only a cluster knows
	if keepsLess(config.NewTopic(defaults, nil, batch.CodecNone), config.NewTopic(defaults, own, batch.CodecNone)) {
		return errShortens
	}
	return nil
}

// keepsLess reports whether a configuration may remove a record that another one keeps.
func keepsLess(c, other config.Topic) bool {
	limit := func(c config.Topic, value int64) int64 {
		if !c.Delete || value < 0 {
			return math.MaxInt64
		}
		return value
	}
	return limit(c, c.RetentionMs) < limit(other, other.RetentionMs) || limit(c, c.RetentionBytes) < limit(other, other.RetentionBytes) ||
		c.Compact && (!other.Compact || c.DeleteRetentionMs < other.DeleteRetentionMs || c.MinCompactionLagMs < other.MinCompactionLagMs)
}
