package referee

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
)

// firstActWithKills leaves the mirror alone for an act. So one process copies the large segment and meets its deletion.
const firstActWithKills = 2

// A killedMirror keeps running, but is killed at some steps of the history, and started again at later ones.
type killedMirror struct {
	r    *run
	site *site
	// process is nil while the mirror is down.
	process *process
	// turns has for each act the steps before which the mirror is killed or started.
	turns map[*act][]int
}

// openKilled gives all routes the same backup. At rest, it is as the last kill has left it.
func openKilled(r *run, followed bool) *site {
	if r.killed == nil {
		r.killed = startKilledMirror(r)
	}
	if followed {
		return r.killed.site
	}
	return &site{source: r.killed.site.source}
}

func startKilledMirror(r *run) *killedMirror {
	m := &killedMirror{r: r, site: &site{source: r.t.TempDir(), copiesAgain: true}, turns: map[*act][]int{}}
	random := rand.New(rand.NewPCG(r.seed, 3))
	for _, a := range r.acts[firstActWithKills:] {
		kills := 1 + len(a.steps)/150
		m.turns[a] = random.Perm(len(a.steps))[:2*kills] // an even number, so that the mirror runs after the act
	}
	m.process = startKlogfs(r.t, "caught up", m.args()...)
	m.site.served = r.serve(r.t, m.site)
	return m
}

func (m *killedMirror) args() []string {
	return []string{"mirror", "kafka://" + m.r.original.address, m.site.source}
}

// beforeStep doesn't wait for a mirror that it starts, so the next kill may meet its recovery.
func (m *killedMirror) beforeStep(a *act, step int) {
	switch {
	case !slices.Contains(m.turns[a], step):
	case m.process == nil:
		m.process = launchKlogfs(m.r.t, m.args()...)
	default:
		m.process.kill(m.r.t)
		m.process = nil
	}
}

// end kills the mirror for the last time, and judges the records that it has set aside from the log with the large segment.
func (m *killedMirror) end(t *testing.T) {
	m.process.kill(t)
	dirs, err := filepath.Glob(filepath.Join(m.site.source, largeLog+".*-stray"))
	if len(dirs) != 1 {
		t.Fatalf("the mirror has set records of %s aside in %q, want one directory: %v", largeLog, dirs, err)
	}
	deleted := *m.r.lastAct().find(largeLog)
	deleted.entries = deleted.entries[:deleted.start]
	deleted.start = 0
	q := &question{logs: []*log{&deleted}, from: fromStart}
	m.r.ask(t, &outlet{address: dirs[0]}, []*reader{cat}, []*question{q})
}
