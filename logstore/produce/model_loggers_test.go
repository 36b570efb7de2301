package produce

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
)

// A modelLogger writes each entry at once, and ignores errors.
type modelLogger struct {
	f *modelFile
	// buffer has what it has yet to write.
	buffer []byte
}

// loggers has the ways to write an entry.
var loggers = map[string]func(l *modelLogger, entry []byte) error{
	"Go":             (*modelLogger).write,
	"Python":         (*modelLogger).likePython,
	"python -u":      (*modelLogger).likeUnbufferedPython,
	"Java's streams": (*modelLogger).likeJava,
	"Java's logging": (*modelLogger).likeJavaLogging,
}

const javaBuffer = 8192

func (l *modelLogger) write(b []byte) error {
	_, err := l.f.write(b)
	return err
}

// likePython keeps what a write hasn't taken, if that fits into its buffer.
func (l *modelLogger) likePython(entry []byte) error {
	const size = 1 << 20
	flush := func() error {
		n, err := l.f.write(l.buffer)
		l.buffer = l.buffer[n:]
		return err
	}
	if len(l.buffer)+len(entry) > size {
		if err := flush(); err != nil {
			return err
		}
	}
	l.buffer = append(l.buffer, entry...)
	err := flush()
	if len(l.buffer) > size {
		l.buffer = nil
	}
	return err
}

func (l *modelLogger) likeUnbufferedPython(entry []byte) error {
	if err := l.write(bytes.TrimSuffix(entry, newline)); err != nil {
		return err
	}
	return l.write(newline)
}

// likeJava keeps its whole buffer, even if a write has taken a part of it.
func (l *modelLogger) likeJava(entry []byte) error {
	flush := func() error {
		err := l.write(l.buffer)
		if err == nil {
			l.buffer = nil
		}
		return err
	}
	if len(l.buffer)+len(entry) >= javaBuffer {
		if err := flush(); err != nil {
			return err
		}
	}
	if len(entry) >= javaBuffer {
		return l.write(entry)
	}
	l.buffer = append(l.buffer, entry...)
	return flush()
}

func (l *modelLogger) likeJavaLogging(entry []byte) error {
	for part := range slices.Chunk(entry, javaBuffer) {
		if err := l.likeJava(part); err != nil {
			return err
		}
	}
	return nil
}

// TestLoggersGoOn adds two rules to those of TestWritersThatFail. Once the cause of a failure has passed, at most two more
// entries fail. After refused entries, at most one good line is lost.
func TestLoggersGoOn(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(loggers)) {
		t.Run(name, func(t *testing.T) {
			for run := range fixture.SoakSize(fixture.Size(60, 300), 3000) {
				f := newModelFile(fixture.Rand(uint64(run)))
				if err := f.runLogger(loggers[name]); err != nil {
					t.Fatalf("run %d: %v\n%s", run, err, strings.Join(f.story[max(len(f.story)-30, 0):], "\n"))
				}
			}
		})
	}
}

func (f *modelFile) runLogger(write func(*modelLogger, []byte) error) error {
	logger := &modelLogger{f: f}
	log := func(lines ...*modelLine) {
		var entry []byte
		for _, l := range lines {
			entry = append(entry, l.text...)
		}
		err := write(logger, entry)
		for _, l := range lines {
			l.failed = err != nil
		}
	}
	for range 3 {
		mayLose := f.trouble(log)
		var failed, lost int
		for range 6 {
			log(f.newLine(30, false))
		}
		for _, l := range f.lines[len(f.lines)-6:] {
			if l.failed {
				failed++
			}
			if !slices.Contains(f.stored, l.text) {
				lost++
			}
		}
		if failed > 2 || lost > mayLose {
			return fmt.Errorf("afterwards, %d entries have failed, and %d are lost", failed, lost)
		}
	}
	f.mostEchoes = 0 // a logger sends its bad line again with each entry
	return f.finish()
}

// trouble logs entries that may fail. It returns how many later lines may be lost.
func (f *modelFile) trouble(log func(...*modelLine)) int {
	f.faults = 0
	isOutage := f.random.IntN(3) == 0
	if isOutage {
		f.faults = oneOf(f.random, 0.5, 1)
		for range 1 + f.random.IntN(8) {
			log(f.newLine(oneOf(f.random, 30, 2000), false))
		}
		log(f.newLine(30, false), f.newLine(30, false))
		f.faults = 0
		return 2
	}
	if f.random.IntN(10) == 0 {
		log(f.longLine(oneOf(f.random, javaBuffer-5, javaBuffer, 1_200_000, 2_500_000)))
		return 1
	}
	for range 1 + f.random.IntN(3) {
		entry := []*modelLine{f.newLine(30, true)}
		if f.w.syntax.Format == format.TSV && f.random.IntN(2) == 0 { // a traceback
			entry = append(entry, f.newLine(30, true), f.newLine(30, true))
		}
		log(entry...)
	}
	return 1
}

// longLine adds a line to the input that is too long.
func (f *modelFile) longLine(size int) *modelLine {
	l := f.newLine(size, false)
	l.good = false
	return l
}

// lackingEncoder has no schema for the line 0.
type lackingEncoder struct{ format.Encoder }

func (lackingEncoder) EncodeValue(buf []byte, r *format.ProducerRecord, line []byte) ([]byte, error) {
	if string(line) == "0" {
		return buf, format.ErrNoSchema
	}
	r.Value = line
	return buf, nil
}

// A write whose schema is missing fails as long as it is only repeated. It doesn't hold up a logger's later lines.
func TestLoggerGoesOnWithoutSchema(t *testing.T) {
	for _, refused := range []string{"0\n", strings.Repeat("0\n", blockBytes+1)} {
		p, _ := newProducer(t, nil)
		w := NewLineWriter(p, format.Decoded)
		w.SetEncoder(lackingEncoder{})
		for range 5 {
			if _, err := w.Write([]byte(refused)); !errors.Is(err, format.ErrNoSchema) {
				t.Fatalf("%d bytes: got %v", len(refused), err)
			}
		}
		write(t, w, refused+"1\n")
		write(t, w, "2\n")
		if got := text(t, p, format.Values); got != "1\n2\n" {
			t.Errorf("%d bytes: the log has %q", len(refused), got)
		}
	}
}
