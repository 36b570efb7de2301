package referee

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/s3test"
)

// tools are shared by all seeds.
type tools struct {
	// kafka is nil in make test.
	kafka   *kafkatest.Kafka
	clients []*reader
	bucket  *s3test.Server
	tallies map[*reader]tally
}

const soakHistories = 8

// A run sends the history of one seed along the routes.
type run struct {
	*tools
	t      *testing.T
	seed   uint64
	acts   []*act
	routes []*route

	clock    clock
	players  []*player
	broker   *kafkatest.Broker
	store    *site
	original *outlet
	// killed is nil unless a route has that place.
	killed *killedMirror
	// followers are ended before the places are read at rest.
	followers []*process
	// target takes the restores into a running broker.
	target   *kafkatest.Broker
	restores int

	// verdicts counts the reads of partitions, by reader and outcome.
	verdicts map[string]map[string]int
}

func TestReferee(t *testing.T) {
	usual := fixture.Size(1, fixture.SoakSize(1, soakHistories))
	histories, err := strconv.ParseUint(cmp.Or(os.Getenv("REFEREE_HISTORIES"), fmt.Sprint(usual)), 10, 64)
	if err != nil || histories == 0 {
		t.Fatal("set REFEREE_HISTORIES to a number above 0, or unset it")
	}
	shared := &tools{bucket: s3test.Start(t), tallies: map[*reader]tally{}}
	if !testing.Short() {
		shared.kafka = kafkatest.Require(t)
	}
	shared.clients = startClients(t, shared.kafka)
	klogfs = findKlogfs(t)
	s3test.Setenv(t, shared.bucket.Env()...)
	for i := range histories {
		seed := fixture.Seed() + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := &run{tools: shared, t: t, seed: seed, verdicts: map[string]map[string]int{}}
			r.sayHowToRepeat(t, routePattern())
			r.acts = planHistory(seed, fixture.Size(120, 300), !testing.Short())
			r.routes = chooseRoutes(t, r.kafka != nil)
			r.all()
		})
	}
	shared.limitExcuses(t, histories)
}

func (r *run) sayHowToRepeat(t *testing.T, routes string) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("to repeat this: KLOGFS_SEED=%d REFEREE_ROUTE='%s' make %s PACKAGES=./internal/test/referee", r.seed, routes, fixture.Size("test", "test-all"))
		}
	})
}

func (r *run) lastAct() *act { return r.acts[len(r.acts)-1] }

func (r *run) all() {
	stopServers := r.startServers()
	random := rand.New(rand.NewPCG(r.seed, 2))
	var questions []*question
	for _, a := range r.acts {
		r.play(a)
		questions = questionsAfter(random, a)
		r.readAfter(a, questions)
	}
	withTimes := slices.Concat(questions, questionsByTime(r.lastAct()))
	r.readOnce(withTimes, func(rt *route) bool { return !rt.followed && rt.place.remote })
	r.readOnce(questions, func(rt *route) bool { return rt.followed && rt.way.copies })

	if r.killed != nil {
		r.t.Run("killed/set-aside", r.killed.end)
	}
	for _, p := range slices.Backward(r.followers) {
		p.end(syscall.SIGTERM)
	}
	stopServers()
	if r.seed == 0 && !testing.Short() {
		r.requireUncleanShutdown()
	}
	r.players = nil
	r.readOnce(questions, func(rt *route) bool { return !rt.followed && !rt.place.remote })
	r.report()
}

// onRoute runs a subtest.
func (r *run) onRoute(rt *route, name string, test func(*testing.T)) {
	r.t.Run(rt.String()+"/"+name, func(t *testing.T) {
		r.sayHowToRepeat(t, rt.String())
		test(t)
	})
}

func (r *run) following() []*route {
	return filter(r.routes, func(rt *route) bool { return rt.outlet != nil })
}

// readerOnDuty takes turns. It depends only on the seed, the act and the route, so that a route can be repeated alone.
func (r *run) readerOnDuty(rt *route, a *act) *reader {
	followed := filter(places, func(p *place) bool { return !p.onlyRests })
	turn := r.seed + uint64(a.number*len(followed)+slices.Index(followed, rt.place))
	return rt.outlet.readers[turn%uint64(len(rt.outlet.readers))]
}

