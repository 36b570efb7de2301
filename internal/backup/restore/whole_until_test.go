package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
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
		return fmt.Sprint(r.Aborts, r.Commits, r.Newest, r.messages)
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

// refusesTorn checks that each kind of restore refuses a backup with the same words, and changes nothing. It returns the time
// that they name, or nil.
func refusesTorn(t *testing.T, backup string, opts restore.Options, reason string) *int64 {
	t.Helper()
	s := newServer(t)
	var messages []string
	for _, dryRun := range []bool{true, false} {
		opts.DryRun = dryRun
		r := try(t, backup, opts)
		a := attempt{Options: opts}
		a.running.DryRun = dryRun
		messages = append(messages, fmt.Sprint(r.err), fmt.Sprint(s.try(backup, a).err))
		if _, err := os.Stat(r.dir); err == nil || len(s.topics()) > 0 {
			t.Fatalf("a target was changed: %q", messages)
		}
	}
	message := messages[0]
	if len(slices.Compact(messages)) > 1 || !strings.Contains(message, reason) || !strings.Contains(message, "--accept-loss") {
		t.Fatalf("got %q, want %q", messages, reason)
	}
	_, text, found := strings.Cut(message, "with --until ")
	if !found {
		return nil
	}
	until, err := time.Parse(time.RFC3339Nano, text)
	s.must(err)
	return new(until.UnixMilli())
}

// restoresBoth checks the values of a-0 and a-1 after a restore to a disk and into a cluster. It returns the former.
func restoresBoth(t *testing.T, backup string, opts restore.Options, first, second string) *result {
	t.Helper()
	r := runAsPlanned(t, backup, opts)
	restored := r.open()
	if a, b := values(t, restored, "a-0"), values(t, restored, "a-1"); a != first || b != second {
		t.Errorf("the partitions have %q and %q, want %q and %q", a, b, first, second)
	}
	s := newServer(t)
	s.restore(backup, attempt{Options: opts})
	s.has("a-0", first)
	s.has("a-1", second)
	return r
}

const openAtEnd = "a transaction is open at the backup's end"

// A torn transaction is refused, and both choices work. With a mirror, the time loses about a second.
func TestTornAtEnd(t *testing.T) {
	t.Parallel()
	end := time.Now().Add(-time.Hour)
	status := fmt.Sprintf(`{"updated":%q}`, end.Add(time.Second).Format(time.RFC3339Nano))
	for name, backup := range map[string]string{
		"mirror":                tornSource(t, end, "__transaction_state-0").mirrorWith(t, status),
		"mirror without states": tornSource(t, end).mirrorWith(t, status),
		"disk":                  tornSource(t, end, "__transaction_state-0").closed(),
		"disk without states":   tornSource(t, end).closed(),
	} {
		t.Run(name, func(t *testing.T) {
			until := refusesTorn(t, backup, restore.Options{}, openAtEnd)
			if until == nil || end.UnixMilli()-*until > 2000 {
				t.Fatalf("--until is %v, and the end %d", until, end.UnixMilli())
			}
			restoresBoth(t, backup, restore.Options{Until: until}, "0", "0")
			restoresBoth(t, backup, restore.Options{AcceptLoss: true}, "0 1", "0").says(openAtEnd)
			refusesTorn(t, backup, restore.Options{Until: new(end.UnixMilli() + 5000)}, openAtEnd)
		})
	}
}

// Without __transaction_state, the time isn't between the markers of an earlier commit.
func TestTimeAvoidsMarkers(t *testing.T) {
	t.Parallel()
	s := newSource(t, "a-0", "a-1")
	for _, partition := range []string{"a-0", "a-1"} {
		s.value(partition, 10_000, noProducer, "plain")
		s.value(partition, 20_000, 7, "first")
	}
	s.marker("a-0", 20_010, 7, batch.ControlCommit)
	s.marker("a-1", 20_030, 7, batch.ControlCommit)
	s.value("a-0", 20_020, 7, "open")
	until := refusesTorn(t, s.closed(), restore.Options{}, openAtEnd)
	restoresBoth(t, s.dir, restore.Options{Until: until}, "plain", "plain")
}

// The time is before a commit whose markers were never all written, even if the mirror is complete up to a later time.
func TestTimeAvoidsUnfinishedCommit(t *testing.T) {
	t.Parallel()
	end := time.Now().Add(-time.Hour)
	s := tornSource(t, end, "__transaction_state-0")
	backup := s.mirrorWith(t, fmt.Sprintf(`{"updated":%q}`, end.Add(time.Minute).Format(time.RFC3339Nano)))
	restoresBoth(t, backup, restore.Options{Until: refusesTorn(t, backup, restore.Options{}, openAtEnd)}, "0", "0")
}

// If a producer with a wrong clock makes --until tear a transaction, the time is before that transaction.
func TestTornByUntil(t *testing.T) {
	t.Parallel()
	s := newSource(t, "a-0", "a-1")
	s.value("a-0", 10_000, noProducer, "plain")
	s.value("a-1", 90_000, noProducer, "late")
	for _, partition := range []string{"a-0", "a-1"} {
		s.value(partition, 20_000, 7, "first")
		s.marker(partition, 20_010, 7, batch.ControlCommit)
	}
	until := refusesTorn(t, s.closed(), restore.Options{Until: new(int64(50_000))}, "committed before --until is missing in a-1")
	restoresBoth(t, s.dir, restore.Options{Until: until}, "plain", "")
}

// Damage in __transaction_state hides when a transaction was decided.
func TestTornByDamagedStates(t *testing.T) {
	t.Parallel()
	s := newSource(t, "a-0", "a-1", "__transaction_state-0")
	for _, partition := range []string{"a-0", "a-1"} {
		s.value(partition, 10_000, noProducer, "plain")
		s.value(partition, 20_000, 7, "first")
	}
	s.state(30_000, 7, coordinator.PrepareCommit)
	s.marker("a-0", 30_000, 7, batch.ControlCommit)
	s.marker("a-1", 30_020, 7, batch.ControlCommit)
	s.state(30_030, 7, completeCommit)
	states := filepath.Join(s.closed(), naming.TransactionsTopic+"-0", layout.SegmentFile(0, layout.SuffixLog))
	fixture.EditFile(t, states, fixture.Flip(batch.HeaderSize+9))
	opts := restore.Options{Until: new(int64(30_010)), SkipDamage: true}
	opts.Until = refusesTorn(t, s.dir, opts, "because of damage in __transaction_state-0")
	restoresBoth(t, s.dir, opts, "plain", "plain")
}

// A restore that has begun with --accept-loss goes on without it, because it has already sent a part.
func TestTornRestoreGoesOn(t *testing.T) {
	t.Parallel()
	backup := tornSource(t, time.Now()).closed()
	s := newServer(t)
	a := via(&flaky{Cluster: s, produce: func(appends []cluster.Append, _ sendFunc) [][]cluster.Produced {
		return allFail(appends, cluster.ErrDenied)
	}})
	a.AcceptLoss = true
	s.refuses(backup, a, "access denied")
	s.restore(backup, attempt{}).says(openAtEnd)
	s.has("a-0", "0 1")
}
