package restore_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// model is a random backup, and what a consumer of committed records gets from it.
type model struct {
	*rand.Rand
	t   *testing.T
	dir string
	// logs has all records of each partition of topic p, and ends their end offsets.
	logs [][]*modelRecord
	ends []int64
}

type modelRecord struct {
	offset, timestamp int64
	text              string
	// marker is the timestamp of its commit marker, 0 outside of a transaction, and math.MaxInt64 if it wasn't committed.
	marker int64
}

// modelGroups is the number of groups. Group n has committed n/(modelGroups-2) of each partition, so the last one is beyond the end.
const modelGroups = 40

func newModel(t *testing.T, seed uint64, batches int) *model {
	m := &model{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, dir: testbatch.Broker(t, nil)}
	var commits []byte
	starts := map[naming.TopicPartition]int64{}
	for number := range int32(3) {
		tp := naming.TopicPartition{Topic: "p", Partition: number}
		m.writeLog(tp, batches>>(2*number))
		starts[tp] = m.Int64N(m.ends[number]/10 + 1)
		m.logs[number] = slices.DeleteFunc(m.logs[number], func(r *modelRecord) bool { return r.offset < starts[tp] })
		for group := range modelGroups {
			c := coordinator.OffsetCommit{Group: fmt.Sprint("g", group), Topic: "p", Partition: number, Offset: m.commit(group, int(number)), Metadata: "m"}
			commits = append(commits, testbatch.At(t, int64(int(number)*modelGroups+group), batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(1, c.Key(), c.Value(), nil) })...)
		}
	}
	m.write("__consumer_offsets-0", 0, commits)
	fixture.WriteFile(t, filepath.Join(m.dir, layout.LogStartFile), layout.AppendOffsets(nil, starts))
	return m
}

func (m *model) commit(group, partition int) int64 {
	return m.ends[partition] * int64(group) / (modelGroups - 2)
}

func (m *model) write(partition string, base int64, log []byte) {
	fixture.MkdirAll(m.t, filepath.Join(m.dir, partition))
	fixture.WriteFile(m.t, filepath.Join(m.dir, partition, layout.SegmentFile(base, layout.SuffixLog)), log)
}

// writeLog writes a partition. Each offset has ten times its number as its timestamp, except with LogAppendTime.
func (m *model) writeLog(tp naming.TopicPartition, batches int) {
	var log []byte
	var records []*modelRecord
	var base, next int64
	open := map[int64][]*modelRecord{}
	for range batches {
		if len(log) > 0 && m.IntN(50) == 0 {
			m.write(tp.String(), base, log)
			log, base = nil, next
		}
		producer := m.Int64N(6) - 3 // half of the batches are in transactions
		if open[producer] != nil && m.IntN(2) == 0 {
			kind := batch.ControlType(m.IntN(2))
			marker := testbatch.Ended(m.t, kind, producer, 0, 0, 10*next)
			batch.SetBaseOffset(marker, next)
			for _, r := range open[producer] {
				if kind == batch.ControlCommit {
					r.marker = 10 * next
				}
			}
			log, open[producer], next = append(log, marker...), nil, next+1
			continue
		}
		b, count := m.newBatch(next, producer)
		eachRecord(m.t, b, func(r *batch.Record) {
			record := &modelRecord{offset: r.Offset, timestamp: r.Timestamp, text: describe(r)}
			if records = append(records, record); producer >= 0 {
				record.marker, open[producer] = math.MaxInt64, append(open[producer], record)
			}
		})
		log, next = append(log, b...), next+count
	}
	m.write(tp.String(), base, log)
	m.logs, m.ends = append(m.logs, records), append(m.ends, next)
}

// newBatch returns a batch with any codec, which may have lost records to compaction, and its number of offsets.
func (m *model) newBatch(base, producer int64) ([]byte, int64) {
	opts, count := batch.BuilderOptions{Codec: batch.Codec(m.IntN(5))}, 1+m.Int64N(1<<m.IntN(7))
	if producer >= 0 {
		opts.Producer, opts.Transactional = &batch.Producer{ID: producer}, true
	}
	b := testbatch.At(m.t, base, opts, func(b *batch.Builder) {
		for offset := base; offset < base+count; offset++ {
			values := [][]byte{nil, {}, fmt.Append(nil, m.Perm(m.IntN(60)))}
			headers := []batch.RecordHeader{{Key: []byte("h"), Value: values[m.IntN(2)]}}
			b.Append(10*offset, fmt.Append(nil, offset), values[min(m.IntN(8), 2)], headers[:m.IntN(2)])
		}
	})
	if m.IntN(10) == 0 {
		batch.SetLogAppendTime(b, 10*(base+count-1))
	}
	if gaps := m.IntN(4) == 0; gaps || m.IntN(4) == 0 {
		var err error
		keep := func(*batch.Record) bool { return !gaps || m.IntN(2) == 0 }
		if b, _, err = new(batch.Filter).Append(nil, b, &batch.Retention{Keep: keep, KeepEmpty: true, Horizon: 1 << 40}); err != nil {
			m.t.Fatal(err)
		}
	}
	return b, count
}

