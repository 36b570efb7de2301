package consumer

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/serve/group/assignor"
	"klogfs/internal/serve/group/room"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }

const session, interval = 45 * time.Second, 5 * time.Second

// A world has a server with the group g, its topics and its journal.
type world struct {
	t       *testing.T
	shared  Shared
	catalog *source.Catalog
	created byte // topics
	ledger

	mu sync.Mutex
	g  *Group
}

// run runs a test with a false clock, and a topic t with four partitions. At its end, all members time out, and nothing may be left.
func run(t *testing.T, test func(*testing.T, *world)) {
	fixture.Synctest(t, func(t *testing.T) {
		w := &world{t: t, catalog: &source.Catalog{}, ledger: ledger{t: t, live: map[string]coordinator.Record{}}}
		w.shared = Shared{
			Settings: Settings{session, interval, []string{"uniform", "range"}},
			Catalog:  func() *source.Catalog { return w.catalog },
			Journal:  &w.ledger,
			Log:      slog.New(slog.DiscardHandler),
		}
		w.setTopic("t", 4)
		w.restart()
		test(t, w)
		w.pass(session)
		g := w.g
		left := len(g.members) + len(g.static) + len(g.owned) + len(g.subscriptions) + len(g.patterns)
		if left > 0 || g.Room.Used() != 0 || len(w.live) > 1 {
			t.Errorf("%d entries, %d bytes and %d records are left", left, g.Room.Used(), len(w.live))
		}
	})
}

// pass lets the timers run. A test may use the group without its lock in between, so pass puts that before them.
func (w *world) pass(d time.Duration) {
	w.mu.Lock()
	woken := time.After(d)
	w.mu.Unlock()
	<-woken
	synctest.Wait()
}

// setTopic creates or grows a topic, or deletes it if it has no partitions.
func (w *world) setTopic(name string, partitions int) {
	t := &source.StoredTopic{Name: name, Logs: make([]source.StoredLog, partitions)}
	if old := w.catalog.ByName[name]; old != nil {
		t.ID = old.ID
	} else {
		w.created++
		t.ID[0] = w.created
	}
	c := &source.Catalog{ByName: map[string]*source.StoredTopic{}, ByID: map[[16]byte]*source.StoredTopic{}}
	c.Topics = slices.DeleteFunc(slices.Clone(w.catalog.Topics), func(t *source.StoredTopic) bool { return t.Name == name })
	if partitions > 0 {
		c.Topics = append(c.Topics, t)
	}
	slices.SortFunc(c.Topics, func(a, b *source.StoredTopic) int { return strings.Compare(a.Name, b.Name) })
	for _, t := range c.Topics {
		c.ByName[t.Name] = t
		c.ByID[t.ID] = t
	}
	w.catalog = c
}

// restart replaces the group by what the journal has, as after a kill.
func (w *world) restart() {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	var g *Group
	locked := func(use func()) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.g == g {
			use()
		}
	}
	shared := w.shared
	shared.Room = room.New(128<<20, shared.Log)
	saved, err := coordinator.ParseConsumerGroup(slices.Collect(maps.Values(w.live)))
	switch {
	case err != nil:
	case saved == nil:
		g = New(&shared, "g", 0, locked)
	case len(saved.Members) == 0:
		g = New(&shared, "g", saved.Epoch, locked)
	default:
		g, err = Restore(&shared, "g", saved, locked)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	w.g = g
}

func (w *world) send(req *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.g.Heartbeat(Client{ID: "test", Host: "::1"}, req)
}

func (w *world) check(code int16, want error) {
	w.t.Helper()
	if err := kerr.ErrorForCode(code); !errors.Is(err, want) {
		w.t.Fatalf("got %v, want %v", err, want)
	}
}

// A ledger is a journal that refuses what a broker couldn't load.
type ledger struct {
	t       *testing.T
	live    map[string]coordinator.Record
	written int
	// owners has the key of the record that claims each partition.
	owners map[assignor.Partition]string
}

func (l *ledger) Write(_ string, records ...coordinator.Record) {
	for _, r := range records {
		l.written++
		l.claim(r, false)
		if r.Value != nil {
			l.live[string(r.Key)] = r
			l.claim(r, true)
			continue
		}
		delete(l.live, string(r.Key))
		for _, typ := range []byte{7, 8} {
			_, stays := l.live[string([]byte{0, typ})+string(r.Key[2:])]
			if r.Key[1] == 5 && stays {
				l.t.Errorf("a member is removed before its record of type %d", typ)
			}
		}
	}
}

// claim notes the partitions of the live record with a key as owned, or as free.
func (l *ledger) claim(r coordinator.Record, owns bool) {
	live, ok := l.live[string(r.Key)]
	if !ok || r.Key[1] != 8 {
		return
	}
	saved, err := coordinator.ParseConsumerGroup([]coordinator.Record{coordinator.ConsumerRecords("g").Epoch(1), live})
	if err != nil {
		l.t.Error(err)
		return
	}
	if l.owners == nil {
		l.owners = map[assignor.Partition]string{}
	}
	for id, m := range saved.Members {
		for p := range holdingOf(slices.Concat(m.Assigned, m.Revoking), 0) {
			if owns && l.owners[p] != "" {
				l.t.Errorf("%s claims %v before %s has released it", id, p, l.owners[p])
			}
			delete(l.owners, p)
			if owns {
				l.owners[p] = id
			}
		}
	}
}

func (l *ledger) Retire(group string, remains ...coordinator.Record) {
	clear(l.live)
	clear(l.owners)
	l.Write(group, remains...)
}
