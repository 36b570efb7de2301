package mirror

import (
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/layout"
)

// copyTopicToDelete makes a mirror of the topics a and b. The group old was deleted an hour before its last run.
func (w *world) copyTopicToDelete(polled bool) {
	l := w.create("a", "retention.ms", "12345")
	w.topics["a"].logs = append(w.topics["a"].logs, newFakeLog())
	w.produce(l, "x y z")
	w.create("b")
	w.createGroupsTopic()
	obstacles["hidden"](w, polled)
	w.commit("g", "a", 1)
	w.commit("old", "a", 1)
	w.commit("other", "b", 0)
	w.appendCommit(batch.BuilderOptions{Producer: &batch.Producer{ID: 1}, Transactional: true}, coordinator.OffsetCommit{Group: "g", Topic: "a", Offset: 9})
	w.end(w.topics[naming.GroupsTopic].logs[coordinator.PartitionFor("g", 2)], 1, batch.ControlAbort)
	w.must(w.once())
	w.commit("g", "a", 2)
	w.deleteOffsets("old", "")
	w.must(w.once())
	w.pass(time.Hour)
	l.start = 1
	w.must(w.once())
}

func (w *world) deleteTopic(name string) {
	w.deleteOffsets("", name)
	delete(w.topics, name)
}

// checkBackup checks what copyTopicToDelete has left after the deletion of a.
func (w *world) checkBackup() {
	w.t.Helper()
	dir := w.aside(1)[0]
	w.checkRecords(dir, "a-0", "1:y 2:z")
	w.checkGroups(dir, "g:a=2")
	w.checkHistory(dir, "g", "1 2")
	w.checkHistory(dir, "old", "1 -")
	w.open(dir, func(s *logstore.Store) {
		if config, err := s.TopicConfig("a"); err != nil || config["retention.ms"] != "12345" {
			w.t.Errorf("configuration: %v, %v", config, err)
		}
	})
	var d backup.Description
	file, err := layout.ReadFile(w.disk, filepath.Join(dir, layout.ClusterFile))
	w.must(err)
	w.must(json.Unmarshal(file, &d))
	if a := d.Topics["a"]; len(d.Topics) != 1 || a.Partitions != 2 || a.ReplicationFactor != 3 || a.Config["retention.ms"] != "12345" {
		w.t.Errorf("%s: %s", layout.ClusterFile, file)
	}
	_, err = check.Run(w.t.Context(), []string{dir}, check.Options{Disk: w.disk, Found: func(f check.Finding) {
		if f.Damage {
			w.t.Errorf("%s: %s", f.Path(), f.Problem)
		}
	}})
	w.must(err)
}

func TestBackupOfDeletedTopic(t *testing.T) {
	for name, run := range map[string]func(*world){
		"stopped": func(w *world) { w.deleteTopic("a"); w.pass(day); w.must(w.once()) },
		"running": func(w *world) { w.start(); w.do(func() {}); w.do(func() { w.deleteTopic("a") }) },
		"noticed after a restart": func(w *world) {
			w.start()
			w.do(func() {})
			w.do(func() { w.down[2] = cluster.ErrNoLeader; w.deleteTopic("a") })
			w.pass(10 * time.Minute)
			w.must(w.stop())
			w.aside(0)
			clear(w.down)
			w.must(w.once())
		},
		"created again": func(w *world) {
			w.start()
			w.do(func() {})
			w.do(func() { w.down[2] = cluster.ErrNoLeader; w.deleteTopic("a"); w.create("a"); w.commit("g", "a", 7) })
			w.do(func() { clear(w.down) })
			w.checkGroups(dir, "g:a=7 other:b=0")
			w.do(func() { w.deleteOffsets("g", "") })
		},
		"full disk": func(w *world) {
			w.start()
			w.do(func() {})
			w.do(func() { w.free.Store(0); w.deleteTopic("a") })
			w.do(func() { w.free.Store(math.MaxInt64) })
		},
	} {
		for _, polled := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " polled=", polled), func(t *testing.T) {
				simulate(t, func(w *world) {
					w.copyTopicToDelete(polled)
					run(w)
					w.checkBackup()
					w.checkGroups(dir, "other:b=0")
				})
			})
		}
	}
}

// TestBackupLacksGroupOfLastPoll: the tombstones of a single run are as new as the run, however long ago the group was deleted.
func TestBackupLacksGroupOfLastPoll(t *testing.T) {
	simulate(t, func(w *world) {
		w.copyTopicToDelete(true)
		w.deleteOffsets("g", "")
		w.pass(day)
		w.must(w.once())
		w.deleteTopic("a")
		w.must(w.once())
		w.checkHistory(w.aside(1)[0], "g", "1 2 -")
	})
}

func TestCrashWhileTopicIsSetAside(t *testing.T) {
	for _, polled := range []bool{false, true} {
		crashAtEachStep(t, func(w *world, crash func()) {
			w.copyTopicToDelete(false)
			obstacles["hidden"](w, polled)
			w.deleteTopic("a")
			w.create("a")
			crash()
			w.must(w.once())
			w.checkBackup()
			w.checkGroups(dir, "other:b=0")
			w.checkNoDamage()
		})
	}
}

// TestLostRecordsAreNoBackup: layout.ClusterFile tells a deleted topic from a part of a partition.
func TestLostRecordsAreNoBackup(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "x y")
		w.must(w.once())
		l.elect(1)
		w.produce(l, "z")
		w.must(w.once())
		if _, err := w.disk.Stat(filepath.Join(w.aside(1)[0], layout.ClusterFile)); !layout.IsGone(err) {
			w.t.Errorf("got %v, want no such file", err)
		}
	})
}
