package view

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/record"
)

// modelLog is a log, and the text that it must have.
type modelLog struct {
	*testLog

	mu     sync.RWMutex // write-locked while a record is appended
	text   []byte
	starts []int // the position of each record in text
}

// TestReadersShareMemory has readers, lookups and writers of several logs. Their batches need between nothing and most of the
// memory for decoding. Some calls are canceled. No call may hang, and each must return the right bytes. Readers take turns:
// an idle one gives its memory to others, and a waiting one can be interrupted.
func TestReadersShareMemory(t *testing.T) {
	s := newStore(memdisk.New())
	s.env.Segments.Budget = batch.NewBudget(4 << 20)
	var logs []*modelLog
	for _, codec := range []string{"zstd", "lz4", "gzip", "uncompressed"} {
		logs = append(logs, &modelLog{testLog: s.open(t, codec, true, map[string]string{
			"compression.type": codec, "max.message.bytes": "16777216", "segment.bytes": "2200000",
		})})
	}
	const each = 3
	finishes(t, "one of many readers", func() {
		var all sync.WaitGroup
		for i, l := range logs {
			all.Go(func() { l.write(t, rand.New(rand.NewPCG(uint64(i)+fixture.Seed(), 0))) })
			for n := range uint64(each) {
				all.Go(func() { l.read(t, rand.New(rand.NewPCG(uint64(i)+fixture.Seed(), 1+n))) })
				all.Go(func() { l.lookUp(t, rand.New(rand.NewPCG(uint64(i)+fixture.Seed(), 100+n))) })
			}
			all.Go(func() { l.poll(t) })
		}
		all.Wait()
	})
	checkMemoryFreed(t, logs[0].testLog)
}

const modelRecords = 40

// modelValue returns a compressible value of a few bytes to 2.1 MB. It must fit into a segment.
func modelValue(random *rand.Rand) []byte {
	unit := make([]byte, 1+random.IntN(100))
	for i := range unit {
		unit[i] = 'a' + byte(random.IntN(26))
	}
	return bytes.Repeat(unit, 1+random.IntN(1+(1<<random.IntN(22))/len(unit)))
}

func (l *modelLog) write(t *testing.T, random *rand.Rand) {
	for range modelRecords {
		value := modelValue(random)
		l.mu.Lock()
		if _, err := l.producer.Append(format.ProducerRecord{Timestamp: -1, Value: value}); err != nil {
			t.Error(err)
		}
		l.starts = append(l.starts, len(l.text))
		l.text = append(append(l.text, value...), '\n')
		l.mu.Unlock()
		time.Sleep(time.Duration(random.IntN(10)) * time.Millisecond)
	}
}

// randomContext returns a context that ends soon, or never.
func randomContext(random *rand.Rand) (context.Context, context.CancelFunc) {
	if random.IntN(3) > 0 {
		return context.WithCancel(context.Background())
	}
	return context.WithTimeout(context.Background(), time.Duration(random.IntN(5))*time.Millisecond)
}

// check compares the result of a read with the model.
func (l *modelLog) check(t *testing.T, pos int, got []byte) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if pos+len(got) > len(l.text) || !bytes.Equal(got, l.text[pos:pos+len(got)]) {
		t.Errorf("%s: %d bytes at %d are wrong", l.Log.Name(), len(got), pos)
	}
}

// read reads from random positions on.
func (l *modelLog) read(t *testing.T, random *rand.Rand) {
	r := l.View(format.Values).Open()
	defer r.Close()
	pos := 0
	for range 200 {
		ctx, cancel := randomContext(random)
		if random.IntN(10) == 0 {
			size, err := r.SizeContext(ctx)
			if err == nil && size > 0 {
				pos = random.IntN(int(size))
			}
		}
		b, err := r.ReadContext(ctx, int64(pos), 1+random.IntN(1<<18))
		switch {
		case err == nil:
			l.check(t, pos, b.B)
			pos += len(b.B)
			b.Release()
		case !isCanceled(ctx, err):
			t.Errorf("%s: read at %d: %v", l.Log.Name(), pos, err)
		}
		cancel()
	}
}

// lookUp reads records by their offsets.
func (l *modelLog) lookUp(t *testing.T, random *rand.Rand) {
	for range 50 {
		l.mu.RLock()
		n := len(l.starts)
		l.mu.RUnlock()
		if n == 0 {
			time.Sleep(time.Millisecond)
			continue
		}
		loc, err := l.Log.Locate(int64(random.IntN(n)))
		if err != nil {
			t.Error(err)
			continue
		}
		l.readValue(t, random, loc)
	}
}

func (l *modelLog) readValue(t *testing.T, random *rand.Rand, loc record.Location) {
	ctx, cancel := randomContext(random)
	defer cancel()
	r := loc.Open(record.PartValue)
	defer r.Close()
	from := random.Int64N(loc.ValueSize)
	b := make([]byte, min(1000, loc.ValueSize-from))
	n, err := r.ReadAt(ctx, b, from)
	if err != nil {
		if !errors.Is(err, ctx.Err()) {
			t.Error(err)
		}
		return
	}
	l.mu.RLock()
	start := l.starts[loc.Offset]
	l.mu.RUnlock()
	l.check(t, start+int(from), b[:n])
}

// poll reads the log up to the last record, while it grows.
func (l *modelLog) poll(t *testing.T) {
	r := l.View(format.Values).Open()
	defer r.Close()
	for pos := 0; ; {
		b, err := r.Read(int64(pos), 1<<20)
		if err != nil {
			t.Errorf("%s: read at %d: %v", l.Log.Name(), pos, err)
			return
		}
		if len(b.B) == 0 {
			time.Sleep(time.Millisecond)
		}
		l.check(t, pos, b.B)
		pos += len(b.B)
		b.Release()
		l.mu.RLock()
		done := len(l.starts) == modelRecords && pos == len(l.text)
		l.mu.RUnlock()
		if done {
			return
		}
	}
}