// check compares a server with the committed records between two times, and the groups and the table with their offsets.
func (m *model) check(s *server, o outcome, topic string, since, until int64) {
	m.t.Helper()
	table, err := os.ReadFile(o.OffsetsFile)
	s.must(err)
	groups, err := s.Groups(m.t.Context())
	s.must(err)
	commits, err := s.Commits(m.t.Context(), groups...)
	s.must(err)
	for number, log := range m.logs {
		var want []string
		var offsets []int64
		for _, r := range log {
			if r.timestamp >= since && r.timestamp <= until && r.marker <= until {
				want, offsets = append(want, r.text), append(offsets, r.offset)
			}
		}
		tp := naming.TopicPartition{Topic: topic, Partition: int32(number)}
		if got := s.records(tp.String()); !slices.Equal(got, want) {
			m.t.Fatalf("%s has %d records, want %d, or they differ", tp, len(got), len(want))
		}
		if got := oldOffsets(m.t, table, tp); !slices.Equal(got, offsets) {
			m.t.Errorf("the table gives %s the old offsets %v, want %v", tp, got, offsets)
		}
		for group := range modelGroups {
			name := fmt.Sprint("g", group)
			read, _ := slices.BinarySearch(offsets, m.commit(group, number))
			if got := commits[name][tp]; got.Offset != int64(read) || got.Metadata != "m" {
				m.t.Errorf("%s has %+v in %s, want offset %d", name, got, tp, read)
			}
		}
	}
}

// oldOffsets returns the old offset for each new one, according to the table.
func oldOffsets(t *testing.T, table []byte, tp naming.TopicPartition) (offsets []int64) {
	for line := range strings.Lines(string(table)) {
		if numbers, ok := strings.CutPrefix(line, fmt.Sprintf("p,%s,%d,", tp.Topic, tp.Partition)); ok {
			var old, current, count int64
			if _, err := fmt.Sscanf(numbers, "%d,%d,%d", &old, &current, &count); err != nil || current != int64(len(offsets)) {
				t.Fatalf("row %q after %d records: %v", line, len(offsets), err)
			}
			for i := range count {
				offsets = append(offsets, old+i)
			}
		}
	}
	return offsets
}

func TestIntoClusterSelects(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		m, s := newModel(t, seed, 400), newServer(t)
		m.check(s, s.restore(m.dir, acceptingOpen), "p", 0, math.MaxInt64-1)
		for i := range 3 {
			since := m.Int64N(10 * m.ends[i])
			until, name := since+m.Int64N(10*m.ends[i]), fmt.Sprint("part", i)
			a := attempt{Options: restore.Options{Until: &until, Rename: map[string]string{"p": name}}, running: restore.RunningOptions{Since: &since}}
			a.AcceptLoss = true
			m.check(s, s.restore(m.dir, a), name, since, until)
		}
	}
}

// TestIntoClusterSurvives loses requests and answers, and ends runs with a journal that is behind, as kill -9 does.
func TestIntoClusterSurvives(t *testing.T) {
	t.Parallel()
	for seed := range fixture.Size[uint64](1, 3) {
		m, s := newModel(t, seed, []int{300, 300, 3000}[seed]), newServer(t) // the last one merges batches
		var mu sync.Mutex
		var kill context.CancelFunc
		stored, faults := map[[2]int32]bool{}, 0
		a := via(&flaky{Cluster: s, produce: func(appends []cluster.Append, send func([]cluster.Append) [][]cluster.Produced) [][]cluster.Produced {
			mu.Lock()
			defer mu.Unlock()
			fault, arrived := faults == 0 || faults < 30 && m.IntN(2) == 0, slices.Clone(appends)
			for i, a := range arrived {
				if fault {
					arrived[i].Batches = a.Batches[:m.IntN(len(a.Batches)+1)]
				}
				for _, b := range arrived[i].Batches { // a broker that has forgotten the producer would store it twice
					h, _ := batch.ParseHeader(b)
					if id := [2]int32{a.Replica.Number, h.BaseSequence}; stored[id] {
						t.Errorf("the batch with partition and sequence number %v was sent again", id)
					} else {
						stored[id] = true
					}
				}
			}
			var results [][]cluster.Produced
			if slices.ContainsFunc(arrived, func(a cluster.Append) bool { return len(a.Batches) > 0 }) {
				results = send(arrived)
			}
			if !fault {
				return results
			}
			if faults++; faults%3 == 1 {
				kill()
			}
			return allFail(appends, cluster.ErrNoLeader)
		}})
		a.running.Rate = 2 << 20 // for small rounds
		var journals [][]byte
		for runs := 1; ; runs++ {
			a.ctx, kill = context.WithCancel(t.Context())
			a.AcceptLoss = true
			o := s.try(m.dir, a)
			if kill(); o.err == nil && runs > 1 {
				m.check(s, o, "p", 0, math.MaxInt64-1)
				break
			} else if !errors.Is(o.err, context.Canceled) {
				t.Fatalf("run %d: %v", runs, o.err)
			}
			name := filepath.Join(o.journal, "journal.json")
			journal, err := os.ReadFile(name)
			s.must(err)
			journals = append(journals, journal)
			journals = journals[:max(len(journals)-m.IntN(2), 1)]
			fixture.WriteFile(t, name, journals[len(journals)-1])
		}
	}
}
