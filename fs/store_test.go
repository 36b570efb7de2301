package fs

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// fakeStore is a writable store with one partition in memory. A call of any method that it
// doesn't have panics.
type fakeStore struct {
	source.Store
	info source.Info
	p    *fakePartition
}

func newFakeStore(p *fakePartition, info source.Info) fakeStore { return fakeStore{info: info, p: p} }

func (s fakeStore) Info() source.Info                             { return s.info }
func (s fakeStore) Abilities() *source.Abilities                  { return &source.Abilities{} }
func (s fakeStore) Name() string                                  { return "fake" }
func (s fakeStore) LogDirs() []string                             { return nil }
func (s fakeStore) Writable() bool                                { return true }
func (s fakeStore) ReadsCommitted() bool                          { return false }
func (s fakeStore) SkipsCorrupt() bool                            { return false }
func (s fakeStore) Partitions(context.Context) []source.Partition { return []source.Partition{s.p} }
func (s fakeStore) Partition(context.Context, naming.TopicPartition) (source.Partition, error) {
	return s.p, nil
}

// fakePartition keeps its records in memory.
type fakePartition struct {
	source.Partition
	mu      sync.Mutex
	records []string
}

func (p *fakePartition) Name() string       { return "t-0" }
func (p *fakePartition) ID() uint32         { return 1 }
func (p *fakePartition) Cleanings() int64   { return 0 }
func (p *fakePartition) Identity() string   { return "t" }
func (p *fakePartition) Writable() bool     { return true }
func (p *fakePartition) Deleted() bool      { return false }
func (p *fakePartition) Refresh() error     { return nil }
func (p *fakePartition) Offline() error     { return nil }
func (p *fakePartition) Sync() error        { return nil }
func (p *fakePartition) ModTime() time.Time { return time.Unix(1, 0) }

func (p *fakePartition) TopicPartition() naming.TopicPartition {
	return naming.TopicPartition{Topic: "t"}
}
func (p *fakePartition) AwaitReady(context.Context) error        { return nil }
func (p *fakePartition) AwaitTransactions(context.Context) error { return nil }

func (p *fakePartition) Locate(_ context.Context, offset int64) (source.Record, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if offset >= int64(len(p.records)) {
		return nil, layout.ErrNoRecord
	}
	return fakeRecord{value: p.records[offset], offset: offset}, nil
}

func (p *fakePartition) Select(format.Format, view.Selection) source.Text { return fakeText{p: p} }

func (p *fakePartition) Formatter(f format.Format) format.Formatter {
	return format.Formatter{Format: f}
}

func (p *fakePartition) NewLineWriter(format.Format) source.Writer { return fakeWriter{p} }

type fakeRecord struct {
	source.Record
	value  string
	offset int64
}

func (r fakeRecord) Offset() int64                       { return r.offset }
func (r fakeRecord) Timestamp() int64                    { return 0 }
func (r fakeRecord) Stale() bool                         { return false }
func (r fakeRecord) PartSize(record.Part) (int64, error) { return int64(len(r.value)), nil }
func (r fakeRecord) ReadPart(context.Context, record.Part) ([]byte, error) {
	return []byte(r.value), nil
}

// exactReader has the methods of a reader whose size is no estimate.
type exactReader struct{ source.TextReader }

func (exactReader) IsEstimate() bool                { return false }
func (exactReader) SetUpperHalf(textfile.UpperHalf) {}
func (exactReader) StopAtKnownEnd(bool)             {}
func (exactReader) End() int64                      { return 0 }
func (exactReader) Text() textfile.Text             { return unshiftedText{} }

type unshiftedText struct{ textfile.Text }

func (unshiftedText) Numbering(context.Context) (uint64, error) { return 0, nil }

// fakeText has the values of a partition, one per line.
type fakeText struct {
	exactReader
	p *fakePartition
}

func (t fakeText) text() string {
	t.p.mu.Lock()
	defer t.p.mu.Unlock()
	return strings.Join(append(t.p.records[:len(t.p.records):len(t.p.records)], ""), "\n")
}

func (t fakeText) Open() source.TextReader                    { return t }
func (t fakeText) Again() source.TextReader                   { return t }
func (t fakeText) Close()                                     {}
func (t fakeText) SizeContext(context.Context) (int64, error) { return int64(len(t.text())), nil }

func (t fakeText) Announce(context.Context) (int64, bool, error) {
	return int64(len(t.text())), true, nil
}

func (t fakeText) Estimate(ctx context.Context) (int64, error)      { return t.SizeContext(ctx) }
func (t fakeText) IsExact(context.Context) (bool, error)            { return true, nil }
func (t fakeText) Unmeasured(context.Context, int64) (int64, error) { return 0, nil }
func (t fakeText) Numbering(context.Context) (uint64, error)        { return 0, nil }

func (t fakeText) ReadPages(ctx context.Context, pos int64, size int) ([]byte, *view.Bytes, error) {
	return t.ReadText(ctx, pos, size)
}

func (t fakeText) ReadText(_ context.Context, pos int64, size int) ([]byte, *view.Bytes, error) {
	return slice([]byte(t.text()), make([]byte, size), pos).b, nil, nil
}

// fakeWriter accepts only whole lines.
type fakeWriter struct{ p *fakePartition }

func (w fakeWriter) Pending() bool                      { return false }
func (w fakeWriter) FlushContext(context.Context) error { return nil }

func (w fakeWriter) WriteContext(_ context.Context, b []byte) (int, error) {
	w.p.mu.Lock()
	defer w.p.mu.Unlock()
	for line := range strings.Lines(string(b)) {
		w.p.records = append(w.p.records, strings.TrimSuffix(line, "\n"))
	}
	return len(b), nil
}

// TestMountOfAnyStore mounts a store that isn't from package logstore. Files that need a log
// directory must be missing.
func TestMountOfAnyStore(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	m, err := New(newFakeStore(&fakePartition{records: []string{"zero", "one"}}, source.Info{}), filepath.Join(t.TempDir(), "mnt"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Wait()
	defer m.Detach()
	for command, want := range map[string]string{
		"ls":                                  "README\nerrors\ngroups\nmetrics\nstatus.json\nt-0\ntopics\n",
		"ls t-0":                              "decoded.jsonl\nlog-start-offset\noffset\nrecords.jsonl\nrecords.tsv\nrows.jsonl\nstatus.json\ntime\nvalues\nwrite\nwrite.batch\nwrite.blob\nwrite.decoded.jsonl\nwrite.jsonl\nwrite.tsv\n",
		"cat t-0/offset/1":                    "one",
		"ls raw control":                      "",
		"grep -c inotify.:.false status.json": "1\n", // a Go program has no child
		"grep -c 'use cat orders-0/follow' README":                  "1\n",
		"stat -f -c %l .":                                           "255\n",
		"grep -c offline..... status.json":                          "1\n",
		"cat t-0/values && echo two >> t-0/write && cat t-0/values": "zero\none\nzero\none\ntwo\n",
	} {
		// Only another process may use the mount: this one would wait for itself. Setting
		// exec.Cmd.Dir counts as using it.
		out, err := exec.Command("sh", "-c", `cd "$0" && `+command, m.Point()).Output()
		if string(out) != want {
			t.Errorf("%s: %q, %v, want %q", command, out, err, want)
		}
	}
}
