package top

import (
	"errors"
	"slices"
	"testing"
	"time"

	"klogfs/internal/source/activity"
)

func TestKeys(t *testing.T) {
	for keys, want := range map[string]string{
		"":                           "[clicks] app-logs orders user-profiles audit",
		"up j j k":                   "clicks [app-logs] orders user-profiles audit",
		"end down":                   "clicks app-logs orders user-profiles [audit]",
		"j j right j":                "clicks app-logs orders [orders-2] orders-1 orders-0 user-profiles audit",
		"j j space j j left":         "clicks app-logs [orders] user-profiles audit",
		"j r":                        "[audit] user-profiles orders app-logs clicks",
		"s s":                        "[clicks] orders app-logs audit user-profiles",
		"S":                          "[app-logs] audit clicks orders user-profiles",
		"S S":                        "[clicks] orders app-logs audit user-profiles", // by lag, because it is no mirror
		"/ E R":                      "[orders] user-profiles",
		"/ k":                        "[clicks]",
		"/ e r x backspace enter j":  "orders [user-profiles]",
		"/ e r enter esc":            "[clicks] app-logs orders user-profiles audit",
		"/ x enter enter right down": "",
		"p / s - 2 enter right":      "[clicks-2] app-logs-2 orders-2",
	} {
		if got := newDisplay(t, unchanged(), Options{}, 80, 24).refresh(70).press(keys).names(); got != want {
			t.Errorf("after %q the rows are %q, want %q", keys, got, want)
		}
	}
}

func TestCursorStaysWithItsRow(t *testing.T) {
	d := newDisplay(t, changed(func(n int, s *activity.Sample) {
		if n >= 2 {
			find(s, "audit", 0).End = 1e9
		}
		if n >= 3 {
			s.Partitions = s.Partitions[4:]
		}
	}), Options{}, 80, 24).refresh(2).press("down down enter").refresh(1)
	if got, want := d.names(), "audit clicks [app-logs] orders user-profiles"; got != want {
		t.Errorf("the rows are %q, want %q", got, want)
	}
	if d.refresh(1); d.page != pageTable {
		t.Errorf("the details stay after their topic was deleted:\n%s", d.text())
	}
}

func TestSourceThatHangs(t *testing.T) {
	source := unchanged()
	d := newDisplay(t, source, Options{}, 80, 24).refresh(2)
	_, hanging := d.Update(tickMsg{})
	d.opts.Interval = time.Second
	for range 3 {
		d.Update(tickMsg{})
	}
	d.press("/ o r d enter").checkShows("no answer for 3s; still waiting", "orders")
	if d.press("q"); !d.quit {
		t.Error("q doesn't quit")
	}
	d.run(hanging)
	d.checkShows("5 topics")
	if source.samples != 3 {
		t.Errorf("took %d samples, want 3", source.samples)
	}
}

// failing returns a source whose samples with some numbers fail.
func failing(numbers ...int) *scripted {
	return &scripted{sample: func(n int) (*activity.Sample, error) {
		if slices.Contains(numbers, n) {
			return nil, errors.New("not mounted")
		}
		return shop(n), nil
	}}
}

func TestSourceThatFails(t *testing.T) {
	if d := newDisplay(t, failing(0), Options{}, 80, 24).refresh(1); !d.quit {
		t.Error("the display continues without a first sample")
	}
	d := newDisplay(t, failing(2), Options{}, 80, 24).refresh(3)
	d.checkShows("not mounted; still trying", "IN      - records/s", "orders")
	d.refresh(1).checkShows("5 topics", "IN   3.5k records/s")
}

func TestRecordsAreReadOnlyWhenNeeded(t *testing.T) {
	source := changed(func(n int, s *activity.Sample) { find(s, "audit", 0).End = int64(1 + n/4) })
	d := newDisplay(t, source, Options{Filter: "audit"}, 80, 24)
	for _, step := range []struct {
		name string
		do   func()
		want int
	}{
		{"the table", func() { d.refresh(2) }, 0},
		{"the details", func() { d.press("enter") }, 1},
		{"no new record", func() { d.refresh(2) }, 1},
		{"a new record", func() { d.refresh(1) }, 2},
		{"the table again", func() { d.press("esc").refresh(8) }, 2},
	} {
		if step.do(); len(source.asked) != step.want {
			t.Fatalf("after %s, the records were read %d times, want %d", step.name, len(source.asked), step.want)
		}
	}
}

func TestRecordsOfLargeTopic(t *testing.T) {
	source := changed(func(n int, s *activity.Sample) {
		s.Partitions = nil
		for i := range int32(100) {
			s.Partitions = append(s.Partitions, activity.Partition{Topic: "t", Number: i, End: int64(n) * int64(i)})
		}
	})
	source.records = map[string][]activity.Record{"t-99": {{Value: []byte("busy")}}}
	newDisplay(t, source, Options{}, 80, 24).refresh(2).press("enter").checkShows("records of the 8 busiest partitions", "busy")
	if want := []string{"t-99", "t-98", "t-97", "t-96", "t-95", "t-94", "t-93", "t-92"}; !slices.Equal(source.asked, want) {
		t.Errorf("read %v, want %v", source.asked, want)
	}
}

// TestKindIsEscaped has a hostile mount: any user can serve activity.json with FUSE.
func TestKindIsEscaped(t *testing.T) {
	source := changed(func(_ int, s *activity.Sample) { s.Kind = "\x1b]0;x\a" })
	newDisplay(t, source, Options{}, 80, 24).refresh(1).checkShows(`\x1b]0;x\a`)
}
