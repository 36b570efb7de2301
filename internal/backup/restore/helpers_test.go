package restore_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// result is what a restore has done.
type result struct {
	*restore.Report
	t        testing.TB
	dir      string // of the first broker
	err      error
	messages string // the warnings and the damage, a line each
}

// try restores a backup. Without brokers in the options, it uses a new directory.
func try(t testing.TB, backup string, opts restore.Options) *result {
	t.Helper()
	if opts.Brokers == nil {
		opts.Brokers = []restore.Node{{ID: 1, Dir: filepath.Join(t.TempDir(), "target")}}
	}
	r := &result{t: t, dir: opts.Brokers[0].Dir}
	opts.Backup = append([]string{backup}, opts.Backup...)
	opts.Warn = func(message string) { r.messages += message + "\n" }
	opts.Damaged = func(f check.Finding) { r.messages += fmt.Sprintf("damage: %s: %s\n", f.Path(), f.Problem) }
	if opts.Progress == nil {
		opts.Progress = func(string) (func(int64, int64), func()) { return nil, func() {} }
	}
	r.Report, r.err = restore.Run(t.Context(), opts)
	return r
}

// run is like try, but the restore must succeed, and a broker must need to repair nothing.
func run(t testing.TB, backup string, opts restore.Options) *result {
	t.Helper()
	r := try(t, backup, opts)
	if r.err != nil {
		t.Fatalf("%v\n%s", r.err, r.messages)
	}
	_, err := check.Run(t.Context(), []string{r.dir}, check.Options{Found: func(f check.Finding) {
		if f.Damage || f.Derived() && (!opts.Existing || f.TopicPartition == "a-0") {
			t.Errorf("%s: %s", f.Path(), f.Problem)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// says checks the messages.
func (r *result) says(parts ...string) {
	r.t.Helper()
	for _, part := range parts {
		if !strings.Contains(r.messages, part) {
			r.t.Errorf("the messages lack %q:\n%s", part, r.messages)
		}
	}
}

func (r *result) open() *logstore.Store {
	return teststore.Open(r.t, r.dir, logstore.Options{Isolation: txn.ReadCommitted})
}

// values returns the committed values of a partition, separated by spaces.
func values(t testing.TB, s *logstore.Store, partition string) string {
	t.Helper()
	return strings.Join(strings.Fields(teststore.Text(t, teststore.Partition(t, s, partition), format.Values)), " ")
}

// bootstrap returns the records of a type in the bootstrap file.
func bootstrap[T coordinator.MetadataRecord](r *result) (found []T) {
	r.t.Helper()
	file, err := os.ReadFile(filepath.Join(r.dir, layout.BootstrapFile))
	if err != nil {
		r.t.Fatal(err)
	}
	var d batch.Decoding
	for ; len(file) > 0; file = file[batch.StatedSize(file):] {
		if err := d.Decoder.Decode(file, &d.Records); err != nil {
			r.t.Fatal(err)
		}
		for record := (batch.Record{}); !d.Records.Header.Attributes.Control() && d.Records.Next(&record); {
			parsed, err := coordinator.ParseMetadata(record.Value)
			if err != nil {
				r.t.Fatal(err)
			}
			if typed, ok := parsed.(T); ok {
				found = append(found, typed)
			}
		}
	}
	return found
}

// source writes a store with the batches of producers and coordinators.
type source struct {
	*logstore.Store
	t         testing.TB
	dir       string
	sequences map[string]int32
}

// newSource creates a store with some partitions, such as a-0.
func newSource(t testing.TB, partitions ...string) *source {
	s := &source{t: t, dir: t.TempDir(), sequences: map[string]int32{}}
	s.Store = teststore.Open(t, s.dir, logstore.Options{})
	for _, name := range partitions {
		if tp := teststore.ParsePartition(t, name); tp.Partition > 0 {
			s.must(s.AddPartition(tp))
		} else {
			teststore.NewTopic(t, s.Store, tp.Topic, map[string]string{"index.interval.bytes": "100"})
		}
	}
	return s
}

func (s *source) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *source) part(name string) *logstore.Partition {
	return teststore.Partition(s.t, s.Store, name)
}

func (s *source) reopen() {
	teststore.Close(s.t, s.Store)
	s.Store = teststore.Open(s.t, s.dir, logstore.Options{})
}

// closed closes the store, and returns its directory.
func (s *source) closed() string {
	teststore.Close(s.t, s.Store)
	return s.dir
}

// noProducer stands for a batch that is not in a transaction.
const noProducer = -1

// record appends a batch with one record.
func (s *source) record(partition string, timestamp, producer int64, key, value []byte) {
	s.t.Helper()
	var opts batch.BuilderOptions
	if producer != noProducer {
		name := fmt.Sprint(partition, " ", producer)
		opts = batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: producer, BaseSequence: s.sequences[name]}}
		s.sequences[name]++
	}
	_, err := s.part(partition).AppendBatch(testbatch.New(s.t, opts, func(b *batch.Builder) { b.Append(timestamp, key, value, nil) }))
	s.must(err)
}

func (s *source) value(partition string, timestamp, producer int64, value string) {
	s.t.Helper()
	s.record(partition, timestamp, producer, []byte(value), []byte(value))
}

func (s *source) marker(partition string, timestamp, producer int64, kind batch.ControlType) {
	s.t.Helper()
	_, err := s.part(partition).AppendBatch(testbatch.Ended(s.t, kind, producer, 0, 3, timestamp))
	s.must(err)
}

// The states of a transaction that are not in package coordinator.
const prepareAbort, completeCommit, completeAbort = 3, 4, 5

// state appends the state of a producer's transaction to __transaction_state-0.
func (s *source) state(timestamp, producer int64, status byte) {
	s.t.Helper()
	s.stateOf(byte(producer), timestamp, producer, status)
}

// stateOf is like state, for a transactional.id of one byte.
func (s *source) stateOf(id byte, timestamp, producer int64, status byte) {
	s.t.Helper()
	value := binary.BigEndian.AppendUint64([]byte{0, 0}, uint64(producer))
	value = append(append(value, 0, 0, 0, 0, 0, 0, status), make([]byte, 4+8+8)...)
	s.record("__transaction_state-0", timestamp, noProducer, []byte{0, 0, 0, 1, id}, value)
}

// commit appends a commit to __consumer_offsets-0. A negative offset means a tombstone.
func (s *source) commit(timestamp, producer int64, group, partition string, offset int64) {
	s.t.Helper()
	tp := teststore.ParsePartition(s.t, partition)
	c := coordinator.OffsetCommit{Group: group, Topic: tp.Topic, Partition: tp.Partition, Offset: offset, LeaderEpoch: 77, Metadata: "m", Tombstone: offset < 0}
	s.record("__consumer_offsets-0", timestamp, producer, c.Key(), c.Value())
}

// count appends the numbers from 1 to n, a batch each, with these timestamps. It rolls after every third.
func (s *source) count(partition string, n int64) {
	for i := int64(1); i <= n; i++ {
		if s.value(partition, i, noProducer, fmt.Sprint(i)); i%3 == 0 && i < n {
			teststore.Roll(s.t, s.part(partition))
		}
	}
}
