package fs

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"klogfs/fs/internal/caller"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// limits bound the measuring that nobody has asked for, in bytes of logs. Python calls fstat before it reads one line,
// and an indexer calls stat on everything.
type limits struct {
	// open is for each open file, and budget for all files that aren't open.
	open, budget int64
}

var (
	diskLimits    = limits{open: 16 << 30, budget: 1280 << 20}
	networkLimits = limits{open: 1 << 30, budget: 256 << 20}
)

// listedLimit returns how much is measured of a topic whose size is only shown. The sources have the same limits for a partition.
func (m *Mount) listedLimit() limit {
	if m.isRemote() {
		return limit{bytes: 1 << 20, isOptional: true}
	}
	return limit{bytes: 64 << 20, isOptional: true}
}

// longWait is the time after which a wait for a size shows in the log and in status.json.
const longWait = time.Second

// limit is how many bytes of a log one request may have measured.
type limit struct {
	bytes int64
	// budget, unless it is nil, pays for them. It has the same size.
	budget *budget
	// isOptional is set if an estimate does no harm.
	isOptional bool
}

// errOverLimit is returned if a text would cost too much to measure.
var errOverLimit = errors.New("over the limit for measuring")

// measuring has the views that programs wait for.
type measuring struct {
	limits limits

	mu      sync.Mutex
	running map[measuredView]*measurement
	// These are for the views of partitions and of topics.
	budget, topicBudget budget
	// warned has the programs that the log has named because they got an estimate.
	warned []string
}

// measuredView identifies a view.
type measuredView struct {
	records
	format format.Format
	// by is set if only the part is measured that a program jumps over.
	by caller.Program
}

// records identifies a selection of records.
type records struct {
	partition         uint32
	isTopic, isLatest bool
	only              view.Selection
}

func (n *viewNode) records() records { return records{n.p.ID(), n.isTopic, n.isLatest, n.only} }

// measurement is a view that programs wait for. They measure it in turn, so the first one does the work. If that
// one is interrupted, the next one goes on from there.
type measurement struct {
	tree.Measurement
	partition uint32
	turn      chan struct{} // full while a request measures
	slow      *time.Timer
}

// measure returns the length of the text for the program with a name, or errOverLimit.
func (n *viewNode) measure(request context.Context, name string, text sizedText, most limit) (int64, error) {
	cost, err := awaitText(request, n, func(ctx context.Context) (int64, error) { return text.Unmeasured(ctx, most.bytes) })
	if err != nil {
		return 0, err
	}
	view := measuredView{records: n.records(), format: n.format}
	return awaitMeasurement(request, n, view, tree.Measurement{File: n.name, Program: name, LogBytes: cost}, most, text.SizeContext)
}

// awaitMeasurement calls measure when it is the request's turn, or returns errOverLimit.
func awaitMeasurement[T any](request context.Context, n *viewNode, view measuredView, wanted tree.Measurement, most limit,
	measure func(context.Context) (T, error),
) (result T, err error) {
	running := n.m.joinMeasurement(view, wanted, most)
	if running == nil {
		return result, errOverLimit
	}
	defer func() { n.m.leaveMeasurement(view, running, err) }()
	return awaitText(request, n, func(ctx context.Context) (none T, _ error) {
		select {
		case running.turn <- struct{}{}:
			defer func() { <-running.turn }()
			return measure(ctx)
		case <-ctx.Done():
			return none, ctx.Err()
		}
	})
}

// joinMeasurement returns the running measurement of a view, or starts the wanted one. It returns nil if that costs too much.
func (m *Mount) joinMeasurement(view measuredView, wanted tree.Measurement, most limit) *measurement {
	all := &m.measuring
	all.mu.Lock()
	defer all.mu.Unlock()
	running := all.running[view]
	switch {
	case wanted.LogBytes > most.bytes && most.isOptional:
		return nil
	case wanted.LogBytes > most.bytes,
		running == nil && most.budget != nil && !most.budget.spend(view, wanted.LogBytes, most.bytes, time.Now()):
		m.warnOfEstimate(&measurement{Measurement: wanted})
		return nil
	case running == nil:
		running = &measurement{Measurement: wanted}
		running.Started, running.partition, running.turn = time.Now(), view.partition, make(chan struct{}, 1)
		running.slow = time.AfterFunc(longWait, func() { m.log.Info("measuring a view, because a program needs its size", running.attrs()...) })
		if all.running == nil {
			all.running = map[measuredView]*measurement{}
		}
		all.running[view] = running
	}
	running.Waiting++
	return running
}

// leaveMeasurement is called when a request has got the size, or an error.
func (m *Mount) leaveMeasurement(view measuredView, running *measurement, err error) {
	all := &m.measuring
	all.mu.Lock()
	if err == nil && view.by.Reach == 0 {
		all.budget.used(view)
		all.topicBudget.used(view)
	}
	running.Waiting--
	last := running.Waiting == 0
	if last {
		delete(all.running, view)
	}
	all.mu.Unlock()
	if last && !running.slow.Stop() {
		m.log.Info("measuring ended", append(running.attrs(), slog.Bool("complete", err == nil), slog.Duration("took", time.Since(running.Started)))...)
	}
}

func (r *measurement) attrs() []any {
	return []any{slog.String("file", r.File), slog.String("program", r.Program), slog.Int64("logBytes", r.LogBytes)}
}

// warnOfEstimate logs that a program gets an estimate, once for each program. The caller must hold measuring.mu.
func (m *Mount) warnOfEstimate(refused *measurement) {
	const mostPrograms = 100
	if all := &m.measuring; len(all.warned) < mostPrograms && !slices.Contains(all.warned, refused.Program) {
		all.warned = append(all.warned, refused.Program)
		m.log.Warn("a program gets an estimated size, because measuring would take long; if it needs the exact size, mount with --exact-sizes",
			refused.attrs()...)
	}
}

// longWaits returns the measurements that have taken long, of one partition or, if that is nil, of all.
func (all *measuring) longWaits(of source.Partition) (waits []tree.Measurement) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, r := range all.running {
		if time.Since(r.Started) >= longWait && (of == nil || of.ID() == r.partition) {
			waits = append(waits, r.Measurement)
		}
	}
	slices.SortFunc(waits, func(a, b tree.Measurement) int { return strings.Compare(a.File, b.File) })
	return waits
}
