package mirror

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

var histories = flag.Int("histories", 0, "the number of random histories, instead of that of the tier")

// TestHistories lets random things happen to a cluster, to the mirror and to its disk. Whenever they end, the copy
// must be the leader's log.
func TestHistories(t *testing.T) {
	for seed := range uint64(cmp.Or(*histories, fixture.Size(4, fixture.SoakSize(40, 100)))) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(w *world) {
				h := randomHistory{w, rand.New(rand.NewPCG(seed, fixture.Seed()))}
				w.keep = &[]layout.Keep{layout.KeepCluster, layout.KeepCluster, layout.KeepForever, layout.Keep(day)}[seed%4]
				w.create("plain")
				w.create("keyed", "cleanup.policy", "compact")
				w.start()
				for range 12 {
					h.trouble()
					if h.IntN(2) == 0 {
						h.compare()
					}
				}
				w.must(w.stop())
				w.must(w.once())
				h.compare()
			})
		})
	}
}

type randomHistory struct {
	*world
	*rand.Rand
}

// trouble changes the cluster while something is wrong with the mirror.
func (h randomHistory) trouble() {
	kind, from := h.IntN(6), h.disk.Ops()+h.IntN(250)
	h.opts.Log.Info("trouble", slog.Int("kind", kind))
	switch kind {
	case 0, 1, 2:
		h.disk.Fail(func(op memdisk.Op) error {
			if op.Number > from {
				return memdisk.ErrStopped
			}
			return nil
		})
		h.events()
		h.disk.Fail(func(memdisk.Op) error { return memdisk.ErrStopped })
		h.stop()
		if kind == 0 {
			h.disk = h.disk.Crash(h.Rand)
		} else {
			h.disk = h.disk.Kill()
			h.checkNoDamage()
		}
		h.start()
	case 3:
		h.must(h.stop())
		h.events()
		h.cleanAll()
		h.pass(7 * day)
		h.events()
		h.start()
	case 4:
		h.change(func() { h.down[h.Int32N(3)] = errors.New("connection refused") })
		h.events()
		h.change(func() { clear(h.down) })
	case 5:
		h.disk.Fail(func(op memdisk.Op) error {
			if op.Number > from && op.Name == "WriteAt" {
				return syscall.ENOSPC
			}
			return nil
		})
		h.events()
		h.disk.Fail(nil)
		if h.pass(2 * time.Second); len(h.ended) > 0 { // as the command does
			if err := h.wait(); !errors.Is(err, syscall.ENOSPC) {
				h.t.Fatalf("a full disk ended the mirror with %v", err)
			}
			h.start()
		}
	}
}

// cleanAll cleans the compacted logs, so that their tombstones can expire.
func (h randomHistory) cleanAll() {
	for _, l := range h.topics["keyed"].logs {
		h.change(l.clean)
	}
}

func (h randomHistory) events() {
	for range 12 {
		h.change(h.event)
		h.pass([]time.Duration{0, time.Millisecond, 100 * time.Millisecond, 3 * time.Second}[h.IntN(4)])
	}
}

func (h randomHistory) event() {
	name := []string{"plain", "keyed"}[h.IntN(2)]
	t := h.topics[name]
	number, kind := h.IntN(len(t.logs)), h.IntN(40)
	switch l := t.logs[number]; {
	case kind == 0:
		h.create(name, "cleanup.policy", map[string]string{"plain": "delete", "keyed": "compact"}[name])
	case kind == 1 && len(t.logs) < 3:
		t.logs = append(t.logs, newFakeLog())
	case kind < 5:
		l.elect(0)
	case kind < 9:
		l.elect(h.IntN(12))
	case kind < 16 && name == "keyed":
		l.clean()
	case kind < 16:
		l.start = min(l.start+h.Int64N(30), l.end)
	default:
		if kind == 16 && name == "keyed" {
			l.end += 1 << 32 // as if the cleaner had removed that many
		}
		for range 1 + h.IntN(15) {
			h.append(name, l)
		}
	}
	l := t.logs[number]
	h.opts.Log.Info(fmt.Sprintf("event %d: %s-%d has %d to %d, epoch %d", kind, name, number, l.start, l.end, l.leader.Epoch))
}

