package search_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

var (
	errAway    = fmt.Errorf("t-0 is %w", layout.ErrUnavailable)
	errDamaged = &batch.CorruptionError{Cause: batch.ErrCRC}
)

// twoLogs returns a source with the values a0 to a3 and b0 to b3, which take turns. Each has its own batch.
func twoLogs(t *testing.T) *fakeSource {
	t.Helper()
	src := newFake(newLog(0), newLog(1))
	for i := range int64(4) {
		src.logs[0].add(t, i, fmt.Sprint("a", i))
		src.logs[1].add(t, i, fmt.Sprint("b", i))
	}
	return src
}

// lines returns a line for each word.
func lines(words string) (text string) {
	for word := range strings.FieldsSeq(words) {
		text += word + "\n"
	}
	return text
}

func TestErrorsOfPartitions(t *testing.T) {
	const untilError, onlyB = "a0 b0 a1 b1 b2 b3", "b0 b1 b2 b3"
	for _, c := range []struct {
		name    string
		log     fakeLog
		skip    bool
		want    string
		err     error
		reports []string
	}{
		{"read", fakeLog{readErr: syscall.EIO}, true, untilError, search.ErrIncomplete, []string{"input/output"}},
		{"batch", fakeLog{batchErr: syscall.EIO}, true, untilError, search.ErrIncomplete, []string{"input/output"}},
		{"lookup", fakeLog{lookupErr: syscall.EIO}, true, onlyB, search.ErrIncomplete, []string{"input/output"}},
		{"deleted", fakeLog{batchErr: layout.ErrDeleted}, false, untilError, search.ErrIncomplete, []string{"deleted"}},
		{"damage", fakeLog{batchErr: errDamaged}, false, untilError, search.ErrIncomplete, []string{"--on-corrupt=skip"}},
		{"skipped damage", fakeLog{batchErr: errDamaged}, true, "a0 b0 a1 b1 b2 a3 b3", nil, []string{": skipped"}},
		{"damage that hides the next offset", fakeLog{readErr: errDamaged}, true, untilError, search.ErrIncomplete, []string{batch.ErrCRC.Error()}},
		{"lost end", fakeLog{err: partition.ErrLost}, false, untilError[:12] + "a2 b2 a3 b3", search.ErrIncomplete, []string{"--on-corrupt=skip"}},
		{"unavailable", fakeLog{err: errAway}, false, onlyB, search.ErrIncomplete, []string{"t-0 is not available"}},
		{"unavailable in a lookup", fakeLog{lookupErr: errAway}, false, "", errAway, nil},
		{"unavailable in a read", fakeLog{readErr: errAway}, false, "a0 b0 a1", errAway, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				for _, memory := range []int64{1, 0} {
					src, opts := twoLogs(t), allValues()
					l := src.logs[0]
					l.failAt, l.err, l.lookupErr, l.readErr, l.batchErr = 2, c.log.err, c.log.lookupErr, c.log.readErr, c.log.batchErr
					opts.SkipCorrupt, opts.Memory, opts.Timeout = c.skip, memory, time.Minute
					run(t, src, opts).check(t, lines(c.want), c.err, c.reports...)
				}
			})
		})
	}
}

// The jobs that have run ahead of an error must give their memory back, because other partitions need it.
func TestErrorFreesMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := newFake(evenLog(t, 0, 100, 1, 1000, "late"), evenLog(t, 1, 1, 1, 0, "early"))
		src.logs[0].failAt, src.logs[0].batchErr = 2, syscall.EIO
		slow := &wrapper{Source: src, read: func(ctx context.Context, log source.Reader, only view.Selection, _ int) (source.Part, error) {
			if log == src.logs[1] {
				synctest.Wait()
			}
			return log.Read(ctx, only, 1)
		}}
		run(t, slow, allValues()).check(t, lines("early late late"), search.ErrIncomplete, "input/output")
	})
}

func TestDamagedRecord(t *testing.T) {
	damaged := testbatch.Values(t, 1, 1, "b", "c")
	batch.SetLastOffsetDelta(damaged, 0) // the checksum is right, but the offset of c isn't
	src, opts := newFake(newLog(0, testbatch.Values(t, 0, 0, "a"), damaged, testbatch.Values(t, 3, 3, "d"))), allValues()
	if r := run(t, src, opts); !errors.Is(r.err, search.ErrIncomplete) || len(r.reports) != 1 || strings.Contains(r.text, "d") {
		t.Errorf("%+v", r)
	}
	opts.SkipCorrupt = true
	if r := run(t, src, opts); r.err != nil || len(r.reports) != 1 || !strings.HasSuffix(r.text, "d\n") {
		t.Errorf("%+v", r)
	}
}

func TestWaitsForPartitionsAtStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, opts := twoLogs(t), allValues()
		opts.Timeout = time.Minute
		away := func() { src.logs[0].err = errAway }
		runSteps(t, src, opts, away, away, func() { src.logs[0].err = nil }).check(t, lines("a0 b0 a1 b1 a2 b2 a3 b3"), nil)
	})
}

// No goroutine may be left when a search ends early.
func TestEarlyEnd(t *testing.T) {
	logs := []testLog{evenLog(t, 0, 200, 10, 0, strings.Repeat("x", 1000)), evenLog(t, 1, 200, 10, 0, strings.Repeat("y", 1000))}
	for _, want := range []error{syscall.EPIPE, context.Canceled} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			opts := allValues()
			opts.Memory = 1 << 20
			found, err := search.New(newFake(logs...), opts, writerFunc(func([]byte) error {
				if synctest.Wait(); errors.Is(want, context.Canceled) {
					cancel()
					return nil
				}
				return want
			})).Run(ctx)
			if !errors.Is(err, want) || found > 2000 {
				t.Errorf("%d records and %v, want %v", found, err, want)
			}
		})
	}
}

func TestTopics(t *testing.T) {
	for _, c := range []struct {
		pattern, topic string
		want           bool
	}{
		{"orders", "orders", true},
		{"orders", "orders-eu", false},
		{"order*", "orders-eu", true},
		{"*", "_schemas", true},
		{"*", "__consumer_offsets", false},
		{"_*", "__consumer_offsets", true},
		{"", "orders", false},
	} {
		if (source.Topics{c.pattern}).Has(c.topic) != c.want {
			t.Errorf("%+v", c)
		}
	}
	if (source.Topics{"a", "b["}).Validate() == nil || (source.Topics{"a", "[bc]*"}).Validate() != nil {
		t.Error("Validate is wrong")
	}
	for name, want := range map[string]string{"u": `topic "u" does not exist`, "u*": `no topic matches "u*"`} {
		opts := allValues()
		opts.Topics = source.Topics{"t", name}
		if r := run(t, twoLogs(t), opts); r.text != "" || r.err == nil || r.err.Error() != want {
			t.Errorf("%+v, want %s", r, want)
		}
	}
}

func TestDeletedDuringSearch(t *testing.T) {
	store := teststore.Open(t, t.TempDir(), logstore.Options{})
	p := teststore.NewTopic(t, store, "t", nil)
	for _, value := range strings.Fields("a b c") {
		_, err := p.Append(format.ProducerRecord{Value: []byte(value)})
		must(t, errors.Join(err, p.Roll()))
	}
	src := &wrapper{Source: local.New(store), read: func(ctx context.Context, log source.Reader, only view.Selection, size int) (source.Part, error) {
		if _, err := p.DeleteRecords(2); err != nil {
			return source.Part{}, err
		}
		return log.Read(ctx, only, size)
	}}
	run(t, src, allValues()).check(t, "c\n", nil, "t-0: offsets 0 to 1 were deleted")
}
