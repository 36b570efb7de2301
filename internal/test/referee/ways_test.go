package referee

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
)

// A way leads from a place to readers.
type way struct {
	name string
	// copies is set for a way that copies the place once, to Kafka. The others show it as it grows.
	copies bool
	// takesRemote is set if the way can begin at kafka://.
	takesRemote bool
	needs       []string
	open        func(r *run, t *testing.T, s *site) *outlet
}

var ways = []*way{
	{name: "cat", takesRemote: true, open: func(_ *run, _ *testing.T, s *site) *outlet {
		return &outlet{address: s.source, readers: []*reader{cat}, passesOpen: s.stopped}
	}},
	{name: "mount", takesRemote: true, needs: []string{"/dev/fuse"}, open: (*run).mount},
	{name: "restore-to-disks", copies: true, open: (*run).restoreToDisks},
	{name: "restore-to-broker", copies: true, open: (*run).restoreToBroker},
	{name: "serve", open: (*run).serve}, // the last, because it recovers a killed store
}

// An outlet is an open way.
type outlet struct {
	address string
	readers []*reader
	// client is set if the outlet speaks Kafka's protocol.
	client  *kgo.Client
	isKafka bool
	// hasReached is set if the outlet can be behind its site.
	hasReached func([]*log) error
	// abortsOpen is set if the open transactions were aborted on the way.
	abortsOpen bool
	// passesOpen is set if klogfs reads a site that nobody writes to. Open transactions count as aborted, except for a group.
	passesOpen bool
	// mayPassOpen is set for a mount that has seen its site without a writer at times.
	mayPassOpen bool
	// prefix is before the name of each topic.
	prefix string
	// runs has the new offsets by partition, if only the committed records were produced again.
	runs map[string][]offsetRun
}

type offsetRun struct{ old, renumbered, length int64 }

func (o *outlet) isRenumbered() bool { return o.runs != nil }

// translate returns the outlet's offset of the first record at or after an offset of the history.
func (o *outlet) translate(l *log, offset int64) int64 {
	for _, run := range o.runs[l.String()] {
		if offset < run.old+run.length {
			return run.renumbered + max(offset-run.old, 0)
		}
	}
	return offset
}

func (r *run) outletAt(t *testing.T, addr string) *outlet {
	t.Helper()
	return &outlet{address: addr, readers: r.clients, client: newClient(t, addr)}
}

func (r *run) serve(t *testing.T, s *site) *outlet {
	if s.served != nil {
		return s.served
	}
	p, addr := startServe(t, s.source)
	r.followers = append(r.followers, p)
	o := r.outletAt(t, addr)
	o.abortsOpen = s.moved
	if s.moved {
		fixture.Until(t, func() error { return hasNoOpenTransactions(t.Context(), o.client, r.lastAct().logs) })
	}
	return o
}

func (r *run) mount(t *testing.T, s *site) *outlet {
	dir := t.TempDir()
	levels := []string{isolation(false), isolation(true)}
	for _, level := range levels {
		point := filepath.Join(dir, level)
		fixture.MkdirAll(t, point)
		args := slices.Concat([]string{"mount", "--read-only"}, isolationFlags(level), []string{s.source, point})
		r.followers = append(r.followers, startKlogfs(t, "mounted on", args...))
	}
	o := &outlet{address: dir, readers: []*reader{views, topicViews}, passesOpen: s.stopped, mayPassOpen: s.copiesAgain}
	o.hasReached = func(logs []*log) error {
		for _, level := range levels {
			for _, l := range logs {
				if err := mountHasReached(filepath.Join(dir, level), l); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return o
}

func mountHasReached(point string, l *log) error {
	text, err := os.ReadFile(filepath.Join(point, l.String(), "status.json"))
	if err != nil {
		return err
	}
	var status struct{ LogStartOffset, LogEndOffset int64 }
	if err := json.Unmarshal(text, &status); err != nil {
		return err
	}
	if status.LogStartOffset != l.start || status.LogEndOffset != l.end() {
		return fmt.Errorf("%s has %+v, want %d and %d", l, status, l.start, l.end())
	}
	for i, want := range l.commits {
		name := filepath.Join("groups", groups[i], l.String(), "offset")
		got, err := os.ReadFile(filepath.Join(point, name))
		if err != nil {
			return err
		}
		if string(got) != fmt.Sprintln(want) {
			return fmt.Errorf("%s has %q, want %d", name, got, want)
		}
	}
	return nil
}

// withoutCleaner keeps a broker from changing what klogfs has restored.
var withoutCleaner = map[string]string{"log.cleaner.enable": "false"}

// acceptOpen makes a restore abort the open transactions of a site, even if it can't tell that they are open in all partitions.
const acceptOpen = "--accept-loss"

func (r *run) restoreToDisks(t *testing.T, s *site) *outlet {
	dir := t.TempDir()
	r.whileWritten(t, func() { execute(t, klogfs, "restore", acceptOpen, s.source, dir) })
	broker := r.kafka.NewBroker(t, dir, withoutCleaner)
	broker.Start()
	o := r.outletAt(t, broker.Addr())
	o.isKafka = true
	o.abortsOpen = true
	admin := kadm.NewClient(o.client)
	fixture.Until(t, func() error {
		if _, err := admin.FetchOffsets(t.Context(), groups[0]); err != nil { // kafka-go doesn't wait for a coordinator
			return err
		}
		if _, err := admin.FetchOffsets(t.Context(), groups[1]); err != nil {
			return err
		}
		return hasOffsets(t.Context(), "start", admin.ListStartOffsets, r.lastAct().logs, func(l *log) int64 { return l.start })
	})
	return o
}

// restoreToBroker gives the topics a prefix, so that all routes can share a broker.
func (r *run) restoreToBroker(t *testing.T, s *site) *outlet {
	if r.target == nil {
		r.target = r.kafka.NewBroker(r.t, r.t.TempDir(), withoutCleaner)
		r.target.In(t).Start()
	}
	r.restores++
	o := r.outletAt(t, r.target.Addr())
	o.isKafka = true
	o.abortsOpen = true
	o.prefix = fmt.Sprintf("restore%d.", r.restores)
	state := t.TempDir()
	args := []string{"restore", acceptOpen, "--state-dir", state}
	for _, topic := range topics {
		args = append(args, "--rename", topic.name+"="+o.prefix+topic.name)
	}
	r.whileWritten(t, func() { execute(t, klogfs, append(args, s.source, "kafka://"+o.address)...) })
	o.runs = readOffsetRuns(t, state)
	return o
}

func readOffsetRuns(t *testing.T, state string) map[string][]offsetRun {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(state, "*", "offsets.csv"))
	if len(names) != 1 {
		t.Fatalf("the restore has left the tables of offsets %q: %v", names, err)
	}
	f, err := os.Open(names[0])
	check(t, err)
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	check(t, err)
	runs := map[string][]offsetRun{}
	for _, row := range rows[1:] {
		var from, to, partition string
		var run offsetRun
		_, err := fmt.Sscan(strings.Join(row, " "), &from, &to, &partition, &run.old, &run.renumbered, &run.length)
		check(t, err)
		runs[from+"-"+partition] = append(runs[from+"-"+partition], run)
	}
	return runs
}
