package produce

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// testNow is the time in all tests, in milliseconds since 1970.
const testNow = 1_800_000_000_000

// newProducer creates a partition on a disk in memory.
func newProducer(t testing.TB, topic map[string]string) (*Producer, *memdisk.Disk) {
	t.Helper()
	d, log := memdisk.New(), slog.New(slog.DiscardHandler)
	dir := logdir.New(d, log, "/log")
	dir.Own = true
	e := testlog.NewEnv(d, log, func() time.Time { return time.UnixMilli(testNow) })
	p := New(partition.New(e, naming.TopicPartition{Topic: "t"}, dir, testlog.Observer{}))
	c := config.NewTopic(nil, topic, batch.CodecNone)
	p.Env.Config.Store(&c)
	if err := d.Mkdir(dir.Path); err != nil {
		t.Fatal(err)
	}
	if err := p.CreateNew(layout.NewUUID()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return p, d
}

// text returns the records of a partition as lines.
func text(t testing.TB, p *Producer, f format.Format) string {
	t.Helper()
	var out []byte
	d := batch.NewDecoding()
	defer d.Release()
	for _, s := range p.Segments() {
		w := s.Walk(0)
		defer w.Close()
		for w.Next() {
			if err := w.Decode(&d.Decoder, &d.Records); err != nil {
				t.Fatal(err)
			}
			var r batch.Record
			for d.Records.Next(&r) {
				out = format.Formatter{Format: f, TopicPartition: p.TopicPartition()}.AppendRecord(out, &w.Header, &r)
			}
		}
		if w.IOErr != nil {
			t.Fatal(w.IOErr)
		}
	}
	return string(out)
}

func write(t testing.TB, w interface{ Write([]byte) (int, error) }, text string) {
	t.Helper()
	if n, err := w.Write([]byte(text)); err != nil || n != len(text) {
		t.Fatalf("write: %d of %d bytes, %v", n, len(text), err)
	}
}

// failOn makes an operation on log files fail. An empty operation means none.
func failOn(d *memdisk.Disk, op string, err error) {
	d.Fail(func(o memdisk.Op) error {
		if o.Name == op && strings.HasSuffix(o.Path, layout.SuffixLog) {
			return err
		}
		return nil
	})
}
