package fs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"klogfs/internal/source"
	"klogfs/internal/source/cleanup"
	"klogfs/logstore/config"
	"klogfs/logstore/partition"
)

// Whatever deletes needs Options.AllowDelete. The refusal comes from write(2), unlink(2) or rmdir(2), because shells ignore
// the result of close(2).

var errNeedsAllowDelete = errors.New("the mount needs --allow-delete for that")

// checkRemoval refuses to remove an entry of the directory, unless the mount allows deletions. what is for the message.
func (n *dirNode) checkRemoval(name, what string) syscall.Errno {
	if !n.m.store.Writable() {
		return syscall.EROFS
	}
	if n.m.opts.AllowDelete {
		return 0
	}
	err := fmt.Errorf("removing it would delete %s; %w", what, errNeedsAllowDelete)
	n.m.logFailure("removal refused", n.pathOf(name), err)
	return n.refuseRemoval(name, err)
}

// checkKeepsRecords returns an error unless a log start offset would leave a partition as it is.
func checkKeepsRecords(ctx context.Context, p source.Partition, before int64) error {
	st, err := statusOf(p)(ctx)
	if err != nil {
		return err
	}
	if st.Offline != "" {
		return fmt.Errorf("%s is offline (%s), so the offset may delete records; %w", p.Name(), st.Offline, errNeedsAllowDelete)
	}
	if before == partition.HighWatermark {
		before = st.LogEndOffset
	}
	switch {
	case before < 0, before > st.LogEndOffset:
		return fmt.Errorf("offset %d of %s: %w", before, p.Name(), partition.ErrOffsetOutOfRange)
	case before > st.LogStartOffset:
		return fmt.Errorf("that would delete the records from offset %d to %d; %w", st.LogStartOffset, before-1, errNeedsAllowDelete)
	}
	return nil
}

// checkConfig returns an error if changes of a topic's configuration are invalid, or would delete records that must stay.
func (m *Mount) checkConfig(ctx context.Context, topic string, changes map[string]string) error {
	if err := m.store.CheckConfig(ctx, topic, changes); err != nil {
		return err
	}
	if m.opts.AllowDelete || !cleanup.Concerns(changes) {
		return nil
	}
	return m.checkLimits(ctx, topic, changes, cleanup.OfChange)
}

// checkPass returns an error if a line of the file control would delete records that must stay.
func (m *Mount) checkPass(ctx context.Context, command string) error {
	if m.opts.AllowDelete {
		return nil
	}
	_, patterns, _ := strings.Cut(command, " ")
	selected := source.Topics(strings.Fields(patterns))
	for _, p := range firstPartitions(m.store.Partitions(ctx)) {
		topic := p.TopicPartition().Topic
		if len(selected) > 0 && !selected.Has(topic) {
			continue
		}
		if err := m.checkLimits(ctx, topic, nil, cleanup.OfPass); err != nil {
			return err
		}
	}
	return nil
}

// checkLimits returns an error if a topic has records beyond the limits that follow from some changes of its configuration.
func (m *Mount) checkLimits(ctx context.Context, topic string, changes map[string]string, limitsOf func(config.Preview) []cleanup.Limit) error {
	preview, err := m.store.PreviewConfig(ctx, topic, changes)
	if err != nil {
		return err
	}
	t, err := m.store.TopicLog(ctx, topic)
	if err != nil {
		return err
	}
	var logs []cleanup.Log
	for _, p := range t.Partitions() {
		logs = append(logs, statusOf(p))
	}
	err = cleanup.Check(ctx, limitsOf(preview), logs)
	if errors.Is(err, cleanup.ErrDeletes) {
		return fmt.Errorf("%w; %w", err, errNeedsAllowDelete)
	}
	return err
}

func statusOf(p source.Partition) cleanup.Log {
	return func(ctx context.Context) (partition.Status, error) {
		if err := p.AwaitReady(ctx); err != nil {
			return partition.Status{}, err
		}
		return p.Status(ctx), nil
	}
}
