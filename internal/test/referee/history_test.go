package referee

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// A topic says what may happen to its logs.
type topic struct {
	name       string
	partitions int32
	compacted  bool
	// cleanedLast delays compaction until the last act. Then mirrors have all records, and each cleaner empties many segments at once.
	cleanedLast bool
	// cleanedAtOnce lets the cleaner work after each few batches, and remove tombstones after some seconds.
	cleanedAtOnce bool
	transactional bool
	// abortsOverlap allows several transactions at a time that will be aborted.
	abortsOverlap bool
	grows         bool
	losesRecords  bool
	// startsLarge is set for the topic of largeLog.
	startsLarge  bool
	createdAgain bool
}

var topics = []*topic{
	{name: "orders", partitions: 2, transactional: true, abortsOverlap: true, grows: true},
	{name: "payments", partitions: 2, transactional: true, losesRecords: true, startsLarge: true},
	{name: "events", partitions: 1, createdAgain: true},
	{name: "prices", partitions: 2, compacted: true, cleanedLast: true},
	{name: "accounts", partitions: 2, compacted: true, transactional: true, losesRecords: true},
	{name: "sessions", partitions: 1, compacted: true, cleanedAtOnce: true},
}

// The second group commits in transactions.
var groups = [...]string{"billing", "pipeline"}

// The first producers are transactional, the next ones idempotent, and the others neither.
const (
	transactionalProducers = 3
	idempotentProducers    = 2
	producers              = 8
	plainProducer          = producers - 1
)

// An act is a part of a history. Readers follow it, and read all logs after it.
type act struct {
	number int
	steps  []func(*player)
	// logs are as they will be after the act.
	logs []*log
}

// A planner makes a history. It depends on nothing but the seed.
type planner struct {
	*rand.Rand
	seed  uint64
	now   tick
	steps []func(*player)
	logs  []*log
	open  [transactionalProducers]*transaction
	acts  []*act
}

// planHistory returns acts with about so many batches each. Only a long history has the scenes, which take some seconds.
func planHistory(seed uint64, batches int, long bool) []*act {
	p := &planner{Rand: rand.New(rand.NewPCG(seed, 1)), seed: seed}
	used := filter(topics, func(t *topic) bool { return long || !t.cleanedAtOnce })
	for _, topic := range used {
		p.create(topic, topic.partitions)
	}
	var afterLarge int64
	if long {
		afterLarge = p.writeLargeSegment()
		p.writeTombstone()
	}
	p.write(batches)
	p.endAct()
	if long {
		p.deleteRecords(findLog(p.logs, largeLog), afterLarge)
	}
	for range 2 {
		for _, i := range p.Perm(len(used)) {
			p.change(used[i])
			p.write(batches / len(used))
		}
		p.endAct()
	}
	p.step((*player).allowCompaction)
	if long {
		p.expireTombstone()
	}
	p.endAct()
	return p.acts
}

func (p *planner) step(do func(*player)) {
	p.steps = append(p.steps, do)
	p.now++
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}

func (p *planner) create(topic *topic, partitions int32) {
	// A full index rolls a segment, here after a few batches. Kafka has no segment.bytes below 1 MiB.
	config := map[string]string{"segment.index.bytes": pick(p.Rand, "60", "96", "144"), "index.interval.bytes": pick(p.Rand, "1", "512")}
	if topic.compacted {
		config["cleanup.policy"] = "compact,delete"
		config["min.cleanable.dirty.ratio"] = pick(p.Rand, "0.01", "0.5")
	}
	if topic.cleanedLast {
		config["cleanup.policy"] = "compact"
		config["min.compaction.lag.ms"] = "86400000"
	}
	if topic.compacted && !topic.cleanedLast {
		// Kafka's cleaner gives up on a log if the segments that it joins overfill an index. So these roll by time.
		config["index.interval.bytes"] = "1048576"
		config["segment.ms"] = "50"
	}
	if topic.cleanedAtOnce {
		config["min.cleanable.dirty.ratio"] = "0.01"
		config["segment.ms"] = "1"
	}
	if topic.startsLarge {
		config["max.message.bytes"] = strconv.Itoa(largestBatch)
	}
	if topic.cleanedLast || topic.startsLarge {
		config["segment.index.bytes"] = "60"
		config["index.interval.bytes"] = "1"
	}
	losesTombstones := topic.cleanedAtOnce || topic.compacted && !topic.cleanedLast && p.seed%4 < 2
	if losesTombstones {
		config["delete.retention.ms"] = "5000"
	}
	p.step(func(pl *player) { pl.create(topic.name, partitions, config) })
	for partition := range partitions {
		p.logs = append(p.logs, &log{topic: topic, partition: partition, losesTombstones: losesTombstones})
	}
}

