package status

import (
	"encoding/json"
	"errors"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

func TestMain(m *testing.M) { fixture.Main(m) }

const (
	week  = 7 * 24 * time.Hour
	never = time.Duration(-1)
)

// read returns what Read makes of a status.
func read(t *testing.T, s Status, locked bool) *Status {
	t.Helper()
	d := memdisk.New()
	file, err := json.Marshal(s)
	err = errors.Join(err, layout.ReplaceFile(d, "/"+layout.MirrorStatusFile, file))
	if locked && err == nil {
		_, err = d.Lock("/" + logdir.LockFile)
	}
	got, reading := Read(d, "/")
	if err := errors.Join(err, reading); err != nil {
		t.Fatal(err)
	}
	return got
}

func ago(d time.Duration) time.Time { return time.Now().Add(-d) }

func ageOf(s *Status) time.Duration {
	if age, ok := s.Age(); ok {
		return age
	}
	return never
}

// Only a mirror that holds the lock and writes its status runs, and only one that runs has caught up.
func TestRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		good := func(updated, upToDate time.Duration) Summary {
			return Summary{Running: true, CaughtUp: true, Selection: &Selection{}, Updated: ago(updated), UpToDate: ago(upToDate)}
		}
		for name, c := range map[string]struct {
			Summary
			locked, runs bool
			age          time.Duration
		}{
			"running":                {good(time.Second, 2*time.Second), true, true, 2 * time.Second},
			"killed":                 {good(time.Second, 2*time.Second), false, false, 2 * time.Second},
			"hanging":                {good(time.Hour, time.Hour), true, false, time.Hour},
			"behind":                 {good(0, week), true, true, week},
			"clock was set back":     {good(week, 0), false, false, week},
			"clock is a bit ahead":   {good(-time.Second, -time.Second), true, true, 0},
			"clock is far ahead":     {good(-week, -week), true, false, never},
			"never caught up":        {Summary{Selection: &Selection{}, Updated: ago(0)}, false, false, never},
			"0.1.0":                  {Summary{CaughtUp: true, Updated: ago(week), Lag: Lag{Seconds: 60}}, false, false, week + time.Minute},
			"0.1.0, not caught up":   {Summary{Updated: ago(0)}, false, false, never},
			"0.1.0, lacking a topic": {Summary{CaughtUp: true, Updated: ago(0), Problems: []string{"denied"}}, false, false, never},
		} {
			s := read(t, Status{Summary: c.Summary}, c.locked)
			if s.Running != c.runs || s.CaughtUp != c.runs || ageOf(s) != c.age {
				t.Errorf("%s: running %v, caught up %v, age %v; want %v and %v", name, s.Running, s.CaughtUp, ageOf(s), c.runs, c.age)
			}
		}
	})
}

func TestReadWithoutFile(t *testing.T) {
	if _, err := Read(memdisk.New(), "/"); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}

type testLog struct {
	end int64
	age time.Duration
}

func (l testLog) EndOffset() int64   { return l.end }
func (l testLog) ModTime() time.Time { return ago(l.age) }

// A copy of a mirror is only as recent as its logs.
func TestLimitTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := Status{
			Summary:    Summary{Selection: &Selection{}, Updated: ago(time.Minute), UpToDate: ago(time.Minute)},
			Partitions: map[string]Partition{"a-0": {LogEndOffset: 5}},
		}
		for name, c := range map[string]struct {
			log   Log
			known bool
			age   time.Duration
			lag   Lag
		}{
			"idle":    {testLog{5, week}, true, time.Minute, Lag{Seconds: 60}},
			"short":   {testLog{4, time.Hour}, true, time.Hour, Lag{Records: 1, Seconds: 3600}},
			"missing": {nil, true, never, Lag{Records: 5, Seconds: 60}},
			"hidden":  {nil, false, time.Minute, Lag{Seconds: 60}},
		} {
			s := read(t, file, false)
			s.LimitTo(func(string, int64) (Log, bool) { return c.log, c.known })
			if ageOf(s) != c.age || s.Lag != c.lag || s.Partitions["a-0"].Lag != c.lag {
				t.Errorf("%s: age %v, lag %+v; want %v and %+v", name, ageOf(s), s.Lag, c.age, c.lag)
			}
		}
	})
}

func TestFollows(t *testing.T) {
	old := Status{Partitions: map[string]Partition{"a-0": {}}}
	selected := Status{Summary: Summary{Selection: &Selection{Include: []string{"a*"}, Exclude: []string{"ab"}}}}
	for _, s := range []Status{old, selected} {
		if !s.Follows("a") || s.Follows("ab") || s.Follows("b") || !s.Follows(naming.GroupsTopic) {
			t.Errorf("%+v follows other topics", s)
		}
	}
}
