package fs

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore/config"
	"klogfs/logstore/partition"
)

// A shell empties config before it starts the commands that write it, and one of them may fail. So a key that the new
// text leaves out must not let records be deleted.

// omission is what a topic loses because its new configuration leaves out a key.
type omission struct {
	key string
	// effect continues a sentence about the key.
	effect string
	// From then on, records may be deleted if they are over maxAge milliseconds old, or if their partition has over
	// maxBytes. unlimited means never.
	maxAge, maxBytes int64
}

const unlimited = math.MaxInt64

func (o omission) String() string { return "leaving out " + o.key + " " + o.effect }

// checkOmissions returns an error if records may be deleted now because a text that replaces a topic's configuration
// leaves out keys. Otherwise it returns what the topic will lose later.
func (m *Mount) checkOmissions(ctx context.Context, topic string, values map[string]string) ([]omission, error) {
	if m.opts.AllowDelete {
		return nil, nil
	}
	old, err := m.store.TopicConfig(ctx, topic)
	if err != nil || hasKeysOf(values, old) {
		return nil, err
	}
	var defaults config.Server
	if m.can.TopicDefaults != nil {
		if defaults, err = m.can.TopicDefaults(ctx, topic); err != nil {
			return nil, err
		}
	}
	found := findOmissions(defaults, config.Normalize(old), values)
	limiting := slices.DeleteFunc(slices.Clone(found), func(o omission) bool { return o.maxAge == unlimited && o.maxBytes == unlimited })
	switch {
	case len(limiting) == 0:
		return found, nil
	case len(values) == 0: // nobody has written anything
		return nil, fmt.Errorf("an empty config would shorten retention: %s; %w", limiting[0], refusal(limiting[0]))
	}
	return found, m.checkRecordsStay(ctx, topic, limiting)
}

func hasKeysOf(values, other map[string]string) bool {
	for key := range other {
		if _, ok := values[key]; !ok {
			return false
		}
	}
	return true
}

func refusal(o omission) error {
	return fmt.Errorf("nothing was changed: write the key too, append the line %q to remove it, or mount with --allow-delete: %w", o.key+"=", syscall.EPERM)
}

// findOmissions compares the configuration that has only the new values with the one that also keeps the other old ones.
func findOmissions(defaults config.Server, old, values map[string]string) (found []omission) {
	named := map[string]string{}
	maps.Copy(named, old)
	maps.Copy(named, values)
	kept, next := newKeeping(defaults, named), newKeeping(defaults, values)
	// A limit may only apply because the policy has changed.
	blame := func(key string, policyChanged bool) string {
		if policyChanged {
			return "cleanup.policy"
		}
		return key
	}
	add := func(key, effect string, maxAge, maxBytes int64) {
		found = append(found, omission{key, effect, maxAge, maxBytes})
	}
	if next.retentionMs < kept.retentionMs {
		effect := fmt.Sprintf("limits retention to %d ms", next.retentionMs)
		if next.retentionUnknown {
			effect = "limits retention to the brokers' default, which they don't tell"
		}
		add(blame("retention.ms", !kept.Delete), effect, next.retentionMs, unlimited)
	}
	if next.retentionBytes < kept.retentionBytes {
		add(blame("retention.bytes", !kept.Delete), fmt.Sprintf("limits retention to %d bytes", next.retentionBytes), unlimited, next.retentionBytes)
	}
	switch {
	case kept.Compact && !next.Compact:
		add("cleanup.policy", "ends compaction", unlimited, unlimited)
	case !next.compacts:
	case !kept.compacts:
		add(blame("min.cleanable.dirty.ratio", !kept.Compact), "starts compaction", next.MinCompactionLagMs, unlimited)
	default:
		if next.MinCompactionLagMs < kept.MinCompactionLagMs {
			add("min.compaction.lag.ms", fmt.Sprintf("lets records be compacted after %d ms", next.MinCompactionLagMs), next.MinCompactionLagMs, unlimited)
		}
		if next.DeleteRetentionMs < kept.DeleteRetentionMs {
			add("delete.retention.ms", fmt.Sprintf("limits the retention of tombstones to %d ms", next.DeleteRetentionMs), next.DeleteRetentionMs, unlimited)
		}
	}
	if kept.tiered && !next.tiered {
		add("remote.storage.enable", "ends tiered storage", 0, unlimited)
	}
	return found
}

// keeping is the part of a configuration that decides which records stay.
type keeping struct {
	config.Topic
	// retentionMs and retentionBytes are unlimited if they don't apply.
	retentionMs, retentionBytes int64
	// retentionUnknown is set if retentionMs is 0 because it may be anything.
	retentionUnknown bool
	// compacts is set if the cleaner ever starts.
	compacts bool
	tiered   bool
}

func newKeeping(defaults config.Server, own map[string]string) keeping {
	k := keeping{
		Topic:       config.NewTopic(defaults, own, batch.CodecNone),
		retentionMs: unlimited, retentionBytes: unlimited,
		tiered: strings.EqualFold(own["remote.storage.enable"], "true"),
	}
	if k.Delete && k.RetentionMs >= 0 {
		k.retentionMs = k.RetentionMs
	}
	if k.Delete && k.RetentionBytes >= 0 {
		k.retentionBytes = k.RetentionBytes
	}
	k.retentionUnknown = config.Effective(defaults, own)["retention.ms"].Value == ""
	k.compacts = k.Compact && (k.MinCleanableRatio < 1 || k.MaxCompactionLagMs != math.MaxInt64)
	return k
}

// checkRecordsStay returns an error unless all records of a topic are within the limits of some omissions.
func (m *Mount) checkRecordsStay(ctx context.Context, topic string, found []omission) error {
	log, err := m.store.TopicLog(ctx, topic)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(16)
	for _, p := range log.Partitions() {
		g.Go(func() error { return checkWithinLimits(ctx, p, found) })
	}
	return g.Wait()
}

func checkWithinLimits(ctx context.Context, p source.Partition, found []omission) error {
	if err := p.AwaitReady(ctx); err != nil {
		return err
	}
	status := p.Status(ctx)
	if err := ctx.Err(); err != nil {
		return err
	}
	for _, o := range found {
		if reason := o.endangers(&status, time.Now().UnixMilli()); reason != "" {
			return fmt.Errorf("%s, which would delete records: %s %s; %w", o, p.Name(), reason, refusal(o))
		}
	}
	return nil
}

// endangers returns why a partition may lose records, or "". A log loses its first record first. Whether that happens
// now or with the next roll depends on its segments, which a cluster doesn't show.
func (o omission) endangers(p *partition.Status, now int64) string {
	byAge, bySize := o.maxAge != unlimited, o.maxBytes != unlimited
	switch {
	case p.Offline != "":
		return "may have some, and is offline (" + p.Offline + ")"
	case p.LogStartOffset == p.LogEndOffset:
		return ""
	case byAge && p.FirstTimestamp < 0:
		return "has some of unknown age"
	case byAge && (o.maxAge == 0 || config.SubMs(now, p.FirstTimestamp) > o.maxAge):
		return "begins at " + time.UnixMilli(p.FirstTimestamp).Format(time.RFC3339)
	case bySize && p.Bytes == 0:
		return "has an unknown size"
	case bySize && p.Bytes > o.maxBytes:
		return fmt.Sprintf("has %d bytes", p.Bytes)
	}
	return ""
}
