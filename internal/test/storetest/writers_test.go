package storetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// TestConcurrentWriters checks that no lines of concurrent writers are lost, and that a reader only
// sees complete lines.
func TestConcurrentWriters(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir(), logstore.Options{})
	p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "20000"})
	const writers, each = 8, 300
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for i := range each {
				teststore.Produce(t, p, fmt.Sprintf("%d-%d", w, i))
			}
		})
	}
	stop := make(chan struct{})
	go func() { // a concurrent reader
		defer close(stop)
		for p.EndOffset() < writers*each {
			size, err := p.View(format.Values).SizeContext(t.Context())
			if err != nil {
				t.Error(err)
				return
			}
			r := p.View(format.Values).Open()
			b, err := r.Read(max(size-20, 0), 1<<20)
			if err != nil || len(b.B) > 0 && b.B[len(b.B)-1] != '\n' {
				t.Errorf("tail %q, %v", b.B, err)
			}
			r.Close()
		}
	}()
	wg.Wait()
	<-stop
	next := map[string]int{}
	lines := strings.Split(strings.TrimSuffix(teststore.Text(t, p, format.Values), "\n"), "\n")
	for _, line := range lines {
		w, i, _ := strings.Cut(line, "-")
		if i != fmt.Sprint(next[w]) {
			t.Fatalf("writer %s: %s after %d", w, i, next[w])
		}
		next[w]++
	}
	if len(lines) != writers*each {
		t.Fatalf("%d lines", len(lines))
	}
}

// TestCloseWithWriters closes a store while others write. When it is opened again, it has every
// acknowledged line, once and in order, and at most one more line of each writer.
func TestCloseWithWriters(t *testing.T) {
	t.Parallel()
	const writers = 4
	for range 20 {
		dir := t.TempDir()
		s := openStore(t, dir, logstore.Options{})
		p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "200"})
		var acked [writers]int
		var wg sync.WaitGroup
		for i := range writers {
			wg.Go(func() {
				w := produce.NewLineWriter(p, format.Values)
				for {
					if _, err := w.Write(fmt.Appendf(nil, "writer %d wrote line %d, and the log rolls\n", i, acked[i])); err != nil {
						if !errors.Is(err, layout.ErrClosed) {
							t.Error(err)
						}
						return
					}
					acked[i]++
				}
			})
		}
		fixture.Eventually(t, func() bool { return p.EndOffset() >= 20 })
		teststore.Close(t, s)
		wg.Wait()

		s = openStore(t, dir, logstore.Options{})
		p, err := s.Partition(naming.TopicPartition{Topic: "t", Partition: 0})
		if err != nil {
			t.Fatal(err)
		}
		var stored [writers]int
		for line := range strings.Lines(teststore.Text(t, p, format.Values)) {
			var i, n int
			if _, err := fmt.Sscanf(line, "writer %d wrote line %d, and the log rolls\n", &i, &n); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			if n != stored[i] {
				t.Fatalf("line %d of writer %d comes after %d of its lines", n, i, stored[i])
			}
			stored[i]++
		}
		for i := range writers {
			if stored[i] < acked[i] || stored[i] > acked[i]+1 {
				t.Errorf("writer %d has %d lines in the log, %d were acknowledged", i, stored[i], acked[i])
			}
		}
		teststore.Close(t, s)
	}
}

// logOp is an operation on a log: append values, read an offset, get the end offset, or delete the
// records below an offset.
type logOp struct {
	kind   string
	values []string
	offset int64
}

// logResult is the result of an operation: an offset, or a value that is "" if there is none.
type logResult struct {
	offset int64
	value  string
}

// logState is the state of a log if operations happen one after the other.
type logState struct {
	start  int64
	values []string
}

func (s logState) step(op logOp, got logResult) (bool, logState) {
	end := int64(len(s.values))
	switch op.kind {
	case "append":
		return got.offset == end, logState{s.start, append(s.values[:end:end], op.values...)}
	case "end":
		return got.offset == end, s
	case "delete":
		next := logState{max(s.start, op.offset), s.values}
		// The result may be from a later deletion.
		return got.offset >= next.start, next
	}
	want := ""
	if op.offset >= s.start && op.offset < end {
		want = s.values[op.offset]
	}
	return got.value == want, s
}

// TestLinearizable has several goroutines append, read and delete, while segments roll. The results
// must be possible if all operations happened one after the other, and each one that ended before
// another began also happened before it.
func TestLinearizable(t *testing.T) {
	t.Parallel()
	model := porcupine.Model{
		Init: func() any { return logState{} },
		Step: func(state, in, out any) (bool, any) { return state.(logState).step(in.(logOp), out.(logResult)) },
		Equal: func(a, b any) bool {
			x, y := a.(logState), b.(logState)
			return x.start == y.start && slices.Equal(x.values, y.values)
		},
	}
	const rounds, clients, ops = 15, 8, 30
	s := openStore(t, t.TempDir(), logstore.Options{Config: config.Server{"log.segment.bytes": "1000", "log.segment.delete.delay.ms": "0"}})
	for round := range rounds {
		p := teststore.NewTopic(t, s, fmt.Sprint("t", round), nil)
		var history []porcupine.Operation
		var mu sync.Mutex
		var wg sync.WaitGroup
		begun := time.Now()
		for client := range clients {
			wg.Go(func() {
				for n := range ops {
					op := randomOp(p, fmt.Sprintf("%d/%d", client, n))
					call := time.Since(begun).Nanoseconds()
					got, err := do(p, op)
					returned := time.Since(begun).Nanoseconds()
					if err != nil {
						t.Errorf("%+v: %v", op, err)
						return
					}
					mu.Lock()
					history = append(history, porcupine.Operation{ClientId: client, Input: op, Call: call, Output: got, Return: returned})
					mu.Unlock()
				}
			})
		}
		wg.Wait()
		if !porcupine.CheckOperations(model, history) {
			t.Fatalf("no order of these operations has these results: %+v", history)
		}
	}
}

func randomOp(p *logstore.Partition, value string) logOp {
	near := max(0, p.EndOffset()-5+fixture.SharedRand.Int64N(8))
	switch n := fixture.SharedRand.IntN(20); {
	case n < 8:
		return logOp{kind: "append", values: []string{value, value + "+"}[:1+n%2]}
	case n < 17:
		return logOp{kind: "read", offset: near}
	case n < 19:
		return logOp{kind: "end"}
	}
	return logOp{kind: "delete", offset: max(0, near-5)}
}

// do executes an operation. If a record was deleted while it was being read, it tries again.
func do(p *logstore.Partition, op logOp) (logResult, error) {
	switch op.kind {
	case "append":
		records := make([]format.ProducerRecord, len(op.values))
		for i, v := range op.values {
			records[i] = format.ProducerRecord{Timestamp: -1, Value: []byte(v)}
		}
		base, err := p.Append(records...)
		return logResult{offset: base}, err
	case "end":
		return logResult{offset: p.EndOffset()}, nil
	case "delete":
		start, err := p.DeleteRecords(op.offset)
		return logResult{offset: start}, err
	}
	for {
		loc, err := p.Locate(op.offset)
		if errors.Is(err, layout.ErrNoRecord) {
			return logResult{}, nil
		}
		if err != nil {
			return logResult{}, err
		}
		value, err := loc.ReadValue(nil)
		if !errors.Is(err, layout.ErrDeleted) {
			return logResult{value: string(value)}, err
		}
	}
}
