package mirror

import (
	"fmt"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

func (w *world) checkReaders(want string) {
	w.t.Helper()
	if got := fmt.Sprint(w.m.lastStatus().Readers); got != want {
		w.t.Errorf("the readers are %s, want %s", got, want)
	}
}

// A poll saves which groups read the copied topics, and what it can't know. It describes no empty group, and repeats no denied request.
func TestPollFindsReaders(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.commit("idle", "a", 0)
		w.groups["new"] = &fakeGroup{Subscription: cluster.Subscription{Members: 2, Topics: []string{"a", "b", "a"}}}
		w.groups["other"] = &fakeGroup{Subscription: cluster.Subscription{Members: 1, Topics: []string{"b"}}}
		w.groups["queue"] = &fakeGroup{protocol: cluster.ShareProtocol, Subscription: cluster.Subscription{Topics: []string{"a"}}}
		w.start()
		w.pass(5 * time.Second)
		w.checkReaders("&{[{new false true [a] } {queue true false [a] }] }")

		denied := &fakeGroup{Subscription: cluster.Subscription{Members: 1, Err: cluster.ErrDenied}}
		w.do(func() { w.groups = map[string]*fakeGroup{"idle": w.groups["idle"], "denied": denied} })
		w.checkReaders(fmt.Sprintf("&{[{denied false true [] %v}] }", cluster.ErrDenied))
		w.do(func() {
			if denied.descriptions != 1 || w.groups["idle"].descriptions != 0 {
				t.Errorf("described the denied group %d times, and the idle one %d", denied.descriptions, w.groups["idle"].descriptions)
			}
			delete(w.groups, "denied")
			w.groups["idle"].unlisted = true
			w.hidesGroups = cluster.ErrDenied
		})
		w.checkReaders(fmt.Sprintf("&{[{idle false false [a] %v}] %v}", errUnlisted, cluster.ErrDenied))

		w.do(func() { w.createGroupsTopic() })
		w.checkReaders("<nil>")
	})
}

// The status of an archive says where the leaders' logs start.
func TestArchiveSavesLogStarts(t *testing.T) {
	simulate(t, func(w *world) {
		w.keep = new(layout.KeepForever)
		l := w.create("a")
		w.produce(l, "x y z")
		w.start()
		w.pass(5 * time.Second)
		w.do(func() { l.start = 2 })
		if got := w.m.lastStatus().LogStarts; got["a-0"] != 2 {
			t.Errorf("got %v", got)
		}
	})
}
