package produce

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// TestWritersThatFail runs random programs, one after the other, on an open file. They meet bad lines, a full disk,
// timeouts and kills. Each record must be a line of the input, and be stored once. A line may only be missing if its
// program has got an error for it, or was killed, and an error must name it. Afterwards, the file must take lines again.
func TestWritersThatFail(t *testing.T) {
	seen := map[string]int{}
	events := []string{"bad line", "full disk", "timeout", "sent again", "kill", "failed piece"}
	const mostRuns = 5000 // some seeds take longer to meet a rare event
	runs := fixture.SoakSize(fixture.Size(200, 500), 2000)
	for run := 0; run < runs || len(seen) < len(events) && run < mostRuns; run++ {
		f := newModelFile(fixture.Rand(uint64(run)))
		for range 1 + f.random.IntN(3) {
			f.runProgram()
		}
		if err := f.finish(); err != nil {
			t.Fatalf("run %d: %v\n%s", run, err, strings.Join(f.story[max(len(f.story)-30, 0):], "\n"))
		}
		for event := range f.events {
			seen[event]++
		}
	}
	for _, event := range events {
		if seen[event] == 0 {
			t.Errorf("no run had this: %s", event)
		}
	}
}

// modelFile is an open file of a topic. It is also the Target of its writer.
type modelFile struct {
	random *rand.Rand
	w      *LineWriter
	config config.Topic
	logs   []Log
	// faults is the chance that a partition fails.
	faults float64
	// echoes counts the last writes of several lines that have failed only because earlier ones did, and mostEchoes is its peak.
	echoes, mostEchoes int

	// lines has the lines of all programs, with their newlines.
	lines []*modelLine
	// program is the one that runs, and authors those that have written the last line.
	program int
	authors []int
	// named has the errors, and newlines counts as these do. It is unknown after a program has dropped text unseen.
	named    []*LostLines
	newlines int64
	stored   []string
	// refused is what the status shows, and misled is set if that was ever wrong.
	refused  partition.RefusedLine
	misled   error
	isStored map[string]bool
	// wasFailing is set if the last request has followed a failed one.
	wasFailing bool
	events     map[string]bool
	story      []string
}

type modelLine struct {
	text string
	good bool
	// number is its number in the file, once its newline is written. failed is set if its program knows that it may be lost.
	number int64
	failed bool
}

