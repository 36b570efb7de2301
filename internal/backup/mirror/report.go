package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// errSilent is the reason if a single run makes no progress without an error.
var errSilent = errors.New("the brokers send no records: look for errors in the leader's log, or elect another leader")

// groupsTask is the name of the poller in problems.
const groupsTask = "ask for the offsets of groups"

// statusTask is the name of writeStatus in problems, and wholeTask that of noteWhole.
const (
	statusTask = "write the status"
	wholeTask  = "sync new topics"
)

// survey is the state of all topics and replicas.
type survey struct {
	lag      status.Lag
	problems problems
	// Those that haven't caught up are either blocked, if that needs a person, or waiting.
	caughtUp, waiting, blocked int
	// silent has the waiting ones that have no error.
	silent problems
	// unsaved is the problem with the settings of topics. It holds up no records, so it isn't in problems.
	unsaved error
	// outage is nil while a broker answers.
	outage *outageError
	// complete is a time before which the logs have all records, or zero if this run doesn't know one.
	complete time.Time
	begun    time.Time
}

// survey looks at all replicas. It adds them to partitions, unless that is nil.
func (m *Mirror) survey(partitions map[string]status.Partition) *survey {
	now := time.Now()
	s := &survey{problems: problems{}, silent: problems{}, begun: now}
	set := m.topics.Load()
	m.failures.addTo(s.problems)
	if set == nil {
		s.waiting++
		return s
	}
	s.complete = set.listed
	s.unsaved = m.settingsProblem()
	for name, err := range set.failed {
		s.count(name, false, err)
	}
	polls := m.poller.current()
	if polls.on {
		s.complete = status.Earlier(s.complete, polls.polled)
	}
	if polls.isWaiting() {
		s.count(groupsTask, false, cmp.Or(polls.err, polls.held))
	} else if err := cmp.Or(polls.err, polls.held); err != nil {
		s.problems.add(groupsTask, err)
	}
	if m.opts.Once {
		soon, _ := m.refilling()
		s.waiting += len(soon)
	}
	committed := m.committed.Load()
	if committed > 0 && set.listed.Sub(m.started) < time.Duration(committed) {
		s.waiting++ // the commits may be for a topic or a partition that is newer than the list
	}
	for r := range set.replicas {
		s.complete = status.Earlier(s.complete, r.upToDateAt())
		p, caughtUp, err := r.status(now)
		name := r.name
		if !caughtUp && err == nil && p.Records > 0 || errors.Is(err, errWithheld) || errors.Is(err, errSilent) {
			name = fmt.Sprint(name, fromOffset, p.LogEndOffset)
		}
		if r.hasCommits() && cluster.LacksACL(err) && !isHeld(err) { // the poller is about to take over
			caughtUp, err = false, nil
		}
		s.count(name, caughtUp, err)
		s.lag = addLag(s.lag, p.Lag)
		if partitions != nil {
			if p.Missed = m.store.Missed(r.log.TopicPartition()); err != nil {
				p.Error = err.Error()
			}
			partitions[r.name] = p
		}
	}
	if m.committed.Load() != committed {
		s.waiting++ // those that were counted before may need more records now
	}
	if s.waiting+s.blocked > 0 {
		s.complete = time.Time{}
	}
	s.outage = m.findOutage(set)
	if s.outage != nil {
		s.outage.mergeInto(s.problems)
	}
	return s
}

// addLag returns the lag of the partitions of a and b together.
func addLag(a, b status.Lag) status.Lag {
	return status.Lag{Records: a.Records + b.Records, Bytes: a.Bytes + b.Bytes, Seconds: max(a.Seconds, b.Seconds)}
}

func (s *survey) count(name string, caughtUp bool, err error) {
	if err != nil {
		s.problems.add(name, err)
	}
	switch {
	case caughtUp:
		s.caughtUp++
	case needsPerson(err):
		s.blocked++
	case err == nil:
		s.silent.add(name, errSilent)
		fallthrough
	default:
		s.waiting++
	}
}

