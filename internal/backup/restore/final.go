package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/base/location"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
)

// quiet is how long the old cluster must have got no record and no commit. Kafka's consumers commit that often by default.
const quiet = 5 * time.Second

// taken is what a round has taken of a backup.
type taken struct {
	opts Options
	// at is a time after the logs were taken, and ends has where they ended then.
	at    time.Time
	ends  map[naming.TopicPartition]int64
	inUse bool
	// lastCommit is the time of the newest commit for the restored topics, in milliseconds since 1970.
	lastCommit int64
	// round and report are for recheck. mirror is the status of a mirror after the quiet time.
	round  *round
	report *replay.Report
	mirror *status.Status
}

func (r *round) describeTaken() taken {
	t := taken{opts: r.Options, at: time.Now(), ends: map[naming.TopicPartition]int64{}, inUse: r.inUse}
	t.opts.Warn = func(string) {} // the round has warned
	for _, p := range r.parts {
		t.ends[p.origin()] = p.log.End
	}
	for _, c := range r.groups {
		t.lastCommit = max(t.lastCommit, c.CommitTimestamp)
	}
	return t
}

// Confirm finds out whether the applications had stopped before the round. For that, it watches a backup that is in use for some
// seconds. It returns the reasons to doubt it. Without any, Time is when the move is known to have been exact.
func (m *MoveReport) Confirm(ctx context.Context) ([]string, error) {
	doubts, err := m.findDoubts(ctx)
	return doubts, cmp.Or(m.taken.opts.Medium.Failure(), err)
}

func (m *MoveReport) findDoubts(ctx context.Context) (doubts []string, _ error) {
	if !m.IsMirror && !m.taken.inUse {
		return nil, nil
	}
	watched, err := m.watch(ctx)
	if err != nil || !watched {
		return []string{"the mirror has stopped, or is behind its cluster: let it catch up"}, err
	}
	b, err := describeBackup(ctx, m.taken.opts, false)
	if err != nil {
		return nil, err
	}
	defer b.close()
	if err := b.freezeLogs(ctx); err != nil {
		return nil, err
	}
	if !m.taken.inUse {
		doubts, err = m.doubtsOfLastRun(b)
		if err != nil {
			return nil, err
		}
	}
	changes, err := m.taken.changesIn(ctx, b)
	if err == nil && len(changes) == 0 && m.taken.inUse {
		changes, err = m.recheck(ctx, b)
	}
	for _, f := range b.damagedObjects() {
		changes = append(changes, fmt.Sprintf("can't read %s: %s", location.Show(f.Path()), f.Problem))
	}
	return append(doubts, changes...), err
}

// watch waits until a backup in use has what came in the quiet time after the round, and sets Time. It returns false if a
// mirror doesn't get there.
func (m *MoveReport) watch(ctx context.Context) (bool, error) {
	from := m.taken.opts.Medium
	if err := from.Renew(ctx); err != nil { // the round may have taken long
		return false, err
	}
	m.taken.inUse = m.taken.inUse || from.MayBeStalled(m.taken.opts.Backup[0])
	if !m.taken.inUse {
		return true, nil
	}
	goal := m.taken.at.Add(quiet)
	if !m.IsMirror {
		m.Time = goal
		return true, timelimit.Sleep(ctx, time.Until(goal))
	}
	s, upToDate, err := from.AwaitMirror(ctx, m.taken.opts.Backup[0], backup.Wait{Until: goal})
	if upToDate {
		m.Time = s.UpToDate
		m.taken.mirror = s
	}
	return upToDate, err
}

// doubtsOfLastRun returns a reason if a mirror that doesn't run has seen no quiet time at its end.
func (m *MoveReport) doubtsOfLastRun(b *input) ([]string, error) {
	newest := m.taken.lastCommit
	for _, p := range b.parts {
		if isInternal(p.Topic) {
			continue
		}
		t, err := p.log.LastTimestamp()
		if err != nil {
			return nil, err
		}
		newest = max(newest, t)
	}
	if m.Time.Sub(time.UnixMilli(newest)) >= quiet {
		return nil, nil
	}
	return []string{fmt.Sprintf("the mirror has a record or commit from %s, less than %v before its end: "+
		"run it again after that, or keep it running", time.UnixMilli(newest).Format(time.RFC3339), quiet)}, nil
}

// changesIn describes the records and commits that a backup has got since it was taken.
func (t *taken) changesIn(ctx context.Context, b *input) (changes []string, _ error) {
	var growing []string
	for _, p := range b.parts {
		end, known := t.ends[p.origin()]
		if !isInternal(p.Topic) && (!known || p.log.End != end) {
			growing = append(growing, p.origin().String())
		}
	}
	if len(growing) > 0 {
		changes = append(changes, "the backup still gets records in "+usertext.Summary(growing)+": stop the producers, or add --exclude")
	}
	committing, err := t.committersIn(ctx, b)
	if len(committing) > 0 {
		changes = append(changes, "these groups still commit in the old cluster: "+usertext.Summary(committing))
	}
	return changes, err
}

// committersIn returns the groups with new commits for the restored topics, as words of a shell.
func (t *taken) committersIn(ctx context.Context, b *input) ([]string, error) {
	groups := map[string]bool{}
	add := func(record logcopy.Record) {
		c, ok := coordinator.ParseOffsetCommit(record.Key, record.Value)
		if ok && !c.Tombstone && b.partFrom(c.Topic, c.Partition) != nil {
			groups[usertext.ShellWord(c.Group)] = true
		}
	}
	for _, p := range b.partsOf(naming.GroupsTopic) {
		pending, err := p.log.RecordsFrom(ctx, t.ends[p.origin()], b.decided, add)
		if err != nil {
			return nil, err
		}
		for _, record := range pending {
			add(record)
		}
	}
	return slices.Collect(maps.Keys(groups)), nil
}
