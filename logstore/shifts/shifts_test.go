package shifts

import (
	"log/slog"
	"math"
	"testing"

	"klogfs/logstore/disk/memdisk"
)

// A list stays short, and a view whose records have shifted never gets back an earlier number.
func TestLongList(t *testing.T) {
	var l List
	for i := range int64(3 * mostShifts) {
		l = l.With(Shift{From: 10 * i, To: 10*i + 5, ID: i + 1})
	}
	if len(l) != mostShifts {
		t.Errorf("the list has %d shifts", len(l))
	}
	for i := range int64(3 * mostShifts) {
		if id := l.Newest(10*i, 10*i+1); id <= i {
			t.Errorf("offset %d has the ID %d, want at least %d", 10*i, id, i+1)
		}
	}
	if id := l.Newest(30*mostShifts, math.MaxInt64); id != 0 {
		t.Errorf("later offsets have the ID %d", id)
	}
}

func open(t *testing.T, d *memdisk.Disk, topic string) *File {
	t.Helper()
	return Open(Options{Disk: d, Path: "/t-0/" + FileName, InCache: true, Topic: topic, Gone: func() bool { return false }, Log: slog.New(slog.DiscardHandler)})
}

// The history of another topic with the same name doesn't count.
func TestOtherTopic(t *testing.T) {
	d := memdisk.New()
	open(t, d, "old").Lose(0, 10)
	if f := open(t, d, "old"); f.History().Losses.Newest(0, 1) == 0 {
		t.Error("the loss was not saved")
	}
	if f := open(t, d, "new"); f.Found() || len(f.History().Losses) > 0 {
		t.Errorf("the new topic has the history %+v", f.History())
	}
}
