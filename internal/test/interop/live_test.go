package interop

import (
	"context"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// Isolation levels of consumers and of mounts.
const (
	readUncommitted = "read_uncommitted"
	readCommitted   = "read_committed"
)

const (
	// liveTime is how long producers write to the broker while the mounts are read.
	liveTime = 15 * time.Second
	// txnProducers is the number of transactional producers.
	txnProducers = 3
)

// liveTopics are the topics that exist during the whole test, with their configuration.
var liveTopics = map[string]map[string]string{
	"plain": {},
	"txn":   {},
	"table": {
		"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01",
		"delete.retention.ms": "100", "file.delete.delay.ms": "200",
	},
	"short":   {"retention.bytes": "3145728", "file.delete.delay.ms": "200"},
	"trimmed": {"file.delete.delay.ms": "200"},
}

// live is a running broker, a mount of its log directory for each isolation level, and the
// streams of records that the test has produced.
type live struct {
	b       *kafkatest.Broker
	client  *kgo.Client
	admin   *kadm.Client
	mounts  map[string]*mount
	streams map[string]*stream
	txns    [txnProducers]*txnStream
	delays  delays
}

// TestLiveBroker reads a broker's log directory through mounts. Meanwhile, the broker receives
// records, commits and aborts transactions, compacts logs, deletes records, and creates and
// deletes topics. Each read must return correct data. At the end, the mounts must have the same
// records that a consumer receives, for each isolation level. The same must be true after the
// broker was killed while it received records.
func TestLiveBroker(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "rsync")
	k := kafkatest.Require(t)
	l := startLive(t, k)
	l.run(t)
	for isolation, m := range l.mounts {
		l.checkHealthy(t, isolation, m)
	}
	if t.Failed() {
		return
	}
	before := sealedFiles(t, l.b.LogDir(), "plain-0")
	l.compareMounts(t)
	for _, m := range l.mounts {
		m.umount()
	}
	checkUnchanged(t, l.b.LogDir(), before)
	checkBrokerFiles(t, l.b.LogDir())
	if !t.Failed() {
		l.testKilledBroker(t, k)
	}
}

// startLive starts the broker, creates the topics and mounts the log directory.
func startLive(t *testing.T, k *kafkatest.Kafka) *live {
	t.Helper()
	l := &live{mounts: map[string]*mount{}, streams: map[string]*stream{}}
	l.b = k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), map[string]string{
		"log.segment.bytes":                             "1048576",
		"log.cleaner.backoff.ms":                        "100",
		"log.retention.check.interval.ms":               "200",
		"log.initial.task.delay.ms":                     "200",
		"log.flush.start.offset.checkpoint.interval.ms": "100",
	})
	l.b.Start()
	l.client = newClient(t, l.b.Addr())
	t.Cleanup(l.client.Close)
	l.admin = kadm.NewClient(l.client)
	for topic, config := range liveTopics {
		l.createTopic(t, topic, config)
		if topic != "txn" {
			l.streams[topic] = &stream{name: topic, topic: topic}
		}
	}
	for i := range l.txns {
		l.txns[i] = newTxnStream(i)
		l.streams[l.txns[i].name] = &l.txns[i].stream
	}
	l.mounts[readCommitted] = newMount(t, l.b.LogDir())
	l.mounts[readUncommitted] = newMount(t, l.b.LogDir(), "--isolation", readUncommitted)
	for topic := range liveTopics {
		l.waitForTopic(t, topic)
	}
	return l
}

// run writes to the broker and reads the mounts at the same time.
func (l *live) run(t *testing.T) {
	ctx, stop := context.WithTimeout(t.Context(), liveTime)
	defer stop()
	var producers, readers sync.WaitGroup
	for topic := range liveTopics {
		if topic != "txn" {
			producers.Go(func() { l.produce(ctx, t, l.streams[topic]) })
		}
	}
	for _, p := range l.txns {
		producers.Go(func() { l.produceTxn(ctx, t, p) })
	}
	producers.Go(func() { l.deleteRecords(ctx, t) })
	producers.Go(func() { l.createAndDeleteTopics(ctx, t) })
	for isolation := range l.mounts {
		r := l.newReader(ctx, t, isolation)
		for _, read := range []func(){r.readViews, r.readRecords, r.copyRaw, r.readGrowingFile, r.readSlowly} {
			readers.Go(func() {
				for ctx.Err() == nil && !t.Failed() {
					read()
				}
			})
		}
		t.Cleanup(func() { t.Logf("%s: %v", isolation, r.counts.String()) })
	}
	producers.Wait()
	readers.Wait()
	t.Logf("longest waits: %v", l.delays.String())
	for name, s := range l.streams {
		t.Logf("%s: %d records", name, s.acked.Load())
	}
}

// checkHealthy checks that a mount has found no damage and logged no errors.
func (l *live) checkHealthy(t *testing.T, isolation string, m *mount) {
	t.Helper()
	for topic := range liveTopics {
		status, err := readStatus(m, topic+"-0")
		if err != nil || status.CorruptBatches != 0 || status.Offline != "" {
			t.Errorf("%s, %s: status %+v, %v", topic, isolation, status, err)
		}
	}
	for line := range strings.Lines(m.stderr.String()) {
		if strings.Contains(line, "level=ERROR") {
			t.Errorf("the %s mount has logged: %s", isolation, line)
		}
	}
}
