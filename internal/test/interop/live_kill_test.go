package interop

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// partitionStatus has the fields of status.json that the tests need.
type partitionStatus struct {
	LogStartOffset, LogEndOffset, CorruptBatches int64
	LastStableOffset                             *int64
	Offline                                      string
}

func readStatus(m *mount, partition string) (s partitionStatus, err error) {
	b, err := os.ReadFile(m.path(partition, "status.json"))
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(b, &s)
}

// testKilledBroker kills the broker while it receives records and a transaction is open. It
// restarts the broker with a copy of the log directory. A mount of the original directory must
// have the same records as the restarted broker once that has aborted the transaction, and must not change the directory.
func (l *live) testKilledBroker(t *testing.T, k *kafkatest.Kafka) {
	l.killWhileProducing(t)
	logDir := l.b.LogDir()
	before := fileStates(t, logDir)
	copied := filepath.Join(t.TempDir(), "logs")
	if out, err := exec.Command("cp", "-a", logDir, copied).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	mounts := map[string]*mount{
		readCommitted:   newMount(t, logDir),
		readUncommitted: newMount(t, logDir, "--isolation", readUncommitted),
	}
	// The restarted broker must not delete or compact records during the comparison.
	restarted := k.NewBroker(t, copied, map[string]string{
		"log.cleaner.enable": "false", "log.retention.check.interval.ms": "3600000", "log.initial.task.delay.ms": "3600000",
	})
	restarted.Start()
	abortLeftOpen(t, restarted.Addr())
	for isolation, m := range mounts {
		for _, topic := range mountedTopics(t, m) {
			compareKilled(t, m, restarted.Addr(), topic, isolation)
		}
		m.umount()
	}
	if diff := cmp.Diff(before, fileStates(t, logDir)); diff != "" {
		t.Errorf("the log directory has changed:\n%s", diff)
	}
}

// leftOpen is the transactional ID of the transaction that is open when the broker is killed.
const leftOpen = "left-open"

// abortLeftOpen starts a new producer with the ID leftOpen, for which the broker aborts the old one's transaction.
func abortLeftOpen(t *testing.T, addr string) {
	t.Helper()
	retry(t, func(ctx context.Context) error {
		c := newClient(t, addr, kgo.TransactionalID(leftOpen))
		defer c.Close()
		_, _, err := c.ProducerID(ctx)
		return err
	})
}

// killWhileProducing kills the broker while producers send records and a transaction is open.
func (l *live) killWhileProducing(t *testing.T) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	open := newClient(t, l.b.Addr(), kgo.TransactionalID(leftOpen), kgo.TransactionTimeout(10*time.Minute))
	defer open.CloseAllowingRebalance()
	if err := open.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	s := &stream{name: "open", topic: "txn"}
	if _, err := s.send(ctx, open, 100); err != nil {
		t.Fatal(err)
	}
	var acked, failed atomic.Int64
	var clients []*kgo.Client
	for topic := range liveTopics {
		c := newClient(t, l.b.Addr(), kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.MaxBufferedRecords(500))
		defer c.CloseAllowingRebalance()
		clients = append(clients, c)
		s := &stream{name: topic, topic: topic}
		go func() {
			for n := l.nextNumber(topic); ctx.Err() == nil; n++ {
				c.Produce(ctx, s.record(n), func(_ *kgo.Record, err error) {
					if err != nil {
						failed.Add(1)
					} else {
						acked.Add(1)
					}
				})
			}
		}()
	}
	// The producers never pause, so the broker is killed while it receives records.
	fixture.Until(t, func() error {
		if n := acked.Load(); n < 20_000 {
			return fmt.Errorf("only %d records are acknowledged", n)
		}
		return nil
	})
	l.b.Kill()
	stop()
	for _, c := range clients {
		c.CloseAllowingRebalance()
	}
	if failed.Load() == 0 {
		t.Error("no record failed, so the broker was not killed while it received records")
	}
	t.Logf("the broker was killed after %d records, another %d failed", acked.Load(), failed.Load())
}

// nextNumber returns the next unused record number of a topic.
func (l *live) nextNumber(topic string) int64 {
	if s := l.streams[topic]; s != nil {
		return s.sent.Load()
	}
	return 0
}

// compareKilled compares a topic in a mount of the killed broker's directory with the same topic
// in the restarted broker. It ignores records that the restarted broker may have appended.
func compareKilled(t *testing.T, m *mount, addr, topic, isolation string) {
	t.Helper()
	status, err := readStatus(m, topic+"-0")
	if err != nil || status.CorruptBatches != 0 || status.Offline != "" {
		t.Errorf("%s, %s: status %+v, %v", topic, isolation, status, err)
		return
	}
	end := status.LogEndOffset
	if isolation == readCommitted {
		if status.LastStableOffset == nil {
			t.Errorf("%s has no last stable offset", topic)
			return
		}
		if stable := *status.LastStableOffset; topic == "txn" && stable >= end {
			t.Errorf("last stable offset %d, log end offset %d, but a transaction is open", stable, end)
		}
	}
	compareTopic(t, m, addr, topic, isolation, end)
}

// fileStates returns the mode, size, times and inode number of all files in a directory tree.
func fileStates(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		st, ok := info.Sys().(*syscall.Stat_t)
		if !ok {
			return fmt.Errorf("%s: no stat", path)
		}
		found[path] = fmt.Sprint(info.Mode(), info.Size(), info.ModTime().UnixNano(), st.Ctim.Nano(), st.Ino)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}
