package interop

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// testClusterDisk reads the disks of running brokers, each of which has only some partitions.
func testClusterDisk(t *testing.T, c *testCluster) {
	const topic = "disk.spread"
	c.createTopic(topic, 3, 1, nil)
	c.produce(randomRecords(topic, 3, 300, 1000))
	cat := func(ctx context.Context, code int, want string, args ...string) error {
		_, stderr, err := tryCat(ctx, t, code, append([]string{"--count"}, args...)...)
		if err == nil && !strings.Contains(stderr, want) {
			return fmt.Errorf("cat %v says %q, want %q", args, stderr, want)
		}
		return err
	}
	first := c.leaderOf(topic)
	other := first%3 + 1
	dir, otherDir := c.Node(first).LogDir(), c.Node(other).LogDir()
	all := strings.Join([]string{c.Node(1).LogDir(), c.Node(2).LogDir(), c.Node(3).LogDir()}, ",")
	err := errors.Join(
		cat(t.Context(), 2, "lack disk.spread-1, disk.spread-2", dir, topic),
		cat(t.Context(), 0, "", "-p", "0", dir, topic),
		cat(t.Context(), 0, "", all, topic),
	)
	if err != nil {
		t.Error(err)
	}

	// The move can't end while the partition's only replica is down.
	c.Node(first).Stop()
	retry(t, func(ctx context.Context) error {
		results, err := c.admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: {other}}})
		return errors.Join(err, results.Error())
	})
	retry(t, func(ctx context.Context) error {
		return cat(ctx, 2, "disk.spread-0 is being moved to this broker", "-p", "0", otherDir, topic)
	})
	c.Start()
	retry(t, func(ctx context.Context) error {
		return errors.Join(cat(ctx, 0, "", "-p", "0", otherDir, topic), cat(ctx, 2, "lack disk.spread-0", "-p", "0", dir, topic))
	})
	c.checkDiskWhileTopicGrows(dir)
}

// checkDiskWhileTopicGrows checks that no partition seems to be missing while a broker that gets all of them creates their directories.
func (c *testCluster) checkDiskWhileTopicGrows(dir string) {
	const topic = "disk.grown"
	binary := klogfsBinary(c.t)
	growing, done := context.WithCancel(c.t.Context())
	var reading sync.WaitGroup
	defer reading.Wait()
	defer done()
	reading.Go(func() {
		for growing.Err() == nil {
			out, err := exec.Command(binary, "cat", dir, topic).CombinedOutput()
			if strings.Contains(string(out), "lack") {
				c.t.Errorf("%v: %s", err, out)
				return
			}
		}
	})
	c.createTopic(topic, 10, 3, nil)
	c.Admin().GrowTopic(topic, 20)
}
