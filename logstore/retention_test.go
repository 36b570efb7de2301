package logstore_test

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// clock is a clock that a test sets.
type clock struct{ ms int64 }

func (c *clock) now() time.Time { return time.UnixMilli(c.ms) }

// simulated opens a store in memory with such a clock.
func simulated(t testing.TB, c *clock, config config.Server) *logstore.Store {
	t.Helper()
	s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: memdisk.New(), Clock: c.now, Config: config})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { teststore.Close(t, s) })
	return s
}

func retain(t testing.TB, s *logstore.Store) logstore.RetentionPass {
	t.Helper()
	pass, err := s.ApplyRetentionToTopics(teststore.AllTopics)
	if err != nil {
		t.Fatal(err)
	}
	return pass
}

func bases(p *logstore.Partition) []int64 {
	var all []int64
	for _, s := range p.Views.Log.Segments() {
		all = append(all, s.Base)
	}
	return all
}

// TestDayOfTraffic appends records for a simulated day. After each pass of retention, the logs must
// be within the limits of their topics.
func TestDayOfTraffic(t *testing.T) {
	t.Parallel()
	const start, hour = 1_800_000_000_000, 3_600_000
	c := &clock{start}
	s := simulated(t, c, nil)
	byTime := teststore.NewTopic(t, s, "time", map[string]string{"retention.ms": "7200000", "segment.ms": "1800000", "file.delete.delay.ms": "0"})
	bySize := teststore.NewTopic(t, s, "size", map[string]string{"retention.bytes": "50000", "segment.bytes": "10000", "file.delete.delay.ms": "0"})
	for second := range int64(24 * 3600) {
		c.ms = start + second*1000
		if second%10 == 0 {
			teststore.Produce(t, byTime, fmt.Sprint(c.ms))
			teststore.Produce(t, bySize, fmt.Sprint(c.ms))
		}
		if second%300 != 299 {
			continue
		}
		retain(t, s)
		if size := bySize.Bytes(); second > 2*3600 && (size < 50000 || size > 50000+10000) {
			t.Fatalf("after %d s there are %d bytes, of 50,000 and a segment at most", second, size)
		}
		// Each record of the last two hours is still there. There is one every ten seconds. The
		// oldest one can be older by the half hour of a segment and the five minutes between
		// passes.
		l, err := byTime.Earliest()
		if err != nil {
			t.Fatal(err)
		}
		if age := c.ms - l.Timestamp; second > 3*3600 && (age < 2*hour-10_000 || age > 2*hour+hour/2+300_000) {
			t.Fatalf("after %d s the oldest record is of %s ago", second, time.Duration(age)*time.Millisecond)
		}
	}
}

// TestIdleLogEnds checks that retention also deletes the active segment of an idle log. The next record gets the next offset.
// If all segments can be deleted, retention first begins a new one.
func TestIdleLogEnds(t *testing.T) {
	t.Parallel()
	c := &clock{1_800_000_000_000}
	s := simulated(t, c, nil)
	p := teststore.NewTopic(t, s, "t", map[string]string{"retention.ms": "1000"})
	teststore.Produce(t, p, "a", "b", "c")
	c.ms += 1000
	if pass := retain(t, s); pass.Deleted != 0 {
		t.Fatalf("%+v: a record that is exactly retention.ms old was deleted", pass)
	}
	c.ms++
	if pass := retain(t, s); pass.Deleted != 1 || pass.DeletedBytes == 0 || pass.Kept != 1 || pass.KeptBytes != 0 {
		t.Fatalf("%+v", pass)
	}
	if got := teststore.Text(t, p, format.Values); got != "" || p.LogStartOffset() != 3 || !slices.Equal(bases(p), []int64{3}) {
		t.Fatalf("%q from %d, segments %v", got, p.LogStartOffset(), bases(p))
	}
	if pass := retain(t, s); pass.Deleted != 0 {
		t.Fatalf("%+v: an empty segment was deleted", pass)
	}
	teststore.Produce(t, p, "d")
	if teststore.Value(t, p, 3) != "d" {
		t.Fatal("the next record has another offset")
	}
	if n := s.Retention().Passes.Load(); n != 3 || s.LastRetention().Deleted != 0 || p.Views.Log.Removed.Segments.Load() != 1 {
		t.Errorf("%d passes are counted, the last as %+v", n, s.LastRetention())
	}
}

