package fs

import (
	"context"
	"time"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/source"
)

// If klogfs can't see that a close(2) is the last one, the record or setting takes effect just after it. The program's
// next call must not overtake that. So everything that shows or uses the state of a topic begins with one of these methods.

// awaitClosed waits for the files of a topic that were just closed, until the caller is terminated.
func (m *Mount) awaitClosed(request context.Context, topic string) error {
	return m.untilEnded(request, func(ctx context.Context) error { return m.awaitReleases(ctx, topic) })
}

// awaitReleases is like awaitClosed, until the context ends.
func (m *Mount) awaitReleases(ctx context.Context, topic string) error {
	return m.releases.Await(ctx, topic, kernel.ReleaseWait)
}

// refresh is like awaitClosed, and then finds what another process has added to a partition.
func (m *Mount) refresh(ctx context.Context, p source.Partition) error {
	if err := m.awaitClosed(ctx, p.TopicPartition().Topic); err != nil {
		return err
	}
	return p.Refresh()
}

// statusWait is how long a status waits for anything. People read it to find out what is wrong.
const statusWait = 2 * time.Second

// awaitClosedBriefly is like awaitClosed, for a status.
func (m *Mount) awaitClosedBriefly(request context.Context, topic string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(request), timelimit.Of(statusWait))
	defer cancel()
	_ = m.releases.Await(ctx, topic, kernel.ReleaseWait) // the status is true without the record, too
}
