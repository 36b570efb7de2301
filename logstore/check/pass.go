package check

import (
	"context"
	"log/slog"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// pass reads log directories once.
type pass struct {
	disk     disk.FS
	dirs     []*directory
	only     map[place]bool    // the places to check, nil for all
	topics   func(string) bool // as in Options
	quick    bool
	gaps     bool
	progress func(done, total int64)
	checked  func([]*partition.Log)

	logs     []*logCheck
	segments int
	total    int64 // bytes
	found    chan Finding

	batches, records, done atomic.Int64
}

// run checks everything, and calls report with each finding, one at a time. Damage in a directory
// that is in use isn't reported but returned, because it may be a write in progress.
func (p *pass) run(ctx context.Context, report func(Finding)) (suspects []Finding, err error) {
	env := &partition.Env{
		Segments:  segment.NewShared(p.disk, time.Now, segment.Limits{}),
		Log:       slog.New(slog.DiscardHandler),
		Isolation: txn.ReadUncommitted,
		Topic:     func(string) (layout.Topic, bool) { return layout.Topic{}, false },
	}
	defer env.Segments.Handles.Close()
	if err := p.open(env); err != nil {
		return nil, err
	}
	p.found = make(chan Finding)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for f := range p.found {
			if f.Damage && slices.ContainsFunc(p.dirs, func(d *directory) bool { return d.Path == f.LogDir && d.inUse() }) {
				suspects = append(suspects, f)
			} else {
				report(f)
			}
		}
	}()
	err = p.check(ctx)
	close(p.found)
	<-ended
	if err == nil && p.checked != nil {
		p.checked(p.plainLogs())
	}
	return suspects, err
}

func (p *pass) plainLogs() []*partition.Log {
	logs := make([]*partition.Log, len(p.logs))
	for i, l := range p.logs {
		logs[i] = l.Log
	}
	return logs
}

// open reads the directories, and opens the logs to check.
func (p *pass) open(env *partition.Env) error {
	topic := config.NewTopic(nil, nil, batch.CodecNone)
	for _, d := range p.dirs {
		if err := d.read(env.Log); err != nil {
			return err
		}
		for _, tp := range d.partitions() {
			l := partition.New(env, tp, d.Dir, noObserver{})
			l.Env.Config.Store(&topic)
			l.RestoreOffsets()
			p.logs = append(p.logs, &logCheck{Log: l, pass: p, dir: d})
		}
	}
	var g errgroup.Group
	g.SetLimit(p.atOnce(4 * runtime.GOMAXPROCS(0)))
	for _, l := range p.logs {
		if p.selected(l, -1) {
			g.Go(func() error {
				l.Open()
				return nil
			})
		}
	}
	return g.Wait()
}

// inBucket reports whether each read may cost a request.
func (p *pass) inBucket() bool { return len(p.dirs) > 0 && inbucket.Is(p.disk, p.dirs[0].Path) }

// atOnce returns how many files are read at a time. In a bucket, most readers wait for an answer.
func (p *pass) atOnce(onDisk int) int {
	const inBucket = 16
	if p.inBucket() {
		return max(onDisk, inBucket)
	}
	return onDisk
}

// selected reports whether to check a place.
func (p *pass) selected(l *logCheck, base int64) bool {
	if p.topics != nil && !p.topics(l.TopicPartition().Topic) {
		return false
	}
	return p.only == nil || p.only[place{l.Name(), base}]
}

// check checks the directories, and then the logs, several segments at a time.
func (p *pass) check(ctx context.Context) error {
	for _, l := range p.logs {
		p.segments += len(l.Segments())
		p.total += l.Bytes()
	}
	exists := p.partitionsFound()
	for _, d := range p.dirs {
		p.checkDirectory(d)
		p.checkRecoveryPoints(d, exists)
	}
	p.checkTopics(exists)
	var segments, logs []task
	for _, l := range p.logs {
		for _, s := range l.Segments() {
			if p.selected(l, s.Base) {
				segments = append(segments, task{l, func(ctx context.Context, own *logCheck) error {
					return (&segmentCheck{logCheck: own, seg: s}).run(ctx)
				}})
			}
		}
		if p.selected(l, -1) {
			logs = append(logs, task{l, func(ctx context.Context, own *logCheck) error { return own.run(ctx) }})
		}
	}
	if err := p.runTasks(ctx, segments); err != nil {
		return err
	}
	return p.runTasks(ctx, logs) // last, because they refresh the logs, which can retire segments
}

// A task checks a part of a log.
type task struct {
	log *logCheck
	run func(context.Context, *logCheck) error
}

// runTasks runs several tasks at a time, and reports their findings in the order of the tasks.
func (p *pass) runTasks(ctx context.Context, tasks []task) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(p.atOnce(runtime.GOMAXPROCS(0)))
	results := make(chan chan []Finding, len(tasks))
	go func() {
		defer close(results)
		for _, t := range tasks {
			result := make(chan []Finding, 1)
			results <- result
			g.Go(func() error {
				own := *t.log
				err := t.run(ctx, &own)
				result <- own.found
				return ignoreGone(err)
			})
		}
	}()
	for result := range results {
		for _, f := range <-result {
			p.found <- f
		}
	}
	return g.Wait()
}

// ignoreGone returns err, or nil if err means that a file was deleted meanwhile.
func ignoreGone(err error) error {
	if layout.IsGone(err) {
		return nil
	}
	return err
}

// addProgress counts bytes that were checked.
func (p *pass) addProgress(bytes int64) {
	done := p.done.Add(bytes)
	if p.progress != nil {
		p.progress(done, p.total)
	}
}

// noObserver is a partition.Observer that does nothing.
type noObserver struct{}

// Appended does nothing.
func (noObserver) Appended(*segment.Segment, int64, []segment.Batch) {}

// Sealed does nothing.
func (noObserver) Sealed(*segment.Segment) {}

// Retired does nothing.
func (noObserver) Retired(*segment.Segment) {}
