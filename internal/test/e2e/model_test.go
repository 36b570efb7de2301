package e2e

import (
	"fmt"
	"math"
	"strings"
	"sync"
)

// never is the moment of an event that hasn't happened.
const never = math.MaxInt64

// span has the moments at which a change was started and acknowledged.
type span struct{ begun, done int64 }

// model remembers all changes that the workers make to a store, and when they were acknowledged. So
// it knows which changes a crash may undo.
type model struct {
	// now returns the current moment, a number that never decreases.
	now func() int64
	// onlySynced is set if the whole machine crashes, and not only the daemon. Then a write is
	// acknowledged only when it has been synced.
	onlySynced bool

	blobs sync.Mutex // held while a worker has a write.blob open

	mu       sync.Mutex
	lastID   int
	records  map[int]*modelRecord
	settings map[string][]*setting
}

// modelRecord is a record that was written. Its value is valueOf(id).
type modelRecord struct {
	writer           int
	topic            string
	log              string // "" if klogfs has chosen the partition, until a reader has seen it
	written, deleted span
	offset           int64 // −1 until a reader has seen it
}

// setting is a value that was set by name: whether a topic exists, its configuration, the start
// offset of a log, the latest value of a key, or the offset of a group. It is "" if there is no
// value.
type setting struct {
	span
	value string
}

func newModel(now func() int64, onlySynced bool) *model {
	return &model{now: now, onlySynced: onlySynced, records: map[int]*modelRecord{}, settings: map[string][]*setting{}}
}

// valueOf returns the value of a record: its ID and some letters, which depend only on the ID.
func valueOf(id int) string {
	length := id * 7919 % 200
	if id%100 == 0 {
		length = 9000
	}
	return fmt.Sprintf("%d:%s", id, strings.Repeat(string(rune('a'+id%26)), length))
}

// add adds a record that is about to be written.
func (m *model) add(writer int, topic, log string) (id int, written *span) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastID++
	r := &modelRecord{writer: writer, topic: topic, log: log, written: span{m.now(), never}, deleted: span{never, never}, offset: -1}
	m.records[m.lastID] = r
	return m.lastID, &r.written
}

// set adds a value that is about to be set.
func (m *model) set(name, value string) *span {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &setting{span{m.now(), never}, value}
	m.settings[name] = append(m.settings[name], s)
	return &s.span
}

// current returns the latest value of a setting.
func (m *model) current(name string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := m.settings[name]
	if len(all) == 0 {
		return ""
	}
	return all[len(all)-1].value
}

// remove notes that records are about to be deleted. These are all records of a topic, or if log is
// not "", only the records of this log whose offsets are less than below.
func (m *model) remove(topic, log string, below int64) []*span {
	m.mu.Lock()
	defer m.mu.Unlock()
	var deleted []*span
	for _, r := range m.records {
		if r.topic == topic && (log == "" || r.log == log && r.offset >= 0 && r.offset < below) && r.deleted.begun == never {
			r.deleted.begun = m.now()
			deleted = append(deleted, &r.deleted)
		}
	}
	return deleted
}

// acknowledge notes that changes have succeeded.
func (m *model) acknowledge(spans ...*span) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range spans {
		s.done = min(s.done, m.now())
	}
}

// allowed returns the values that a setting may have after a crash at a moment.
func (m *model) allowed(name string, moment int64) []string {
	values := []string{""}
	for _, s := range m.settings[name] {
		switch {
		case s.done <= moment:
			values = []string{s.value}
		case s.begun <= moment:
			values = append(values, s.value)
		}
	}
	return values
}

// checkLog compares the records of a log with the model and returns the problems. It remembers
// their offsets, which must never change.
func (m *model) checkLog(log *foundLog) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var problems []string
	next := log.start
	seen := map[int]bool{}
	last := map[int]int{} // the last record of each writer
	for _, found := range log.records {
		problem := func(format string, args ...any) {
			problems = append(problems, fmt.Sprintf("%s, offset %d: ", log.name, found.Offset)+fmt.Sprintf(format, args...))
		}
		if found.Offset != next && log.topic != topicKeyed || found.Offset < next {
			problem("the offset follows %d", next-1)
		}
		next = found.Offset + 1
		if found.Value == nil && log.topic == topicKeyed {
			continue // a tombstone
		}
		r := m.records[found.id]
		switch {
		case r == nil:
			problem("%.40q was never written, or was lost before", found.value())
			continue
		case found.value() != valueOf(found.id):
			problem("%.40q is not the value that was written", found.value())
		case r.topic != log.topic || r.log != "" && r.log != log.name:
			problem("record %d was written to topic %s, log %q", found.id, r.topic, r.log)
		case r.offset >= 0 && r.offset != found.Offset:
			problem("record %d had offset %d before", found.id, r.offset)
		case seen[found.id]:
			problem("record %d is duplicated", found.id)
		case last[r.writer] > found.id:
			problem("record %d comes after the later record %d of the same writer", found.id, last[r.writer])
		}
		r.log, r.offset = log.name, found.Offset
		last[r.writer], seen[found.id] = found.id, true
	}
	return problems
}

// check compares a store with the model after a crash at a moment, and returns the problems.
func (m *model) check(found *foundStore, moment int64) []string {
	var problems []string
	present := map[int]bool{}
	for _, log := range found.logs {
		problems = append(problems, m.checkLog(log)...)
		if last := log.last(); last+1 != log.end && log.topic != topicKeyed || last >= log.end {
			problems = append(problems, fmt.Sprintf("%s has the log end offset %d, but its last record is %d", log.name, log.end, last))
		}
		for _, r := range log.records {
			present[r.id] = true
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, r := range m.records {
		problem := ""
		switch {
		case present[id] && r.deleted.done <= moment:
			problem = "was deleted but still exists"
		case present[id] && r.written.begun > moment:
			problem = "exists before it was written"
		case !present[id] && r.written.done <= moment && r.deleted.begun > moment && r.topic != topicKeyed:
			problem = "was acknowledged but is missing"
		default:
			continue
		}
		problems = append(problems, fmt.Sprintf("record %d %s: %+v", id, problem, *r))
	}
	for name := range m.settings {
		if allowed := m.allowed(name, moment); !found.matches(name, allowed) {
			problems = append(problems, fmt.Sprintf("%s is %.40q, want one of %.200q", name, found.settings[name], allowed))
		}
	}
	return problems
}

// resetTo sets the model to the content of a store after a crash. From then on, this content must
// remain, and records that were lost must not reappear.
func (m *model) resetTo(found *foundStore) {
	m.mu.Lock()
	defer m.mu.Unlock()
	kept := map[int]*modelRecord{}
	for _, log := range found.logs {
		for _, f := range log.records {
			if r := m.records[f.id]; r != nil {
				r.written, r.deleted = span{}, span{never, never}
				kept[f.id] = r
			}
		}
	}
	m.records = kept
	for name := range m.settings {
		m.settings[name] = []*setting{{value: found.settings[name]}}
	}
}