// TestAdoptedLogsStay checks that no default configuration deletes the records of an adopted
// directory.
func TestAdoptedLogsStay(t *testing.T) {
	t.Parallel()
	dir := fixture.Unpack(t, "logs")
	for _, opts := range []logstore.Options{{Adopt: true}, {}} {
		s := teststore.Open(t, dir, opts)
		if _, err := s.ApplyRetentionToTopics(teststore.AllTopics); err != nil {
			t.Error(err)
		}
		for name, policy := range map[string]string{"codec-none-0": "delete", "compacted-0": "compact", "__consumer_offsets-0": "compact"} {
			p := teststore.Partition(t, s, name)
			config, err := s.EffectiveConfig(p.TopicPartition().Topic)
			if got := config["cleanup.policy"].Value; err != nil || got != policy || p.Bytes() == 0 && name != "__consumer_offsets-0" {
				t.Errorf("%s has %d bytes left, its policy is %s: %v", name, p.Bytes(), got, err)
			}
		}
		teststore.Close(t, s)
	}
}

// TestFirstRetention checks when retention first runs. With the time limits of tests, it needs a short interval.
func TestFirstRetention(t *testing.T) {
	for _, tt := range []struct {
		least  string
		config config.Server
		after  time.Duration
		runs   bool
	}{
		{"0", nil, 30 * time.Second, true},
		{"0", config.Server{config.RetentionCheck: "3600000"}, 30 * time.Second, true},
		{"1m", nil, 24 * time.Hour, false},
		{"1m", config.Server{config.RetentionCheck: "3600000"}, 24 * time.Hour, false},
		{"1m", config.Server{config.RetentionCheck: "2000"}, 2 * time.Second, true},
	} {
		t.Setenv(timelimit.Variable, tt.least)
		synctest.Test(t, func(t *testing.T) {
			s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: memdisk.New(), Config: tt.config})
			if err != nil {
				t.Fatal(err)
			}
			defer teststore.Close(t, s)
			hasRunAfter := func(d time.Duration) bool {
				<-time.After(d)
				synctest.Wait()
				return s.LastRetention() != nil
			}
			if early, due := hasRunAfter(tt.after-time.Millisecond), hasRunAfter(time.Millisecond); early || due != tt.runs {
				t.Errorf("%+v: retention has run early: %t, on time: %t", tt, early, due)
			}
		})
	}
}

// TestByHand checks that a store with ByHand deletes no records unless it is told to.
func TestByHand(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		dir := t.TempDir()
		teststore.Close(t, teststore.Open(t, dir, logstore.Options{}))
		s := teststore.Open(t, dir, logstore.Options{ByHand: true, Config: config.Server{"log.retention.check.interval.ms": "1", "log.retention.bytes": "0"}})
		p := teststore.NewTopic(t, s, "t", nil)
		teststore.Produce(t, p, "stays")
		time.Sleep(50 * time.Millisecond) // enough for many passes, if there were any
		synctest.Wait()
		if p.LogStartOffset() != 0 || s.LastRetention() != nil {
			t.Errorf("the log starts at %d, after %+v", p.LogStartOffset(), s.LastRetention())
		}
		if _, err := s.ApplyRetentionToTopics(teststore.AllTopics); err != nil || p.LogStartOffset() != 1 {
			t.Errorf("after ApplyRetention, the log starts at %d, %v", p.LogStartOffset(), err)
		}
	})
}

// TestRetentionInBackground checks that a store applies retention in the background, and that the
// next start knows the new log start offset.
func TestRetentionInBackground(t *testing.T) {
	t.Parallel()
	dir, c := t.TempDir(), &clock{1_800_000_000_000}
	s := teststore.Open(t, dir, logstore.Options{Clock: c.now, Config: config.Server{"log.retention.check.interval.ms": "5"}})
	p := teststore.NewTopic(t, s, "t", map[string]string{"retention.bytes": "500", "segment.bytes": "200"})
	for range 50 {
		teststore.Produce(t, p, strings.Repeat("x", 50))
	}
	fixture.Until(t, func() error {
		if left, last := p.Bytes(), s.LastRetention(); left >= 500+200 || last == nil {
			return fmt.Errorf("%d bytes are left, the last pass was %+v", left, last)
		}
		return nil
	})
	start := p.LogStartOffset()
	teststore.Close(t, s)
	if left, err := filepath.Glob(filepath.Join(dir, "t-0", "*.deleted")); err != nil || len(left) > 0 {
		t.Errorf("after closing the store, there are %v: %v", left, err)
	}
	if p := teststore.Partition(t, teststore.Open(t, dir, logstore.Options{ReadOnly: true}), "t-0"); p.LogStartOffset() != start {
		t.Errorf("the log starts at %d, not %d", p.LogStartOffset(), start)
	}
}

