package interop

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/txn"
)

// cleanedTopics are compacted topics, with the codec of their producer and the number of
// transactions. The records of topic "again" come from the compacted topics in the fixtures.
var cleanedTopics = []struct {
	name         string
	codec        kgo.CompressionCodec
	transactions int
}{{"plain", kgo.NoCompression(), 80}, {"zstd", kgo.ZstdCompression(), 80}, {"again", kgo.NoCompression(), 250}}

// TestCleanersAgree lets a broker and klogfs clean the same logs, which have transactions and
// tombstones. Both must keep the same records, even if the broker is killed while it cleans and
// klogfs finishes the work. The broker must be able to read the segments that klogfs has
// cleaned, and Kafka's DumpLogSegments must find no errors in them.
func TestCleanersAgree(t *testing.T) {
	t.Parallel()
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), map[string]string{
		"log.cleaner.backoff.ms": "100", "log.segment.delete.delay.ms": "0", "log.cleaner.io.max.bytes.per.second": "2000000",
	})
	b.Start()
	config := map[string]string{"cleanup.policy": "compact", "segment.bytes": "1048576", "min.cleanable.dirty.ratio": "1"}
	for _, topic := range cleanedTopics {
		b.CreateTopic(topic.name, 1, config)
		if err := produceKeyed(t, b.Addr(), topic.name, topic.codec, topic.transactions); err != nil {
			t.Fatal(err)
		}
	}
	b.Stop()
	dirty := copyTopics(t, b.LogDir())
	wants := map[string]string{}
	for _, topic := range cleanedTopics {
		wants[topic.name] = activeSegmentBase(t, dirty, topic.name)
	}

	b.Start()
	for _, topic := range cleanedTopics {
		b.Admin().SetConfig(topic.name, map[string]string{"min.cleanable.dirty.ratio": "0"})
	}
	fixture.Until(t, func() error {
		if cleanedUpTo(b.LogDir(), wants) == nil {
			return nil // it has cleaned everything since the last poll
		}
		return halfCleaned(b.LogDir())
	})
	b.Kill()
	half := copyTopics(t, b.LogDir())
	if err := halfCleaned(half); err != nil {
		t.Logf("the broker was not killed while it cleaned: %v", err)
	}
	b.Start()
	fixture.Until(t, func() error { return cleanedUpTo(b.LogDir(), wants) })
	b.Stop()

	byKlogfs := cleanWithKlogfs(t, dirty, config)
	byBoth := cleanWithKlogfs(t, half, config)
	byBroker := cleanedRecords(t, b.LogDir())
	for _, topic := range cleanedTopics {
		if n := strings.Count(byBroker[topic.name], "\n"); n < 100 || n > topic.transactions*100 {
			t.Errorf("%s: the broker has kept %d records, want 100 to %d", topic.name, n, topic.transactions*100)
		}
		checkEqual(t, topic.name+", cleaned by klogfs and by the broker", []byte(byKlogfs[topic.name]), []byte(byBroker[topic.name]))
		checkEqual(t, topic.name+", cleaned first by the broker and then by klogfs", []byte(byBoth[topic.name]), []byte(byBroker[topic.name]))
	}
	for _, topic := range cleanedTopics {
		dir := filepath.Join(dirty, topic.name+"-0")
		logs := strings.Join(segmentFiles(t, dir, ".log"), ",")
		dump := k.Run(t, "org.apache.kafka.tools.DumpLogSegments", "--deep-iteration", "--files", logs)
		dump = bytes.ReplaceAll(dump, []byte("Non-consecutive offsets"), nil) // normal in a cleaned log
		if lines := problems(dump); len(lines) > 0 {
			t.Errorf("%s: %q", topic.name, lines[:min(len(lines), 10)])
		}
		if err := os.RemoveAll(filepath.Join(b.LogDir(), topic.name+"-0")); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(filepath.Join(b.LogDir(), topic.name+"-0"), os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
	}
	b.Start()
	for _, topic := range cleanedTopics {
		got := b.Kcat("-C", "-t", topic.name, "-p", "0", "-o", "beginning", "-e", "-q", "-f", `%o\n`, "-X", "isolation.level=read_uncommitted")
		checkEqual(t, topic.name+", offsets received from the broker", got, []byte(offsetsOf(byKlogfs[topic.name])))
	}
}

// produceKeyed produces transactions and aborts every third one. The records have 500 different
// keys. For topic "again" they come from fixtureRecords.
func produceKeyed(t *testing.T, addr, topic string, codec kgo.CompressionCodec, transactions int) error {
	client := newClient(t, addr, kgo.TransactionalID(topic), kgo.ProducerBatchCompression(codec), kgo.DefaultProduceTopic(topic))
	defer client.Close()
	random := rand.New(rand.NewPCG(9, 90))
	records := func() (all []*kgo.Record) {
		for range 200 {
			r := &kgo.Record{Key: fmt.Append(nil, "k", random.IntN(500)), Value: fmt.Appendf(nil, "%x", random.Perm(60))}
			if random.IntN(20) == 0 {
				r.Value = nil
			}
			all = append(all, r)
		}
		return all
	}
	if topic == "again" {
		records = fixtureRecords(t)
	}
	for i := range transactions {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		if err := client.ProduceSync(t.Context(), records()...).FirstErr(); err != nil {
			return err
		}
		if err := client.EndTransaction(t.Context(), kgo.TransactionEndTry(i%3 != 1)); err != nil {
			return err
		}
	}
	return nil
}

