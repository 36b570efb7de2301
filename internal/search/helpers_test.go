package search_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/search/match"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// allValues returns the options that print all values of all topics.
func allValues() search.Options {
	return search.Options{
		Topics: source.Topics{"*"}, Since: math.MinInt64, Until: math.MaxInt64, Printer: &search.Printer{},
	}
}

// result is what a search has done.
type result struct {
	text     string
	found    int64
	err      error
	reports  []string
	progress search.Progress
}

func run(tb testing.TB, src source.Source, opts search.Options) result {
	tb.Helper()
	return runUntil(tb.Context(), tb, src, opts)
}

// runUntil runs a search, and checks that it gives its memory back.
func runUntil(ctx context.Context, tb testing.TB, src source.Source, opts search.Options) (r result) {
	tb.Helper()
	var out strings.Builder
	opts.Report = func(err error) { r.reports = append(r.reports, err.Error()) }
	s := search.New(src, opts, &out)
	r.found, r.err = s.Run(ctx)
	r.text, r.progress = out.String(), s.Progress()
	if used := s.MemoryInUse(); used != 0 && opts.Limit == 0 && (r.err == nil || errors.Is(r.err, search.ErrIncomplete)) {
		tb.Errorf("%d bytes are still in use", used)
	}
	return r
}

// check checks the lines and the error of a search. Each report must contain one of the texts, in this order.
func (r result) check(tb testing.TB, text string, err error, reports ...string) {
	tb.Helper()
	if diff := difference(r.text, text); diff != "" {
		tb.Error(diff)
	}
	if !errors.Is(r.err, err) || !slices.EqualFunc(r.reports, reports, strings.Contains) {
		tb.Errorf("error %v and reports %q, want %v and %q", r.err, r.reports, err, reports)
	}
}

// difference describes the first line in which two texts differ.
func difference(got, want string) string {
	if got == want {
		return ""
	}
	a, b, i := strings.SplitAfter(got, "\n"), strings.SplitAfter(want, "\n"), 0
	for a[i] == b[i] {
		i++
	}
	return fmt.Sprintf("%d lines, want %d; line %d is %.200q, want %.200q", len(a)-1, len(b)-1, i+1, a[i], b[i])
}

func compile(tb testing.TB, expression string) *match.Pattern {
	tb.Helper()
	if expression == "" {
		return nil
	}
	p, err := match.Compile([]string{expression}, match.Options{})
	must(tb, err)
	return p
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// A testLog describes a partition.
type testLog struct {
	naming.TopicPartition
	start    int64
	segments [][][]byte // the batches of each segment
}

// newLog returns partition n of the topic t, with one segment.
func newLog(n int, batches ...[]byte) testLog {
	return testLog{TopicPartition: naming.TopicPartition{Topic: "t", Partition: int32(n)}, segments: [][][]byte{batches}}
}

func header(b []byte) *batch.Header {
	h, err := batch.ParseHeader(b)
	if err != nil {
		panic(err)
	}
	return &h
}

// writeDir writes the log directory of a broker, without indexes.
func writeDir(tb testing.TB, logs ...testLog) string {
	tb.Helper()
	dir, starts := tb.TempDir(), fmt.Sprintf("0\n%d\n", len(logs))
	fixture.WriteFile(tb, filepath.Join(dir, layout.MetaPropertiesFile), []byte("version=1\ncluster.id=x\nnode.id=1\n"))
	for _, l := range logs {
		starts += fmt.Sprintln(l.Topic, l.Partition, l.start)
		fixture.MkdirAll(tb, filepath.Join(dir, l.String()))
		for _, batches := range l.segments {
			fixture.WriteFile(tb, segmentPath(dir, l, header(batches[0]).BaseOffset), slices.Concat(batches...))
		}
	}
	fixture.WriteFile(tb, filepath.Join(dir, layout.LogStartFile), []byte(starts))
	return dir
}

func segmentPath(dir string, l testLog, base int64) string {
	return filepath.Join(dir, l.String(), layout.SegmentFile(base, layout.SuffixLog))
}

// denseIndexes gives each batch an entry in the indexes, so that a part can end after any batch.
func denseIndexes() config.Server { return config.Server{"log.index.interval.bytes": "0"} }

func openDirs(tb testing.TB, dir string, opts logstore.Options) source.Source {
	tb.Helper()
	opts.ReadOnly = true
	return local.New(teststore.Open(tb, dir, opts))
}

// A wrapper changes what a source does. Its functions may be nil.
type wrapper struct {
	source.Source
	watcher source.Watcher
	// look is called before each call of Logs.
	look func()
	// read is called in place of the Read of a log.
	read func(ctx context.Context, log source.Reader, only view.Selection, size int) (source.Part, error)
}

type wrappedLog struct {
	source.Reader
	w *wrapper
}

func (w *wrapper) Watch(topics source.Topics) source.Watcher {
	w.watcher = w.Source.Watch(topics)
	return w
}

func (w *wrapper) Logs(ctx context.Context) ([]source.State, error) {
	if w.look != nil {
		w.look()
	}
	parts, err := w.watcher.Logs(ctx)
	for i := 0; w.read != nil && i < len(parts); i++ {
		parts[i].Reader = wrappedLog{parts[i].Reader, w}
	}
	return parts, err
}

func (l wrappedLog) Read(ctx context.Context, only view.Selection, size int) (source.Part, error) {
	return l.w.read(ctx, l.Reader, only, size)
}

// withParts returns a source whose parts have about size bytes.
func withParts(src source.Source, size int) source.Source {
	return &wrapper{Source: src, read: func(ctx context.Context, log source.Reader, only view.Selection, _ int) (source.Part, error) {
		return log.Read(ctx, only, size)
	}}
}

// writerFunc implements io.Writer.
type writerFunc func([]byte) error

func (f writerFunc) Write(b []byte) (int, error) { return len(b), f(b) }