// TestRetentionWithoutTimestamp checks that a record without a timestamp gets the current time, so
// that retention keeps it.
func TestRetentionWithoutTimestamp(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New()})
	p := teststore.NewTopic(t, s, "t", nil)
	if _, err := p.Append(format.ProducerRecord{Value: []byte("v")}); err != nil {
		t.Fatal(err)
	}
	if pass, err := s.ApplyRetentionToTopics(teststore.AllTopics); err != nil || p.LogStartOffset() != 0 {
		t.Errorf("retention deleted a new record: %+v, %v", pass, err)
	}
}

// longest is the largest number of milliseconds that Kafka's configuration allows.
const longest = "9223372036854775807"

// clocks are times at which a store may run: on a machine without a clock, today, and in the far
// future.
var clocks = []int64{1000, 1_800_000_000_000, math.MaxInt64 / 2}

// anyTime returns the configuration of a topic that accepts all timestamps.
func anyTime(more ...string) map[string]string {
	return teststore.Compacted(append([]string{"message.timestamp.before.max.ms", longest, "message.timestamp.after.max.ms", longest}, more...)...)
}

func putAt(t *testing.T, p *logstore.Partition, timestamp int64, key string, value []byte) int64 {
	t.Helper()
	offset, err := p.Append(format.ProducerRecord{Timestamp: timestamp, Key: []byte(key), Value: value})
	if err != nil {
		t.Fatal(err)
	}
	return offset
}

// TestExtremeRetention applies retention with the smallest and the largest retention.ms to records
// with extreme timestamps.
func TestExtremeRetention(t *testing.T) {
	for _, now := range clocks {
		c := &clock{now}
		s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New(), Clock: c.now, ByHand: true})
		for i, timestamp := range []int64{1, now - 1, now, math.MaxInt64 - 1, math.MaxInt64} {
			for _, retention := range []string{"0", "1", longest} {
				p := teststore.NewTopic(t, s, fmt.Sprint("t", i, "-", retention), anyTime("cleanup.policy", "delete", "retention.ms", retention))
				putAt(t, p, timestamp, "k", []byte("v"))
				if _, err := s.ApplyRetentionToTopics(teststore.AllTopics); err != nil {
					t.Fatal(err)
				}
				old := timestamp < now && retention == "0" || timestamp < now-1 && retention == "1"
				if gone := p.LogStartOffset() == 1; gone != old {
					t.Errorf("at %d with retention.ms=%s, a record of %d is deleted: %v", now, retention, timestamp, gone)
				}
			}
		}
	}
}

// TestRetentionFailureIsLoggedOnce checks that an error of retention is logged when it begins and
// when it ends.
func TestRetentionFailureIsLoggedOnce(t *testing.T) {
	var log fixture.Buffer
	d := memdisk.New()
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d, Log: log.Logger(), ByHand: true})
	p := teststore.NewTopic(t, s, "t", map[string]string{"segment.bytes": "200", "retention.bytes": "200"})
	for range 10 {
		teststore.Produce(t, p, strings.Repeat("x", 50))
	}
	const what = "retention can't be applied to all logs"
	refused := errors.New("refused")
	d.Fail(func(op memdisk.Op) error {
		if op.Name == "Create" && strings.HasPrefix(filepath.Base(op.Path), layout.LogStartFile) {
			return refused
		}
		return nil
	})
	for range 3 {
		if pass, err := s.ApplyRetentionToTopics(teststore.AllTopics); !errors.Is(err, refused) || pass.Error != err.Error() {
			t.Fatalf("%+v, %v", pass, err)
		}
	}
	log.CheckCounts(t, map[string]int{what: 1, "resolved: " + what: 0})
	d.Fail(nil)
	for range 2 {
		if _, err := s.ApplyRetentionToTopics(teststore.AllTopics); err != nil {
			t.Fatal(err)
		}
	}
	log.CheckCounts(t, map[string]int{what: 2, "resolved: " + what: 1})
}

// TestExtremeSegmentMs checks that the largest segment.ms never rolls a segment.
func TestExtremeSegmentMs(t *testing.T) {
	for _, now := range clocks {
		c := &clock{now}
		s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New(), Clock: c.now, ByHand: true})
		for i, times := range [][2]int64{{1, math.MaxInt64}, {math.MaxInt64, 1}, {now, math.MaxInt64}, {1, 3}} {
			for _, ms := range []string{"1", longest} {
				p := teststore.NewTopic(t, s, fmt.Sprint("t", i, "-", ms), anyTime("segment.ms", ms, "segment.jitter.ms", "0"))
				putAt(t, p, times[0], "k", []byte("v"))
				putAt(t, p, times[1], "k", []byte("v"))
				want := 1
				if ms == "1" && times[0] < times[1] {
					want = 2
				}
				if got := len(p.Views.Log.Segments()); got != want {
					t.Errorf("at %d with segment.ms=%s, records of %v are in %d segments, want %d", now, ms, times, got, want)
				}
			}
		}
	}
}