// fixtureRecords returns a function that returns the next 200 records of the compacted topics in
// the fixtures. After the last record it starts again with the first one.
func fixtureRecords(t *testing.T) func() []*kgo.Record {
	t.Helper()
	s, err := logstore.Open([]string{fixture.Unpack(t, "logs")}, logstore.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	var all []*kgo.Record
	for _, name := range []string{"compacted", "compacted-zstd"} {
		p, err := s.Partition(naming.TopicPartition{Topic: name})
		if err != nil {
			t.Fatal(err)
		}
		for offset := range p.EndOffset() {
			l, err := p.Locate(offset)
			if err != nil {
				continue // compacted away
			}
			r, err := l.ReadRecord()
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, &kgo.Record{Key: r.Key, Value: r.Value})
		}
	}
	if len(all) < 100 {
		t.Fatalf("the fixtures have %d records", len(all))
	}
	next := 0
	return func() (some []*kgo.Record) {
		for range 200 {
			r := *all[next%len(all)]
			some = append(some, &r)
			next++
		}
		return some
	}
}

// copyTopics copies the cleaned topics from a broker's log directory to a new directory.
func copyTopics(t *testing.T, logDir string) string {
	t.Helper()
	to := t.TempDir()
	for _, topic := range cleanedTopics {
		if err := os.CopyFS(filepath.Join(to, topic.name+"-0"), os.DirFS(filepath.Join(logDir, topic.name+"-0"))); err != nil {
			t.Fatal(err)
		}
	}
	return to
}

// activeSegmentBase returns the base offset of the active segment. This is the offset up to
// which a cleaner can clean the topic.
func activeSegmentBase(t *testing.T, dir, topic string) string {
	t.Helper()
	names := strings.Fields(segmentNames(t, dir, topic))
	if len(names) < 2 {
		t.Fatalf("%s has one segment", topic)
	}
	base, err := strconv.Atoi(strings.TrimSuffix(names[len(names)-1], ".log"))
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(base)
}

// halfCleaned returns nil if a cleaner is in the middle of a log: it is writing a segment that
// is not the first one.
func halfCleaned(dir string) error {
	names, err := filepath.Glob(filepath.Join(dir, "*-0", "*.log.cleaned"))
	for _, name := range names {
		if !strings.HasPrefix(filepath.Base(name), strings.Repeat("0", 20)) {
			return nil
		}
	}
	return fmt.Errorf("no cleaner is in the middle of a log, it is writing %v: %w", names, cmp.Or(err, os.ErrNotExist))
}

// cleanedUpTo returns nil if the broker's checkpoint has the wanted offset of each topic.
func cleanedUpTo(dir string, wants map[string]string) error {
	file, err := os.ReadFile(filepath.Join(dir, "cleaner-offset-checkpoint"))
	if err != nil {
		return err
	}
	for topic, want := range wants {
		if !strings.Contains(string(file), "\n"+topic+" 0 "+want+"\n") {
			return fmt.Errorf("%s is not cleaned up to offset %s: the checkpoint is %q", topic, want, file)
		}
	}
	return nil
}

// cleanWithKlogfs cleans the topics in a directory with klogfs and returns their records.
func cleanWithKlogfs(t *testing.T, dir string, config map[string]string) map[string]string {
	t.Helper()
	s, err := logstore.Open([]string{dir}, logstore.Options{Adopt: true, Config: map[string]string{"log.cleaner.enable": "false"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, topic := range cleanedTopics {
		if err := s.AlterTopic(topic.name, config); err != nil {
			t.Fatal(err)
		}
		p, err := s.Partition(naming.TopicPartition{Topic: topic.name})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.Compact(context.WithoutCancel(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return cleanedRecords(t, dir)
}

// cleanedRecords returns the records of each cleaned topic as lines of JSON.
func cleanedRecords(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, topic := range cleanedTopics {
		all[topic.name] = string(recordsAsJSON(t, dir, topic.name))
	}
	return all
}

// recordsAsJSON returns the records of partition 0 of a topic as lines of JSON, also those of aborted transactions.
func recordsAsJSON(t testing.TB, dir, topic string) []byte {
	t.Helper()
	s, err := logstore.Open([]string{dir}, logstore.Options{ReadOnly: true, Isolation: txn.ReadUncommitted})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	p, err := s.Partition(naming.TopicPartition{Topic: topic})
	if err != nil {
		t.Fatal(err)
	}
	r := p.View(format.JSONL).Open()
	defer r.Close()
	var text []byte
	for {
		block, err := r.Read(int64(len(text)), 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if len(block.B) == 0 {
			return text
		}
		text = append(text, block.B...)
		block.Release()
	}
}

// offsetsOf returns the offsets of records, one per line. The records are lines of JSON.
func offsetsOf(records string) string {
	var all strings.Builder
	for line := range strings.Lines(records) {
		_, rest, _ := strings.Cut(line, `"offset":`)
		offset, _, _ := strings.Cut(rest, ",")
		all.WriteString(offset + "\n")
	}
	return all.String()
}