func (h randomHistory) append(topic string, l *fakeLog) {
	switch kind, producer := h.IntN(4), h.Int64N(3); {
	case topic == "keyed" && kind == 0:
		h.produce(l, fmt.Sprintf("k%d=", h.IntN(20)))
	case topic == "keyed" && kind == 1:
		h.begin(l, producer)
		h.end(l, producer, batch.ControlAbort)
	case topic == "keyed":
		h.produce(l, fmt.Sprintf("k%d=%d", h.IntN(20), h.Int()))
	case kind == 0:
		h.begin(l, producer)
	case kind == 1:
		h.end(l, producer, batch.ControlType(h.IntN(2)))
	default:
		h.produce(l, fmt.Sprint(h.Int(), strings.Repeat(",x", h.IntN(4))))
	}
}

func (h randomHistory) compare() {
	h.do(func() {})
	if h.m != nil {
		if s := h.m.Summary(); s.Records > 0 || s.Seconds > 0 || len(s.Problems) > 0 || !s.CaughtUp {
			h.t.Fatalf("status: %+v", s)
		}
	}
	h.checkNoDamage()
	for topic, t := range h.topics {
		for i, l := range t.logs {
			h.read(dir, fmt.Sprint(topic, "-", i), func(p *logstore.Partition) {
				exact := *h.keep == layout.KeepCluster
				if start, end := p.LogStartOffset(), p.EndOffset(); start > l.start && topic == "plain" || end > l.end || exact && (start < l.start || end < l.end) {
					h.t.Fatalf("%s has the offsets %d to %d, the leader %d to %d", p.Name(), start, end, l.start, l.end)
				}
				h.compareBatches(p.Name(), l, topic == "plain")
				if topic == "keyed" && exact {
					h.compareKeys(p, l)
				}
			})
		}
	}
}

// compareBatches checks that the files have only batches of the leader from its log start offset on, or all of them.
func (h randomHistory) compareBatches(name string, l *fakeLog, all bool) {
	files, err := h.disk.List(filepath.Join(dir, name))
	h.must(err)
	left := slices.DeleteFunc(slices.Clone(l.batches), func(b fakeBatch) bool { return b.LastOffset() < l.start })
	for _, f := range files {
		log, err := layout.ReadFile(h.disk, filepath.Join(dir, name, f.Name))
		for h.must(err); strings.HasSuffix(f.Name, layout.SuffixLog) && len(log) > 0; log = log[batch.StatedSize(log):] {
			got, err := batch.ParseHeader(log)
			h.must(err)
			i := slices.IndexFunc(left, func(b fakeBatch) bool { // the cleaner changes the bytes of tombstones
				return b.BaseOffset == got.BaseOffset && b.PartitionLeaderEpoch == got.PartitionLeaderEpoch && (!all || bytes.HasPrefix(log, b.raw))
			})
			if i >= 0 {
				left = slices.Delete(left, i, i+1)
			} else if got.LastOffset() >= l.start {
				h.t.Fatalf("%s has a batch that the leader doesn't have: %+v", name, got)
			}
		}
	}
	if all && len(left) > 0 {
		h.t.Fatalf("%s lacks %+v", name, left[0].Header)
	}
}

func (h randomHistory) compareKeys(p *logstore.Partition, l *fakeLog) {
	got, want := map[string]string{}, map[string]string{}
	for r, err := range p.Records(0) {
		h.must(err)
		got[string(r.Key)] = string(r.Value)
	}
	for _, b := range l.batches {
		want[b.key] = b.value
	}
	for _, keys := range []map[string]string{got, want} {
		maps.DeleteFunc(keys, func(_, value string) bool { return value == "" })
	}
	if !maps.Equal(got, want) {
		h.t.Fatalf("%s has the keys\n%v, the leader\n%v", p.Name(), got, want)
	}
}