func newModelFile(random *rand.Rand) *modelFile {
	f := &modelFile{random: random, events: map[string]bool{}, isStored: map[string]bool{}, faults: oneOf(random, 0, 0.02, 0.3)}
	f.config = config.NewTopic(nil, map[string]string{"max.message.bytes": "3000"}, batch.CodecNone)
	isCluster := random.IntN(2) == 0
	for range oneOf(random, 1, 3) {
		f.logs = append(f.logs, &modelLog{f: f, isCluster: isCluster})
	}
	f.w = NewLineWriter(f, oneOf(random, format.Values, format.TSV))
	f.w.SetHost(Host{Predecessors: f.Predecessors})
	return f
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (f *modelFile) Name() string                   { return "t" }
func (f *modelFile) Config() config.Topic           { return f.config }
func (f *modelFile) Choose(int) ([]Log, int, error) { return f.logs, f.random.IntN(len(f.logs)), nil }

func (f *modelFile) Refuse(line partition.RefusedLine) {
	f.events["bad line"] = true
	f.refused = line
}

func (f *modelFile) Refused() *partition.RefusedLine { return &f.refused }

// checkRefused notes an error if the status names a line as lost that is stored.
func (f *modelFile) checkRefused() {
	for _, text := range f.stored[len(f.isStored):] {
		f.isStored[text] = true
	}
	// A line's number is at most its place in the input, because programs drop text.
	for _, l := range f.lines[min(max(f.refused.From, 1)-1, int64(len(f.lines))):] {
		if l.number > f.refused.To {
			break
		}
		if l.number >= max(f.refused.From, 1) && f.isStored[l.text] {
			f.misled = fmt.Errorf("line %d is stored, but the status has %+v", l.number, f.refused)
		}
	}
}

func (f *modelFile) Predecessors() int {
	if slices.Contains(f.authors, f.program) {
		return 0
	}
	return len(f.authors)
}

// request passes bytes to the writer, as a mount does.
func (f *modelFile) request(b []byte) (int, error) {
	if f.wasFailing || f.w.failed != nil { // only those change the status, and the check is slow
		f.checkRefused()
	}
	f.wasFailing = f.w.failed != nil
	continues := f.w.Pending()
	n, err := f.w.Write(b)
	f.story = append(f.story, fmt.Sprintf("program %d: %d bytes %.30q…%q: %d, %v", f.program, len(b), b, b[max(len(b)-10, 0):], n, err))
	if bytes.Contains(b, newline) || !continues && err == nil {
		f.authors = nil
	}
	if (err != nil || f.w.Pending()) && !slices.Contains(f.authors, f.program) {
		f.authors = append(f.authors, f.program)
	}
	lost, _ := errors.AsType[*LostLines](err)
	if err == nil || len(f.named) == 0 || f.named[len(f.named)-1].Line != lost.Line {
		f.echoes = 0
	} else if countLines(b) > 1 && len(b) < pieceBytes {
		f.echoes++
		f.mostEchoes = max(f.mostEchoes, f.echoes)
	}
	f.note(err)
	if err != nil && len(b) >= pieceBytes {
		f.events["failed piece"] = true
	}
	return n, err
}

func (f *modelFile) note(err error) {
	if lost, ok := errors.AsType[*LostLines](err); ok {
		f.named = append(f.named, lost)
	}
}

// modelPiece is the size at which the kernel splits a write.
const modelPiece = 1<<20 - 100

// write is write(2) in the usual loop. It returns how much was taken before an error.
func (f *modelFile) write(b []byte) (taken int, _ error) {
	for taken < len(b) {
		piece := b[taken:min(len(b), taken+modelPiece)]
		n, err := f.request(piece)
		if err != nil && n == 0 && taken > 0 { // the kernel has returned a short count
			n, err = f.request(piece)
		}
		taken += n
		if err != nil && n == 0 {
			return taken, err
		}
	}
	return taken, nil
}

// finish closes the file after a few good lines, and compares the log with the input.
func (f *modelFile) finish() error {
	f.faults = 0
	f.program++
	var last *modelLine
	for range 3 {
		last = f.newLine(20, false)
		_, err := f.write([]byte(last.text))
		last.failed = err != nil
	}
	if err := f.w.Flush(); err != nil || last.failed {
		return fmt.Errorf("the file doesn't go on, or its close returns %w", err)
	}
	f.checkRefused()
	if f.misled != nil {
		return f.misled
	}
	if f.mostEchoes > 12 { // three programs may each try four times
		return fmt.Errorf("%d writes in a row fail for an earlier one", f.mostEchoes)
	}
	count := map[string]int{}
	for _, record := range f.stored {
		count[record]++
	}
	for _, l := range f.lines {
		isNamed := func(e *LostLines) bool { return e.From <= l.number && l.number <= e.To }
		switch n := count[l.text]; {
		case n > 1 || n == 1 && !l.good:
			return fmt.Errorf("%.30q is stored %d times", l.text, n)
		case n == 0 && !l.failed:
			return fmt.Errorf("%.30q is lost without an error", l.text)
		case n == 0 && l.number > 0 && !slices.ContainsFunc(f.named, isNamed):
			return fmt.Errorf("no error names line %d, %.30q", l.number, l.text)
		}
		delete(count, l.text)
	}
	for record := range count {
		return fmt.Errorf("nobody wrote %.100q", record)
	}
	return nil
}

// modelLog is a partition that fails at random.
type modelLog struct {
	f         *modelFile
	isCluster bool
	// unconfirmed is how many batches of the last call are stored, but were not counted.
	unconfirmed int
}

func (l *modelLog) Encoding() Encoding    { return Encoding{Config: &l.f.config, Now: testNow} }
func (l *modelLog) CheckRoom(int64) error { return nil }

func (l *modelLog) StoreBatches(ctx context.Context, data []byte, batches []segment.Batch, now int64) (int, error) {
	l.unconfirmed = 0
	return l.StoreAgain(ctx, data, batches, now)
}

func (l *modelLog) StoreAgain(_ context.Context, data []byte, batches []segment.Batch, _ int64) (int, error) {
	f, had := l.f, l.unconfirmed
	if had > 0 {
		f.events["sent again"] = true
	}
	done, reached := len(batches), len(batches)
	var err error
	if f.random.Float64() < f.faults {
		f.echoes = 0
		done = f.random.IntN(len(batches))
		reached, err = done, syscall.ENOSPC
		if l.isCluster {
			reached = max(had, done+f.random.IntN(len(batches)-done+1))
			err = fmt.Errorf("%w; %w", syscall.ETIMEDOUT, ErrUnconfirmed)
		}
		f.events[map[bool]string{false: "full disk", true: "timeout"}[l.isCluster]] = true
	}
	l.unconfirmed = reached - done
	d := batch.NewDecoding()
	defer d.Release()
	for i, b := range batches[:reached] {
		if err := d.Decoder.Decode(data[:b.Size], &d.Records); err != nil {
			return 0, err
		}
		var r batch.Record
		for i >= had && d.Records.Next(&r) {
			f.stored = append(f.stored, strings.TrimPrefix(fmt.Sprintf("%s\t%s\n", r.Key, r.Value), "\t"))
		}
		data = data[b.Size:]
	}
	return done, err
}
