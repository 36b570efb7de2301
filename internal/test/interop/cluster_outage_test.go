package interop

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// testClusterOutage kills all nodes and starts them again. The operations of one mount time out.
// Those of another one wait until they are interrupted, or until the cluster is back.
func testClusterOutage(t *testing.T, c *testCluster) {
	for _, topic := range []string{"away.unread", "away.followed", "away.interrupted", "away.waiting"} {
		c.createTopic(topic, 1, 3, nil)
	}
	unread := c.produce(randomRecords("away.unread", 1, 5000, 1000), smallBatches...) // too large to be read by stat
	hasty, patient := c.mountWithTimeout(briefTimeout), c.mountWithTimeout(endlessTimeout)
	follow := hasty.startJob(":", `exec "$1" follow --from earliest away.followed-0`, klogfsBinary(t))
	patient.mustEcho("away.followed-0/write", "before")
	follow.checkOutput([]byte("before\n"))
	cats := c.startCats(hasty, "away.followed")
	cats.checkOutput([]byte("before\n"))
	catFollow := patient.startJob("exec 3< away.followed-0/follow", "exec cat <&3")
	crowds := prepareCrowds(patient)

	c.Each((*kafkatest.Broker).Kill)
	checkTimeouts(hasty)
	for _, crowd := range crowds {
		checkInterruptible(patient, crowd)
	}
	reader := patient.startJob(":", "exec cat away.unread-0/values")
	writer := patient.startJob("trap : USR1", "echo waited >> away.waiting-0/write")
	reader.waitUntilBlocked()
	writer.waitUntilBlocked()
	if err := writer.cmd.Process.Signal(syscall.SIGUSR1); err != nil { // it must go on waiting
		t.Fatal(err)
	}
	for _, m := range []*mount{hasty, patient} {
		checkOfflineStatus(m, "away.unread-0")
	}
	cats.waitForMessage("waiting for it")

	c.Start()
	reader.wait("exit status 0")
	reader.checkOutput(unread)
	writer.wait("exit status 0")
	checkEqual(t, "records of the writer that waited", c.kcat("away.waiting", 0), []byte("waited\n"))
	patient.mustEcho("away.followed-0/write", "after")
	follow.checkOutput([]byte("before\nafter\n")) // without the line that timed out
	cats.checkOutput([]byte("before\nafter\n"))
	catFollow.checkOutput([]byte("after\n"))
	patient.mustEcho("away.interrupted-0/write", "after")
	hasty.waitForValues("away.unread-0", unread)
	retry(t, func(context.Context) error { return hasty.echo("away.followed-0/write", "again") })
	for _, m := range []*mount{hasty, patient} {
		waitForJSON(t, m.path("status.json"), func(s struct{ Cluster clusterCounters }) bool { return s.Cluster.Error == "" })
		waitForJSON(t, m.path("away.unread-0", "status.json"), func(s partitionStatus) bool { return s.Offline == "" && s.LogEndOffset == 5000 })
	}
}

// checkTimeouts checks operations that need the cluster. They wait at the same time, which is faster.
func checkTimeouts(m *mount) {
	operations := []func() error{
		func() error { return m.tryRead("away.unread-0/values") },
		func() error { return m.tryRead("away.unread-0/offset/2500") },
		func() error { return m.echo("away.followed-0/write", "timed out") },
		func() error { return m.echo("topics/away.waiting/write", "timed out") },
	}
	errs := make([]error, len(operations))
	var all sync.WaitGroup
	for i, operation := range operations {
		all.Go(func() { errs[i] = operation() })
	}
	all.Wait()
	for _, err := range errs {
		m.checkRefused(err, syscall.ETIMEDOUT)
	}
}

// checkOfflineStatus checks that status.json answers without the cluster, and says what is wrong.
func checkOfflineStatus(m *mount, partition string) {
	m.t.Helper()
	waitForJSON(m.t, m.path("status.json"), func(s struct{ Cluster clusterCounters }) bool { return s.Cluster.Error != "" })
	waitForJSON(m.t, m.path(partition, "status.json"), func(s partitionStatus) bool { return s.Offline != "" })
}

// prepareCrowds returns groups of processes that will do the same to the same file. Some have already
// opened it, because each system call takes other locks in the kernel.
func prepareCrowds(m *mount) (crowds [][]*shellJob) {
	for _, job := range []struct{ setup, script string }{
		{":", "exec cat away.unread-0/values"},
		{":", "exec cat away.unread-0/offset/2500"},
		{"exec 3< away.unread-0/values", "exec cat <&3"},
		{":", "echo interrupted >> away.interrupted-0/write"},
		{"exec 3>> away.interrupted-0/write", "echo interrupted >&3"},
	} {
		var crowd []*shellJob
		for range 3 {
			crowd = append(crowd, m.prepareJob(job.setup, job.script))
		}
		crowds = append(crowds, crowd)
	}
	return crowds
}

// checkInterruptible lets processes wait, and ends them one by one. It begins with the last one,
// which may be queued behind the others.
func checkInterruptible(m *mount, crowd []*shellJob) {
	m.t.Helper()
	for _, j := range crowd {
		j.release()
		j.waitUntilBlocked()
	}
	m.counters() // must not queue behind them
	for i, j := range slices.Backward(crowd) {
		signal := []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[i%2]
		j.cmd.Process.Signal(signal)
		if fixture.Wait(j.checkEnded) != nil {
			m.t.Errorf("%s, number %d of %d, is still running after the signal %q", j, i+1, len(crowd), signal)
			for _, j := range crowd {
				j.cmd.Process.Kill()
			}
			return
		}
		j.wait(fmt.Sprint("signal: ", signal))
	}
}
