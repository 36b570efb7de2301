package interop

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

const (
	// endlessTimeout is the --timeout of mounts whose operations must succeed, however slow the machine is.
	endlessTimeout = "1h"
	// briefTimeout is the --timeout of mounts whose operations must fail. Tests repeat what must succeed there.
	briefTimeout = "3s"
)

// TestMountOfCluster mounts a cluster of three nodes. The subtests share the cluster, but each has
// its own topics and mounts, and can run alone.
//
// With --follow, klogfs cat waits for a partition without a leader, or for a cluster that is down, and says so after 5
// seconds. It fails if it can't reach the cluster at the start (MissingNode, Outage). It prints each record once while
// leaders change (Kills). It prints a new partition, a new topic that matches, and a topic that is created again from their
// first record (CatFollow).
//
// A topic's status.json has "replicas": the "leader", "all" and "inSync" brokers of each partition (MissingNode). In that of
// the root, "cluster" has "address", "id", the number of "brokers", and --timeout as "timeoutMs". It counts "fetches",
// "fetchedBytes" and "producedBatches" since the mount (OnDemand), and has "cacheBytes" of "cacheLimit" (SmallCache).
func TestMountOfCluster(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "bash", "cat", "grep", "head", "sleep", "tail")
	nodes := kafkatest.Require(t).NewCluster(t, map[string]string{
		"log.cleaner.backoff.ms": "500",
	}, "--feature", "eligible.leader.replicas.version=0") // so that an election can be unclean
	for _, test := range []struct {
		name string
		run  func(*testing.T, *testCluster)
	}{
		// Nodes are restarted first, while they have few logs to recover.
		{"Kills", withRealLimits(testClusterKills)},
		{"KillsInFlight", withRealLimits(testClusterKillsInFlight)},
		{"Outage", withRealLimits(testClusterOutage)},
		{"MissingNode", withRealLimits(testClusterMissingNode)},
		{"UncleanElection", withRealLimits(testClusterUncleanElection)},
		{"Disk", testClusterDisk},
		{"RefusedRecords", testClusterRefusedRecords},
		{"WriteBehind", testClusterWriteBehind},
		{"DeletedTopic", testClusterDeletedTopic},
		{"ActiveGroup", testClusterActiveGroup},
		{"Completion", testClusterCompletion},
		{"OnDemand", testClusterOnDemand},
		{"SmallCache", testClusterSmallCache},
		{"DeletedRecords", testClusterDeletedRecords},
		{"RecreatedTopic", testClusterRecreatedTopic},
		{"CatFollow", testClusterCatFollow},
		{"Compaction", testClusterCompaction},
		{"AnnouncedSizes", testClusterAnnouncedSizes},
		{"Page", testClusterPage},
		{"Wide", testClusterWide},
		{"Long", testClusterLong},
	} {
		t.Run(test.name, func(t *testing.T) {
			nodes.In(t).Start() // a subtest may leave a node killed
			test.run(t, &testCluster{nodes.In(t), newKafkaClient(t, nodes.Addrs()...)})
		})
	}
}

// withRealLimits is for tests in which nodes don't answer, so that klogfs must stop waiting for them.
func withRealLimits(test func(*testing.T, *testCluster)) func(*testing.T, *testCluster) {
	return func(t *testing.T, c *testCluster) {
		fixture.UseRealLimits(t)
		test(t, c)
	}
}

// sourceURL returns the cluster as an argument of klogfs.
func (c *kafkaClient) sourceURL() string { return "kafka://" + strings.Join(c.seeds, ",") }

// mountWithTimeout mounts the cluster, with an empty cache.
func (c *kafkaClient) mountWithTimeout(timeout string, flags ...string) *mount {
	c.t.Helper()
	return newMount(c.t, c.sourceURL(), append([]string{"--timeout", timeout}, flags...)...)
}

// clusterCounters is "cluster" in the root's status.json.
type clusterCounters struct {
	ID, Error                                                      string
	Fetches, FetchedBytes, ProducedBatches, CacheBytes, CacheLimit int64
}

func (m *mount) counters() clusterCounters {
	m.t.Helper()
	var status struct{ Cluster *clusterCounters }
	if text := m.read("status.json"); json.Unmarshal(text, &status) != nil || status.Cluster == nil {
		m.t.Fatalf("status.json doesn't describe a cluster:\n%s", text)
	}
	return *status.Cluster
}

// echo appends a line to a file, like echo >>, and returns the errno. It avoids os.File, which
// takes EAGAIN for a reason to wait.
func (m *mount) echo(name, line string) error {
	fd, err := syscall.Open(m.path(name), syscall.O_WRONLY|syscall.O_APPEND|syscall.O_CREAT|syscall.O_CLOEXEC, 0o644)
	if err != nil {
		return fmt.Errorf("open %s: %w", name, err)
	}
	defer syscall.Close(fd) // an error of close(2) would be too late for a shell
	for rest := []byte(line + "\n"); len(rest) > 0; {
		n, err := syscall.Write(fd, rest)
		if err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
		rest = rest[n:]
	}
	return nil
}

func (m *mount) mustEcho(name, line string) {
	m.t.Helper()
	if err := m.echo(name, line); err != nil {
		m.t.Fatal(err)
	}
}

// tryRead reads a file and returns only the error.
func (m *mount) tryRead(name string) error {
	_, err := os.ReadFile(m.path(name))
	return err
}

// openFile opens a file until the test ends.
func (m *mount) openFile(name string, flag int) *os.File {
	m.t.Helper()
	f, err := os.OpenFile(m.path(name), flag, 0)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { f.Close() })
	return f
}

// output runs a program with a file as its last argument, and returns what it prints.
func (m *mount) output(program, name string) []byte {
	m.t.Helper()
	words := strings.Fields(program)
	out, _ := runProgram(m.t, 0, words[0], append(words[1:], m.path(name))...)
	return []byte(out)
}

// checkRefused checks the errno of an operation. An errno says little, so the log must have a line
// with its text and some details.
func (m *mount) checkRefused(err error, want syscall.Errno, details ...string) {
	m.t.Helper()
	if !errors.Is(err, want) {
		m.t.Errorf("got %v, want %s", err, unix.ErrnoName(want))
		return
	}
	details = append(details, want.Error())
	fixture.Until(m.t, func() error { // the log arrives through a pipe
		for line := range strings.Lines(m.stderr.String()) {
			if !slices.ContainsFunc(details, func(detail string) bool { return !strings.Contains(line, detail) }) {
				return nil
			}
		}
		return fmt.Errorf("no line of the log contains all of %q", details)
	})
}

// waitForENOENT waits until a name no longer exists.
func (m *mount) waitForENOENT(name string) {
	m.t.Helper()
	retry(m.t, func(context.Context) error {
		if _, err := os.Stat(m.path(name)); !errors.Is(err, syscall.ENOENT) {
			return fmt.Errorf("stat %s: got %v, want ENOENT", name, fmt.Sprint(err))
		}
		return nil
	})
}