// cause returns the first of the problems that do or don't need a person, or nil.
func (s *survey) cause(blocking bool) error {
	for _, p := range s.problems.sorted() {
		if needsPerson(p) == blocking {
			return p
		}
	}
	return nil
}

// causeOfWait returns the reason why a single run makes no progress.
func (s *survey) causeOfWait() error {
	if p := s.silent[errSilent.Error()]; p != nil {
		return cmp.Or(s.cause(false), error(p))
	}
	return cmp.Or(s.cause(false), errSilent)
}

// report logs problems and writes the status, until there is a reason to end.
func (m *Mirror) report(ctx context.Context) error {
	log := newProblemLog(m.opts)
	written, steps := time.Now(), int64(0)
	progressed := m.clock.Now()
	for sleep(ctx, m.interval()/100, nil) && sleep(ctx, m.interval()-time.Since(written), m.advanced) {
		s, now := m.survey(nil), time.Now()
		if n := m.steps.Load(); n != steps || m.pacing.Swap(false) && len(s.problems) == 0 || s.problems[ErrFull.Error()] != nil || m.bucket.holdsUp() {
			progressed = m.clock.Now()
			steps = n
		}
		if m.bucket != nil && !m.opts.Once && s.waiting == 0 {
			m.bucket.pastFirstCopy.Store(true)
		}
		if err := m.reasonToEnd(s, m.clock.Now().Sub(progressed)); err != nil {
			return err
		}
		if m.bucket == nil && m.hasCaughtUp() { // a new topic shouldn't look incomplete until the next status
			m.failures.set(wholeTask, m.noteWhole())
		}
		if now.Sub(written) >= m.interval() {
			written = now
			log.update(s.problems, now)
			m.failures.set(statusTask, m.writeStatus(true))
		}
	}
	return ctx.Err()
}

// reasonToEnd notices when the mirror has caught up, and returns nil if it should go on. idle is the time since the
// last progress.
func (m *Mirror) reasonToEnd(s *survey, idle time.Duration) error {
	isComplete := s.waiting+s.blocked == 0 && s.unsaved == nil && (m.bucket == nil || m.described.Load())
	if isComplete && !m.opts.Once && !m.hasCaughtUp() {
		m.announceCaughtUp()
	}
	switch blocking := s.cause(true); {
	case m.opts.Once && s.waiting == 0:
		return &finished{s, blocking}
	case m.opts.Once && idle > m.opts.Timeout:
		return fmt.Errorf("no progress for %v: %w", m.opts.Timeout, s.causeOfWait())
	case s.waiting+s.caughtUp == 0 && !m.hasCaughtUp() && errors.Is(blocking, cluster.ErrDenied):
		return blocking // nothing at all can be copied
	}
	return nil
}

// announceCaughtUp closes the channel of CaughtUp. Whoever learns of it finds the time in the status file.
func (m *Mirror) announceCaughtUp() {
	if m.bucket != nil {
		close(m.caughtUp)
		m.bucket.now.send() // which tells the others
		return
	}
	m.failures.set(syncTask, m.sync())
	m.failures.set(statusTask, m.writeStatus(true))
	close(m.caughtUp)
}

// finished ends the goroutines of a single run when nothing more can be copied. failure is nil if it has caught up.
type finished struct {
	last    *survey
	failure error
}

// Error implements error.
func (*finished) Error() string { return "finished" }

func (m *Mirror) hasCaughtUp() bool {
	select {
	case <-m.caughtUp:
		return true
	default:
		return false
	}
}

// Status describes the mirror and its partitions. With a bucket, it describes what is committed.
func (m *Mirror) Status() *status.Status {
	if m.bucket != nil {
		return m.bucket.status()
	}
	return m.logsStatus()
}

