package restore_test

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/restore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// runAsPlanned is like run, but a dry run must first say the same about the backup's end.
func runAsPlanned(t testing.TB, backup string, opts restore.Options) *result {
	t.Helper()
	dry := opts
	dry.DryRun = true
	plan := try(t, backup, dry)
	if plan.err != nil {
		t.Fatalf("dry run: %v\n%s", plan.err, plan.messages)
	}
	r := run(t, backup, opts)
	end := func(r *result) string {
		return fmt.Sprint(r.Aborts, r.Commits, r.MayBeTorn, r.WholeUntil, r.Newest, r.messages)
	}
	if end(plan) != end(r) {
		t.Errorf("the dry run says\n%s\nand the restore\n%s", end(plan), end(r))
	}
	return r
}

// tornSource returns logs that end at a time, when the second transaction has its commit marker only in a-0.
func tornSource(t *testing.T, end time.Time, others ...string) *source {
	s := newSource(t, append(others, "a-0", "a-1")...)
	for i, at := range []int64{end.Add(-time.Minute).UnixMilli(), end.UnixMilli()} {
		s.value("a-0", at, 7, fmt.Sprint(i))
		s.value("a-1", at, 7, fmt.Sprint(i))
		if len(others) > 0 {
			s.state(at, 7, coordinator.PrepareCommit)
		}
		s.marker("a-0", at, 7, batch.ControlCommit)
		if i == 0 {
			s.marker("a-1", at, 7, batch.ControlCommit)
		}
	}
	return s
}

// mirrorWith turns a store into a mirror with a status.
func (s *source) mirrorWith(t *testing.T, status string) string {
	backup := asMirror(t, s.closed(), "")
	s.must(layout.ReplaceFile(disk.OS{}, filepath.Join(backup, layout.MirrorStatusFile), []byte(status)))
	return backup
}

// The time that a dry run names gives whole transactions.
func TestWholeUntil(t *testing.T) {
	t.Parallel()
	end := time.Now().Add(-time.Hour)
	status := fmt.Sprintf(`{"updated":%q}`, end.Add(time.Second).Format(time.RFC3339Nano))
	backup := tornSource(t, end, "__transaction_state-0").mirrorWith(t, status)
	torn := runAsPlanned(t, backup, restore.Options{})
	if lost := end.Sub(torn.WholeUntil); !torn.MayBeTorn || lost < time.Second || lost > 2*time.Second {
		t.Fatalf("torn is %v, and --until is %v before the end", torn.MayBeTorn, lost)
	}
	whole := runAsPlanned(t, backup, restore.Options{Until: new(torn.WholeUntil.UnixMilli())})
	restored := whole.open()
	if got := values(t, restored, "a-0") + "," + values(t, restored, "a-1"); got != "0,0" || whole.MayBeTorn {
		t.Errorf("the partitions have %s, and torn is %v", got, whole.MayBeTorn)
	}
}

// No time is safe without __transaction_state, or if the mirror has never caught up.
func TestNoWholeUntil(t *testing.T) {
	t.Parallel()
	end := time.Now().Add(-time.Hour)
	updated := fmt.Sprintf(`"updated":%q`, end.Format(time.RFC3339Nano))
	for _, backup := range []string{
		tornSource(t, end).mirrorWith(t, "{"+updated+"}"),
		tornSource(t, end, "__transaction_state-0").mirrorWith(t, `{"selection":{},`+updated+"}"),
	} {
		if r := runAsPlanned(t, backup, restore.Options{}); !r.MayBeTorn || !r.WholeUntil.IsZero() {
			t.Errorf("torn is %v, and --until is %v", r.MayBeTorn, r.WholeUntil)
		}
	}
}
