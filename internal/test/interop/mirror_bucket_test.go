package interop

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"filippo.io/age"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
	"klogfs/logstore"
)

// The topics and the group of testMirrorIntoBucket.
const (
	bucketTxn   = "bucket-txn"
	bucketTable = "bucket-table"
	bucketGroup = "bucket-reader"
)

// bucketMirror is a mirror into MinIO, and what writes to its topics.
type bucketMirror struct {
	*mirrorDir
	c        *testCluster
	server   *s3test.MinIO
	codec    format.Codec
	producer *kgo.Client
	steps    int
}

// testMirrorIntoBucket kills a mirror at one request after the other, in a first copy and in later runs, and loses its answers.
// Its spool dies with it. No state may have damage or a group that is ahead. A broker on the restore must equal the cluster.
func testMirrorIntoBucket(t *testing.T, c *testCluster) {
	m := newBucketMirror(t, c)
	for range 2 {
		kills := 0
		for m.runUntilRequest(kills + 1) {
			kills++
		}
		if kills < 5 {
			t.Errorf("a run has only %d requests", kills)
		}
	}

	m.server.SetHook(func(r s3test.Request) s3test.Fault { return s3test.Fault{DropAnswer: r.Number%4 == 0} })
	m.follow()
	for range 10 {
		m.step()
	}
	m.server.SetDown(true)
	m.step()
	fixture.Eventually(t, func() bool {
		return m.stderr.Count("can't write to the bucket")+m.stderr.Count("the spool is full") > 0
	})
	m.server.SetDown(false)
	fixture.Eventually(t, func() bool { return m.stderr.Count("resolved: the bucket") > 0 })
	m.stop()
	m.checkState()
	c.waitForMarkers(bucketTxn)
	m.start("--once")
	m.wait(0)
	m.server.SetHook(nil)
	m.checkState()
	if m.stderr.Count("another mirror") > 0 {
		t.Error("the mirror has taken its own objects for another's")
	}

	s3test.Setenv(t, m.server.ReaderEnv()...)
	r := runRestore(t, 1, m.dir).start(t, map[string]string{"offsets.topic.num.partitions": "3"})
	c.compareAnswers(r.kafkaClient, bucketTxn)
	if got, want := newestValues(r.kafkaClient), newestValues(c.kafkaClient); !maps.Equal(got, want) || len(want) == 0 {
		t.Errorf("%s has %d keys, want %d with the same values", bucketTable, len(got), len(want))
	}
	if got, want := r.commits(bucketGroup), c.commits(bucketGroup); !maps.Equal(got, want) || len(want) != 2 {
		t.Errorf("the group has the offsets %v, want %v", got, want)
	}
	r.checkLogs()
}

func newBucketMirror(t *testing.T, c *testCluster) *bucketMirror {
	m := &bucketMirror{c: c, server: s3test.StartMinIO(t)}
	key, err := age.GenerateX25519Identity()
	if err == nil {
		m.codec, err = format.NewCodec([]byte(key.String()), nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	keyFile := filepath.Join(t.TempDir(), "key")
	fixture.WriteFile(t, keyFile, []byte(key.String()))
	s3test.Setenv(t, append(m.server.Env(), "KLOGFS_KEY_FILE="+keyFile)...)
	c.createTopic(bucketTxn, 3, 3, nil)
	c.createTopic(bucketTable, 1, 3, compactEagerly)
	m.producer = c.connect(kgo.TransactionalID("bucket"))
	m.mirrorDir = c.newMirrorAt(m.server.Address("prod"), "--topic", "bucket-*,"+offsetsTopic, "--spool-dir", t.TempDir(), "--spool-size", "2MB")
	return m
}

// step ends a transaction, replaces the values of some keys, and lets the group read everything.
func (m *bucketMirror) step() {
	t := m.t
	m.steps++
	ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
	defer cancel()
	err := errors.Join(m.producer.BeginTransaction(), m.producer.ProduceSync(ctx, randomRecords(bucketTxn, 3, 5, 2000)...).FirstErr())
	if err := errors.Join(err, m.producer.EndTransaction(ctx, m.steps%3 != 2)); err != nil {
		t.Fatal(err)
	}
	m.c.produce(randomRecords(bucketTable, 1, 10, 10_000))
	for _, topic := range []string{bucketTxn, bucketTable} {
		m.c.commitOffset(bucketGroup, topic, m.c.endOffset(topic))
	}
}

// runUntilRequest starts a single run, and kills it when the server has carried out a request. It returns false if the run
// has succeeded with fewer.
func (m *bucketMirror) runUntilRequest(number int) (killed bool) {
	m.step()
	var process atomic.Pointer[os.Process]
	started := make(chan struct{})
	m.server.ResetCounts()
	m.server.SetHook(func(r s3test.Request) s3test.Fault {
		<-started
		if r.Number == number {
			return s3test.Fault{After: func() { process.Load().Kill() }, DropAnswer: true}
		}
		return s3test.Fault{Reset: r.Number > number}
	})
	m.start("--once")
	process.Store(m.cmd.Process)
	close(started)
	<-m.exited
	m.server.SetHook(nil)
	killed = !m.cmd.ProcessState.Exited()
	if !killed {
		m.wait(0)
	}
	m.checkState()
	return killed
}

// checkState checks the newest state, if there is one.
func (m *bucketMirror) checkState() {
	t := m.t
	d, err := bucket.OpenStore(t.Context(), m.server.Store(t, "prod"), bucket.Options{Codec: m.codec})
	if errors.Is(err, history.ErrNoBackup) {
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	runKlogfs(t, "check", "--accept-loss", m.dir)
	s, err := logstore.Open([]string{d.Dir()}, logstore.Options{Disk: d, ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	groups, err := s.GroupOffsets()
	if err != nil {
		t.Fatal(err)
	}
	for tp, offset := range groups[bucketGroup] {
		if p, err := s.Partition(tp); err != nil || offset > p.EndOffset() {
			t.Errorf("in state %d, the group is ahead of %s with offset %d: %v", d.State().Number, tp, offset, err)
		}
	}
}

// newestValues returns the newest record of each key of bucketTable.
func newestValues(c *kafkaClient) map[string]string {
	values := map[string]string{}
	for line := range bytes.Lines(c.kcat(bucketTable, 0, "-f", `%k %o %T %s\n`)) {
		key, rest, _ := bytes.Cut(line, []byte(" "))
		values[string(key)] = string(rest)
	}
	return values
}