// logsStatus is like Status, but always describes the logs as they are now.
func (m *Mirror) logsStatus() *status.Status {
	partitions := make(map[string]status.Partition, m.Partitions())
	s := &status.Status{Summary: m.summary(partitions), Partitions: partitions, UnsavedSettings: map[string]string{}}
	s.Readers = m.poller.current().readers // after the summary, so that both are at least as new as its time
	s.LogStarts = m.leaderStarts()
	if read := m.settingsRead.Load(); read != nil {
		s.SettingsRead = *read
	}
	for name, reason := range m.unsavedTopics() {
		s.UnsavedSettings[name] = reason.Error()
	}
	return s
}

// Summary is like Status, without the partitions.
func (m *Mirror) Summary() status.Summary {
	if m.bucket != nil {
		return m.bucket.status().Summary
	}
	return m.summary(nil)
}

// Partitions returns the number of partitions that are being copied.
func (m *Mirror) Partitions() int {
	if set := m.topics.Load(); set != nil {
		return set.partitions
	}
	return 0
}

func (m *Mirror) summary(partitions map[string]status.Partition) status.Summary {
	sum := status.Summary{
		ClusterID: m.cluster.ID(), Keep: m.store.Keep(), Running: true, Updated: time.Now().Truncate(time.Millisecond), CaughtUp: m.hasCaughtUp(),
		CopiedBytes: m.copiedBytes.Load(), MissedOffsets: m.missed.Load(), TruncatedOffsets: m.truncated.Load(), Problems: []string{},
		Quotas: m.cluster.Quotas(), Selection: new(m.opts.Topics), PollsGroups: m.poller.current().on,
		AllowsMissingSettings: m.opts.AllowMissingSettings,
	}
	sum.TombstonesInDoubt = m.tombstonesInDoubt()
	sum.UpToDate = m.upToDate.get()
	sum.Pending = m.pendingChanges()
	sum.SetAsideOffsets = m.early.setAside.Load()
	sum.DeletedEarlyOffsets = m.early.dropped.Load()
	s := m.survey(partitions)
	sum.Lag = s.lag
	if s.outage != nil {
		sum.Outage = &s.outage.Outage
	}
	for _, p := range s.problems.sorted() {
		sum.Problems = append(sum.Problems, p.Error())
	}
	if s.unsaved != nil {
		sum.CaughtUp = false
		sum.Problems = append(sum.Problems, s.unsaved.Error())
	}
	return sum
}

// writeStatus writes the status file. Until the partitions are known, the file of the last run says more. With a
// bucket, only a commit writes the file.
func (m *Mirror) writeStatus(running bool) error {
	if m.bucket != nil {
		m.bucket.observe()
		return nil
	}
	if m.topics.Load() == nil {
		return nil
	}
	noting := m.noteWhole() // first, so that a reader of the status finds those topics whole
	s := m.Status()
	s.Running = running
	s.Finished = !running && m.opts.Once && m.hasCaughtUp()
	if !running {
		s.Quotas.End()
	}
	return errors.Join(noting, writeJSON(m.store, layout.MirrorStatusFile, s))
}

// writeJSON replaces a file at the root of a mirror.
func writeJSON(store *logstore.Mirror, name string, v any) error {
	file, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return store.ReplaceFile(name, append(file, '\n'))
}

// lastStatus returns the content of the status file, or an empty status.
func (m *Mirror) lastStatus() *status.Status {
	var last status.Status
	m.readJSON(layout.MirrorStatusFile, &last)
	return &last
}

// lastComplete returns when the partitions were last complete according to the status file, by their names.
func (m *Mirror) lastComplete() map[string]time.Time {
	last := m.lastStatus()
	complete := make(map[string]time.Time, len(last.Partitions))
	for name, p := range last.Partitions {
		complete[name] = last.Updated.Add(-max(p.Duration(), time.Second)) // a lag of less is shown as 0
	}
	return complete
}
