package view

import (
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// testStore has what the logs of a store share.
type testStore struct {
	env  *partition.Env
	opts *Options
	now  int64 // the time in milliseconds since 1970
}

// newStore returns a store on a disk.
func newStore(d disk.FS) *testStore {
	s := &testStore{opts: NewOptions(), now: 1_800_000_000_000}
	s.opts.Refresh = func(naming.TopicPartition) {}
	s.env = testlog.NewEnv(d, slog.New(slog.DiscardHandler), func() time.Time { return time.UnixMilli(s.now) })
	return s
}

// testLog is a log with its views, and a producer for it.
type testLog struct {
	*Views
	producer *produce.Producer
}

// open opens partition 0 of a topic in the log directory /log. If own is set, it is created if it is
// missing. Otherwise it is a broker's.
func (s *testStore) open(t testing.TB, topic string, own bool, settings map[string]string) *testLog {
	t.Helper()
	dir := logdir.New(s.env.Segments.Disk, s.env.Log, "/log")
	dir.Own = own
	dir.Clean.Store(true)
	dir.ReadCheckpoints(func(string, error) {})
	v := New(s.opts, func(o partition.Observer) *partition.Log {
		return partition.New(s.env, naming.TopicPartition{Topic: topic}, dir, o)
	})
	c := config.NewTopic(nil, settings, batch.CodecNone)
	v.Log.Env.Config.Store(&c)
	v.Log.RestoreOffsets()
	if err := s.env.Segments.Disk.Mkdir(v.Log.Env.Dir); err != nil {
		t.Fatal(err)
	}
	v.Log.Open()
	if err := v.Log.CheckOpen(); err != nil {
		t.Fatal(err)
	}
	return &testLog{v, produce.New(v.Log)}
}

// newLog creates a log in a new store on a disk in memory.
func newLog(t testing.TB, settings map[string]string) *testLog {
	t.Helper()
	return newStore(memdisk.New()).open(t, "t", true, settings)
}

// close saves the text indexes of the log, and closes it.
func (l *testLog) close(t testing.TB) {
	t.Helper()
	if err := errors.Join(l.SaveTexts(), l.Log.Close()); err != nil {
		t.Fatal(err)
	}
}

// append appends records with these values as one batch.
func (l *testLog) append(t testing.TB, values ...string) {
	t.Helper()
	records := make([]format.ProducerRecord, len(values))
	for i, v := range values {
		records[i] = format.ProducerRecord{Timestamp: -1, Value: []byte(v)}
	}
	if _, err := l.producer.Append(records...); err != nil {
		t.Fatal(err)
	}
}

// appendBatch appends a batch as a producer sends it.
func (l *testLog) appendBatch(t testing.TB, raw []byte) {
	t.Helper()
	if _, err := l.producer.AppendBatch(raw); err != nil {
		t.Fatal(err)
	}
}

// refresh reads the changes of a broker.
func (l *testLog) refresh(t testing.TB) {
	t.Helper()
	if err := l.Log.Refresh(); err != nil {
		t.Fatal(err)
	}
}

// readAll returns the text of a view. It checks the size of the view.
func readAll(t testing.TB, v *View, size int) string {
	t.Helper()
	r := v.Open()
	defer r.Close()
	text := readFrom(t, r, 0, size)
	if n, err := v.SizeContext(t.Context()); err != nil || n != int64(len(text)) {
		t.Fatalf("the view has a size of %d, %v, but %d bytes", n, err, len(text))
	}
	return text
}

// readFrom reads from a position to the end of the text.
func readFrom(t testing.TB, r *Reader, pos int64, size int) string {
	t.Helper()
	var out strings.Builder
	for {
		b, err := r.Read(pos+int64(out.Len()), size)
		if err != nil {
			t.Fatalf("read at %d: %v", pos+int64(out.Len()), err)
		}
		if len(b.B) == 0 {
			break
		}
		out.Write(b.B)
		b.Release()
	}
	return out.String()
}

// readUntil reads from a position to the end of the text or to an error, with each size in turn. It returns
// the position there.
func readUntil(r *Reader, pos int64, sizes ...int) (int64, error) {
	for i := 0; ; i++ {
		b, err := r.Read(pos, sizes[i%len(sizes)])
		if err != nil {
			return pos, err
		}
		n := len(b.B)
		b.Release()
		if n == 0 {
			return pos, nil
		}
		pos += int64(n)
	}
}

// finishes calls f. If f hangs, it panics and prints all goroutines, because a test can't clean up
// after a reader that hangs.
func finishes(t testing.TB, what string, f func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
	case <-time.After(3 * time.Minute):
		stacks := make([]byte, 1<<20)
		panic(fmt.Sprintf("%s: %s hangs\n%s", t.Name(), what, stacks[:runtime.Stack(stacks, true)]))
	}
}

// hexValue returns a value that takes half its size in a compressed batch.
func hexValue(random *rand.Rand, size int) string {
	b := make([]byte, size/2)
	for i := range b {
		b[i] = byte(random.Uint32())
	}
	return hex.EncodeToString(b)
}

// segmentPath returns the path of a segment of the partition t-0.
func segmentPath(base int64) string {
	return filepath.Join("/log/t-0", layout.SegmentFile(base, layout.SuffixLog))
}

// writeFile replaces the content of a file.
func writeFile(t testing.TB, d disk.FS, name string, content []byte) {
	t.Helper()
	if err := d.Mkdir(filepath.Dir(name)); err != nil {
		t.Fatal(err)
	}
	f, err := d.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(content, 0); err != nil {
		t.Fatal(err)
	}
	if err := f.Truncate(int64(len(content))); err != nil {
		t.Fatal(err)
	}
}