// change does what an administrator may do to a topic.
func (p *planner) change(topic *topic) {
	isOwn := func(l *log) bool { return l.topic == topic }
	own := filter(p.logs, isOwn)
	switch {
	case topic.grows:
		p.step(func(pl *player) { pl.grow(topic.name, len(own)+1) })
		p.logs = append(p.logs, &log{topic: topic, partition: int32(len(own))})
	case topic.createdAgain:
		p.step(func(pl *player) { pl.delete(topic.name) })
		p.logs = slices.DeleteFunc(p.logs, isOwn)
		p.create(topic, 1+p.Int32N(2))
	case topic.losesRecords:
		l := pick(p.Rand, own...)
		followedFrom := p.acts[len(p.acts)-1].find(l.String()).stable()
		p.deleteRecords(l, l.start+p.Int64N(followedFrom-l.start+1))
	}
}

func (p *planner) deleteRecords(l *log, start int64) {
	l.start = start
	p.step(func(pl *player) { pl.deleteRecords(l, start) })
}

func (a *act) find(name string) *log { return findLog(a.logs, name) }

func findLog(logs []*log, name string) *log {
	for _, l := range logs {
		if l.String() == name {
			return l
		}
	}
	return nil
}

func (p *planner) write(batches int) {
	for range batches {
		producer := p.IntN(producers)
		if producer >= transactionalProducers {
			cleanedLast := filter(p.logs, func(l *log) bool { return l.cleanedLast })
			p.produce(producer, pick(p.Rand, slices.Concat(p.logs, cleanedLast, cleanedLast, cleanedLast)...), nil)
			continue
		}
		p.continueTransaction(producer)
		if p.IntN(5) == 0 {
			p.endTransaction(producer)
		}
	}
}

// continueTransaction appends a batch, or now and then enough of them to cross a segment.
func (p *planner) continueTransaction(producer int) {
	if p.open[producer] == nil {
		p.open[producer] = &transaction{aborts: p.IntN(2) == 0, end: never}
		p.step(func(pl *player) { pl.begin(producer) })
	}
	txn := p.open[producer]
	mayOverlap := txn.aborts && producer > 0
	l := pick(p.Rand, filter(p.logs, func(l *log) bool { return l.transactional && (l.abortsOverlap || !mayOverlap) })...)
	if !slices.Contains(txn.logs, l) {
		txn.logs = append(txn.logs, l)
	}
	for range pick(p.Rand, 1, 1, 1, 1, 1, 1, 2, 8) {
		p.produce(producer, l, txn)
	}
}

func (p *planner) endTransaction(producer int) {
	txn := p.open[producer]
	p.open[producer] = nil
	txn.end = p.now
	for _, l := range txn.logs {
		l.entries = append(l.entries, entry{marker: true, time: p.now, txn: txn})
	}
	logs := p.snapshot(txn.logs)
	p.step(func(pl *player) { pl.end(producer, txn.aborts, logs) })
}

func (p *planner) produce(producer int, l *log, txn *transaction) {
	var entries []entry
	for i := range 1 + p.Int64N(5) {
		entries = append(entries, p.record(l, l.end()+i, txn))
	}
	p.appendBatch(producer, l, entries...)
}

func (p *planner) appendBatch(producer int, l *log, entries ...entry) {
	base := l.end()
	l.entries = append(l.entries, entries...)
	p.step(func(pl *player) { pl.produce(producer, l, base, entries) })
}

func (p *planner) record(l *log, offset int64, txn *transaction) entry {
	e := entry{
		key:   new("key" + strconv.Itoa(p.IntN(12))),
		value: new(strings.Repeat(fmt.Sprintf("%08x ", p.Uint32()), 1+p.IntN(20))),
		time:  p.now,
		txn:   txn,
	}
	switch n := p.IntN(40); {
	case n < 3:
		e.value = nil
	case n < 6:
		e.time -= tick(p.IntN(min(int(p.now), 200)))
	case n == 6 && !l.compacted:
		e.key = nil
	case n == 6 && l.partition > 0: // compaction leaves scattered records there, and none in partition 0
		e.key = new(fmt.Sprint("once", offset))
	}
	return e
}

// endAct leaves at least one transaction open, and moves the groups.
func (p *planner) endAct() {
	for producer, txn := range p.open {
		// A restore aborts what is open, which must not make aborts overlap.
		if txn != nil && producer > 0 && !txn.aborts {
			p.endTransaction(producer)
		}
	}
	p.continueTransaction(0)
	for _, l := range p.logs {
		for group := range groups {
			l.commits[group] = l.start + p.Int64N(l.end()-l.start+1)
		}
	}
	logs := p.snapshot(p.logs)
	p.step(func(pl *player) { pl.commit(logs) })
	p.acts = append(p.acts, &act{number: len(p.acts), steps: p.steps, logs: logs})
	p.steps = nil
}

func (p *planner) snapshot(logs []*log) (copies []*log) {
	for _, l := range logs {
		copied := *l
		copied.now = p.now
		copies = append(copies, &copied)
	}
	return copies
}
