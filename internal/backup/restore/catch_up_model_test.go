package restore_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// modelRounds is the number of steps in which the backup of a model grows.
const modelRounds = 6

// abortAll ends the transactions that are still open.
func (m *model) abortAll() {
	for number := range m.ends {
		var log []byte
		for producer := range int64(3) {
			log = append(log, testbatch.Marker(m.t, m.ends[number]+producer, producer, batch.ControlAbort)...)
		}
		m.write(fmt.Sprint("p-", number), m.ends[number], log)
	}
}

// growTo gives a directory what the backup had after some rounds.
func (m *model) growTo(dir string, round int) {
	if round == 1 {
		m.must(os.CopyFS(dir, os.DirFS(m.dir)))
		cleaned := map[naming.TopicPartition]int64{{Topic: "p"}: 0} // that explains the gaps
		fixture.WriteFile(m.t, filepath.Join(dir, layout.CleanerFile), layout.AppendOffsets(nil, cleaned))
	}
	for number, end := range m.ends {
		name := fmt.Sprint("p-", number)
		segments, err := os.ReadDir(filepath.Join(m.dir, name))
		m.must(err)
		m.must(os.RemoveAll(filepath.Join(dir, name)))
		fixture.MkdirAll(m.t, filepath.Join(dir, name))
		for _, segment := range segments {
			log, err := os.ReadFile(filepath.Join(m.dir, name, segment.Name()))
			m.must(err)
			size := 0
			for h, b := range batch.All(log) {
				if round == modelRounds || h.BaseOffset <= end*int64(round)/modelRounds {
					size += len(b)
				}
			}
			if size > 0 {
				fixture.WriteFile(m.t, filepath.Join(dir, name, segment.Name()), log[:size])
			}
		}
	}
}

func (m *model) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// killed runs an attempt that loses an answer and ends there. Its journal is then as behind as kill -9 can leave it.
func (m *model) killed(s *server, dir string, a attempt) {
	ctx, kill := context.WithCancel(m.t.Context())
	defer kill()
	var mu sync.Mutex
	var name string
	var journal []byte
	left := m.IntN(4)
	a.ctx = ctx
	a.running.Rate = 2 << 20 // for small rounds
	a.running.Cluster = &flaky{Cluster: s, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
		mu.Lock()
		defer mu.Unlock()
		if journal == nil {
			names, _ := filepath.Glob(filepath.Join(s.stateDir, "*", "journal.json"))
			name = names[0]
			journal, _ = os.ReadFile(name)
		}
		results := send(appends)
		left--
		if left < 0 {
			kill()
			return allFail(appends, cluster.ErrNoLeader)
		}
		return results
	}}
	err := s.try(dir, a).err
	if errors.Is(err, context.Canceled) {
		fixture.WriteFile(m.t, name, journal)
		return
	}
	m.must(err)
}

// TestCatchUpModel moves a growing backup in rounds, of which some are killed. With HoldBack, the result is that of one restore.
func TestCatchUpModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(fixture.Size(2, 12)) {
		m, s := newModel(t, seed, 400), newServer(t)
		o := m.move(s, true)
		m.check(s, o, "p", 0, math.MaxInt64-1)
	}
}

// Without HoldBack in the first round, each record still arrives once, and a group that is moved has read exactly what it had.
func TestCatchUpModelAfterPlainRestore(t *testing.T) {
	t.Parallel()
	for seed := range uint64(fixture.Size(2, 12)) {
		m, s := newModel(t, seed, 400), newServer(t)
		o := m.move(s, false)
		for number := range m.logs {
			m.checkInAnyOrder(s, o, number)
		}
	}
}

// move restores the first part of the backup, and catches up with the others.
func (m *model) move(s *server, holdBack bool) (last outcome) {
	m.abortAll()
	dir := filepath.Join(m.t.TempDir(), "backup")
	m.growTo(dir, 1)
	first := acceptingOpen
	first.running.HoldBack = holdBack
	s.restore(dir, first)
	for round := 2; round <= modelRounds; round++ {
		m.growTo(dir, round)
		if m.IntN(2) == 0 {
			m.killed(s, dir, catchingUp)
		}
		if round == modelRounds || m.IntN(3) > 0 {
			last = s.restore(dir, catchingUp)
		}
	}
	return last
}

func (m *model) checkInAnyOrder(s *server, o outcome, number int) {
	tp := naming.TopicPartition{Topic: "p", Partition: int32(number)}
	table, err := os.ReadFile(o.OffsetsFile)
	m.must(err)
	offsets := oldOffsets(m.t, table, tp)
	records := s.records(tp.String())
	committed := slices.DeleteFunc(slices.Clone(m.logs[number]), func(r *modelRecord) bool { return r.marker == math.MaxInt64 })
	if len(records) != len(committed) || len(offsets) != len(committed) {
		m.t.Fatalf("%s has %d records, and the table %d, want %d", tp, len(records), len(offsets), len(committed))
	}
	for _, r := range committed {
		if i := slices.Index(offsets, r.offset); i < 0 || records[i] != r.text {
			m.t.Fatalf("%s lacks the record with offset %d", tp, r.offset)
		}
	}
	for _, group := range o.RunningReport.Groups {
		var n int
		_, err := fmt.Sscanf(group, "g%d", &n)
		m.must(err)
		commits, err := s.Commits(m.t.Context(), group)
		m.must(err)
		for i, old := range offsets {
			if hasRead := old < m.commit(n, number); hasRead != (int64(i) < commits[group][tp].Offset) {
				m.t.Fatalf("%s has offset %d in %s, which is wrong for the record at %d", group, commits[group][tp].Offset, tp, i)
			}
		}
	}
	if len(o.RunningReport.Groups) < modelGroups/2 {
		m.t.Errorf("too many groups were left alone: %v", o.Left)
	}
}