// play produces an act, while a reader waits for its records on each route that follows.
func (r *run) play(a *act) {
	readings := map[*route]*reading{}
	for _, rt := range r.following() {
		committed := (r.seed+uint64(a.number))%3 > 0
		if rt.outlet.mayPassOpen { // an open view rightly fails if a transaction that it has passed is committed
			committed = false
		}
		q := questionDuring(r.acts[a.number-1], a, committed)
		if rt.site.copiesAgain {
			q.logs = filter(q.logs, func(l *log) bool { return !l.losesTombstones })
		}
		readings[rt] = r.begin(rt.outlet, r.readerOnDuty(rt, a), q)
	}
	for i, step := range a.steps {
		if r.killed != nil {
			r.killed.beforeStep(a, i)
		}
		r.clock.advance()
		for _, p := range r.players {
			step(p)
		}
	}
	for _, rt := range r.following() {
		r.onRoute(rt, fmt.Sprint("during-act-", a.number), func(t *testing.T) { r.judge(t, readings[rt]) })
	}
}

// readAfter brings the sites up to date, and reads from those that are followed. All readers do so after the last act.
func (r *run) readAfter(a *act, questions []*question) {
	r.await(r.t, r.original, a)
	r.await(r.t, r.store.served, a)
	if a.number == 0 {
		r.openSites()
	}
	if r.killed != nil {
		r.await(r.t, r.killed.site.served, a)
	}
	if a == r.lastAct() && r.original.isKafka {
		r.requireCleaner()
		r.requireExpiry()
		r.requireEmptySegment()
		r.t.Run("original", func(t *testing.T) { r.ask(t, r.original, r.clients, questions) })
	}
	updated := map[*site]bool{}
	for _, rt := range r.routes {
		if rt.site.update != nil && !updated[rt.site] {
			updated[rt.site] = true
			r.onRoute(rt, fmt.Sprint("copy-of-act-", a.number), rt.site.update)
		}
	}
	for _, rt := range filter(r.routes, func(rt *route) bool { return rt.followed }) {
		r.onRoute(rt, fmt.Sprint("after-act-", a.number), func(t *testing.T) {
			r.await(t, rt.site.served, a)
			if rt.outlet == nil {
				return
			}
			if rt.outlet.hasReached != nil {
				fixture.Until(t, func() error { return rt.outlet.hasReached(a.logs) })
			}
			readers := rt.outlet.readers
			if a != r.lastAct() {
				readers = []*reader{r.readerOnDuty(rt, a)}
			}
			r.ask(t, rt.outlet, readers, questions)
		})
	}
}

// await waits until a server has all of an act. Only this is repeated: a read that is judged gets one attempt.
func (r *run) await(t *testing.T, o *outlet, a *act) {
	t.Helper()
	const pause = 100 * time.Millisecond
	check(t, fixture.WaitEvery(pause, func() error { return hasReached(t.Context(), o.client, a.logs) }))
	if a == r.lastAct() {
		check(t, fixture.WaitEvery(pause, func() error { return hasCompacted(t.Context(), o.client, a.logs) }))
	}
}

func (r *run) openSites() {
	sites := map[route]*site{}
	for _, rt := range r.routes {
		key := route{place: rt.place, followed: rt.followed}
		if sites[key] == nil {
			sites[key] = rt.place.open(r, rt.followed)
			sites[key].stopped = !rt.followed && !rt.place.remote
		}
		rt.site = sites[key]
		if rt.followed {
			rt.site.served = r.serve(r.t, rt.site)
		}
		if rt.followed && !rt.way.copies {
			rt.outlet = rt.way.open(r, r.t, rt.site)
		}
	}
}

// readOnce opens some routes after the history, and lets all their readers read.
func (r *run) readOnce(questions []*question, selects func(*route) bool) {
	for _, rt := range filter(r.routes, selects) {
		r.onRoute(rt, "at-the-end", func(t *testing.T) {
			o := rt.way.open(r, t, rt.site)
			if o.client != nil && !o.isRenumbered() {
				check(t, hasCompacted(t.Context(), o.client, r.lastAct().logs))
				check(t, r.findsAllTimes(t.Context(), o))
			}
			r.ask(t, o, o.readers, questions)
		})
	}
}

// whileWritten calls a function while the logs grow, unless the servers were stopped.
func (r *run) whileWritten(t *testing.T, do func()) {
	var filling sync.WaitGroup
	stop := make(chan struct{})
	defer filling.Wait()
	defer close(stop)
	for _, p := range r.players {
		filling.Go(func() {
			if err := p.fill(r.lastAct().logs, stop); err != nil {
				t.Error(err)
			}
		})
	}
	do()
}
