package mirror

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/aside"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

const (
	oneDayMs = "86400000"
	// A mirror that keeps running has work each second, so its tests can't let days pass.
	tenMinutesMs = "600000"
	earlyNotice  = "deleted records"
)

// early returns the only directory that was set aside, after it has checked that it has no damage and nothing unusual.
func (w *world) early() string {
	w.t.Helper()
	path := w.aside(1)[0]
	w.checkClean(path)
	return path
}

func (w *world) checkClean(path string) {
	w.t.Helper()
	_, err := check.Run(w.t.Context(), []string{path}, check.Options{Disk: w.disk, Gaps: true, Found: func(f check.Finding) {
		w.t.Errorf("%s: %s", f.Path(), f.Problem)
	}})
	w.must(err)
}

func (w *world) checkLogged(text string, want int) {
	w.t.Helper()
	if got := strings.Count(w.log.String(), text); got != want {
		w.t.Errorf("%q was logged %d times, want %d", text, got, want)
	}
}

// choose changes for how long the mirror sets records aside.
func (w *world) choose(d time.Duration) {
	w.t.Helper()
	store, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: w.ID(), SetAside: &d, Disk: w.disk, Log: w.opts.Log})
	w.must(err)
	w.must(store.Close())
}

// produceAt appends a record with a timestamp.
func (w *world) produceAt(l *fakeLog, timestamp int64, value string) {
	l.append(testbatch.New(w.t, batch.BuilderOptions{}, testbatch.Keyed(timestamp, value)), "", "")
}

// TestWhatIsEarly: the topic has x and y from 11 minutes ago, and z from now. Then the cluster deletes all but z.
func TestWhatIsEarly(t *testing.T) {
	type config = map[string]string
	for name, c := range map[string]struct {
		topic         string
		before, after config
		want          string
	}{
		"a request":                    {want: "0:x 1:y"},
		"a request, without retention": {before: config{"retention.ms": "-1"}, want: "0:x 1:y"},
		"retention.ms":                 {before: config{"retention.ms": tenMinutesMs}},
		"retention.bytes":              {before: config{"retention.bytes": "50"}},
		"less than retention.bytes":    {before: config{"retention.bytes": "150"}, want: "0:x 1:y"},
		"a shorter retention.ms":       {after: config{"retention.ms": "1000"}, want: "0:x 1:y"},
		"a smaller retention.bytes":    {after: config{"retention.bytes": "50"}, want: "0:x 1:y"},
		"no longer compacted": {
			before: config{"cleanup.policy": "compact", "retention.ms": tenMinutesMs}, after: config{"cleanup.policy": "delete"}, want: "0:x 1:y",
		},
		"a limit of size instead of time": {
			before: config{"retention.ms": tenMinutesMs}, after: config{"retention.ms": "-1", "retention.bytes": "50"},
		},
		"Kafka Streams": {topic: "app-count-repartition", before: config{"retention.ms": "-1"}},
		"share groups":  {topic: naming.SharesTopic, before: config{"retention.ms": "-1"}},
	} {
		t.Run(name, func(t *testing.T) {
			simulateBothWays(t, func(w *world) {
				topic := c.topic
				if topic == "" {
					topic = "a"
				}
				l := w.create(topic)
				configure := func(keys config) {
					for key, value := range keys {
						w.topics[topic].config[key] = value
					}
					w.catchUp()
				}
				w.produce(l, "x y")
				configure(c.before)
				w.pass(11 * time.Minute)
				w.produce(l, "z")
				configure(c.after) // the next run must remember what it was
				l.start = 2
				w.catchUp()
				w.checkRecords(dir, topic+"-0", "2:z")
				if c.want == "" {
					w.aside(0)
					w.checkLogged(earlyNotice, 0)
					return
				}
				w.checkRecords(w.early(), "a-0", c.want)
				w.checkLogged("topic=a offsets=2", 1)
			})
		})
	}
}

// TestShorterRetentionBecomesOrdinary: after 7 days, the former retention no longer counts.
func TestShorterRetentionBecomesOrdinary(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a", "retention.ms", "-1")
		w.produce(l, "x y")
		w.must(w.once())
		w.topics["a"].config["retention.ms"] = oneDayMs
		w.must(w.once())
		w.pass(7*day + time.Minute)
		l.start = 1
		w.must(w.once())
		w.aside(0)
	})
}

// TestOnlyYoungRecordsAreEarly: retention has deleted the first records anyway, also if they lack timestamps.
func TestOnlyYoungRecordsAreEarly(t *testing.T) {
	simulateBothWays(t, func(w *world) {
		l := w.create("a", "retention.ms", oneDayMs)
		w.produceAt(l, 5, "old")
		w.produceAt(l, -1, "none")
		w.produceAt(l, 3, "older")
		w.produceAt(l, time.Now().Add(100*day).UnixMilli(), "future")
		w.produceAt(l, 4, "old")
		w.catchUp()
		l.start = 2
		w.catchUp()
		w.aside(0)
		l.start = 5
		w.catchUp()
		w.checkRecords(w.early(), "a-0", "3:future 4:old")
	})
}

// TestEarlyWithoutTimestamps: as in Kafka, the time of the file is the age of such records.
func TestEarlyWithoutTimestamps(t *testing.T) {
	w := &world{t: t}
	store, err := logstore.OpenMirror(t.TempDir(), logstore.MirrorOptions{ClusterID: "c"})
	w.must(err)
	defer store.Close()
	logs, err := store.AddTopic("a", layout.NewUUID(), 1, nil)
	w.must(err)
	var fetched partition.Fetched
	w.must(fetched.Parse(testbatch.At(t, 0, batch.BuilderOptions{}, testbatch.Keyed(-1, "x"))))
	w.must(logs[0].AppendFetched(&fetched))
	for age, want := range map[time.Duration]int64{0: 0, 8 * day: 1} {
		written := time.Now().Add(-age)
		w.must(os.Chtimes(logs[0].Segments()[0].Path(layout.SuffixLog), written, written))
		if got, err := firstYoung(logs[0], 1, time.Now().Add(-7*day).UnixMilli()); got != want || err != nil {
			t.Errorf("after %v, the first young offset is %d, want %d: %v", age, got, want, err)
		}
	}
}

// TestUnknownRetention: without the settings, any deletion may be a mistake.
func TestUnknownRetention(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.topics["a"].configErr = cluster.ErrDenied
		w.opts.AllowMissingSettings = true
		w.produce(l, "x y")
		w.must(w.once())
		w.pass(30 * day)
		l.start = 1
		w.must(w.once())
		w.checkRecords(w.early(), "a-0", "0:x")
		w.checkLogged("whose retention can't be read", 1)
	})
}

// TestLeaderHasOvertaken: the leader's log starts after the end of the copy.
func TestLeaderHasOvertaken(t *testing.T) {
	for limit, want := range map[string]int{"-1": 1, "100": 0, "100000": 1} {
		simulateBothWays(t, func(w *world) {
			l := w.create("a", "retention.bytes", limit)
			w.produce(l, "x y")
			w.catchUp()
			w.produce(l, "missed u v")
			l.start = 3
			w.catchUp()
			w.checkRecords(dir, "a-0", "3:u 4:v")
			for _, path := range w.aside(want) {
				w.checkRecords(path, "a-0", "0:x 1:y")
			}
		})
	}
}

// TestFrequentPurges: they need one directory, one segment and few lines.
func TestFrequentPurges(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		var want []string
		for i := range 40 {
			w.change(func() { w.produce(l, fmt.Sprint(i)) })
			w.pass(time.Second)
			w.change(func() { l.start = l.end })
			w.pass(2 * time.Second)
			want = append(want, fmt.Sprintf("%d:%d", i, i))
		}
		w.checkRecords(w.early(), "a-0", strings.Join(want, " "))
		files, err := w.disk.List(filepath.Join(w.early(), "a-0"))
		if w.must(err); len(files) != 2 {
			t.Errorf("got %v, want a segment and the topic's ID", files)
		}
		w.checkLogged(earlyNotice, 4)
		if got := w.m.Summary().SetAsideOffsets; got != 40 {
			t.Errorf("the status has %d offsets, want 40", got)
		}
	})
}

func TestManyTopicsPurged(t *testing.T) {
	simulateBothWays(t, func(w *world) {
		for i := range 15 {
			w.produce(w.create(fmt.Sprint("t", i)), "x")
		}
		w.catchUp()
		for _, topic := range w.topics {
			topic.logs[0].start = 1
		}
		w.catchUp()
		w.aside(15)
		w.checkLogged("their copy was set aside", 10)
		w.checkLogged("topics=5 offsets=5", 1)
	})
}

// TestResolvedOnlyWhenItIs: a second topic with the same problem changes the message, but resolves nothing.
func TestResolvedOnlyWhenItIs(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.create("a"), w.create("b")
		w.start()
		w.do(func() { w.produce(a, "x y"); w.produce(b, "x y") })
		w.disk.Fail(func(op memdisk.Op) error {
			if strings.Contains(op.Path, "-stray") {
				return syscall.EACCES
			}
			return nil
		})
		w.do(func() { b.start = 1 })
		w.do(func() { a.start = 1 })
		w.checkLogged("resolved", 0)
		w.disk.Fail(nil)
		w.do(func() {})
		w.checkRecords(dir, "b-0", "1:y")
		w.checkLogged("resolved", 1)
	})
}

// TestPurgeOnFullDisk: the records stay until they are set aside, and other topics aren't held up.
func TestPurgeOnFullDisk(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		other := w.create("b-repartition")
		w.start()
		w.do(func() { w.produce(l, "x y"); w.produce(other, "x y") })
		w.do(func() { w.free.Store(0); l.start = 1; other.start = 1 })
		w.checkRecords(dir, "a-0", "0:x 1:y")
		w.checkRecords(dir, "b-repartition-0", "1:y")
		w.checkLogged(ErrFull.Error(), 1)
		w.do(func() { w.free.Store(math.MaxInt64) })
		w.checkRecords(dir, "a-0", "1:y")
		w.checkRecords(w.early(), "a-0", "0:x")
	})
}

// TestEachPurgeExpires: a later purge neither prolongs nor shortens the time of an earlier one.
func TestEachPurgeExpires(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a", "retention.ms", "-1")
		w.produce(l, "secret y z")
		w.must(w.once())
		for _, l.start = range []int64{1, 2} {
			w.must(w.once())
			w.pass(3 * day)
		}
		w.must(w.once())
		w.checkRecords(w.early(), "a-0", "0:secret 1:y")
		w.pass(2 * day)
		w.must(w.once())
		w.checkRecords(w.early(), "a-0", "1:y")
		if _, err := w.disk.Stat(filepath.Join(w.early(), "a-0", layout.SegmentFile(0, layout.SuffixLog))); !layout.IsGone(err) {
			t.Errorf("the expired segment: %v", err)
		}
		w.pass(2 * day)
		w.must(w.once())
		w.aside(0)
	})
}

// TestSetAsideZero: it removes all that is there, and is remembered.
func TestSetAsideZero(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "u v w x y z")
		w.create("b")
		w.create("c")
		w.must(w.once())
		lose := func(topic string) {
			l.start++
			w.must(w.once())
			l.elect(1)
			delete(w.topics, topic)
			w.must(w.once())
		}
		lose("b")
		entries, err := aside.List(w.disk, dir)
		w.must(err)
		var got []string
		for _, e := range entries {
			got = append(got, fmt.Sprint(e.Topic, " ", e.Reason, " ", e.Until.Sub(e.Since)))
		}
		if want := "[a deleted early 168h0m0s a lost or copied again 168h0m0s b deleted topic 168h0m0s]"; fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
		w.choose(0)
		w.must(w.once())
		w.aside(0)
		lose("c")
		w.aside(0)
		w.checkLogged("because of --set-aside 0", 3)
		w.checkRecords(dir, "a-0", "2:w 3:x")
	})
}

// TestEarlierMirrorDeletes: it says so, until it gets the flag.
func TestEarlierMirrorDeletes(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "x y z")
		w.must(w.once())
		const earlier = `{"version":1,"clusterId":"fake","keep":"cluster"}`
		w.must(layout.ReplaceFile(w.disk, filepath.Join(dir, layout.MirrorFile), []byte(earlier)))
		l.start = 2
		w.must(w.once())
		w.aside(0)
		w.checkLogged(`give --set-aside 7d" topic=a offsets=2`, 1)
		w.choose(day)
		l.start = 3
		w.must(w.once())
		w.checkRecords(w.early(), "a-0", "2:z")
		// An older release drops the choice.
		w.must(layout.ReplaceFile(w.disk, filepath.Join(dir, layout.MirrorFile), []byte(earlier)))
		w.must(w.once())
		w.checkRecords(w.early(), "a-0", "2:z")
		w.pass(8 * day)
		w.must(w.once())
		w.aside(0)
	})
}

// TestDeletedBeforeTheCopy: the leader's log starts within a batch, so the mirror gets records that are already deleted.
func TestDeletedBeforeTheCopy(t *testing.T) {
	simulateBothWays(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "x,y,z")
		l.start = 1
		w.catchUp()
		w.aside(0)
		w.checkLogged(earlyNotice, 0)
		l.start = 2
		w.catchUp()
		w.checkRecords(w.early(), "a-0", "1:y")
	})
}

// TestLastPurgeIsLogged: the mirror ends during the pause between two lines.
func TestLastPurgeIsLogged(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		w.do(func() { w.produce(l, "x y") })
		for range 2 {
			w.change(func() { l.start++ })
			w.pass(2 * time.Second)
		}
		w.checkLogged(earlyNotice, 1)
		w.must(w.stop())
		w.checkLogged(earlyNotice, 2)
	})
}

// TestPurgeOfAnotherHistory: the partition was copied again, and has other records at the same offsets and epochs.
func TestPurgeOfAnotherHistory(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		empty := *l
		for _, values := range []string{"x y", "u v"} {
			*l = empty
			w.produce(l, values)
			w.must(w.once())
			l.start = 1
			w.must(w.once())
			w.must(layout.RemoveAll(w.disk, filepath.Join(dir, "a-0")))
		}
		w.checkRecords(w.aside(2)[1], "a-0", "0:u")
	})
}

// TestArchiveSetsAsideWhatItDeletes: records that are younger than --keep stay where they are.
func TestArchiveSetsAsideWhatItDeletes(t *testing.T) {
	simulate(t, func(w *world) {
		w.keep = new(layout.Keep(day))
		l := w.create("a", "segment.bytes", "100")
		w.produce(l, "x")
		w.pass(2 * day)
		w.produce(l, "y")
		w.must(w.once())
		l.start = 2
		w.must(w.once())
		w.checkRecords(dir, "a-0", "1:y")
		w.checkRecords(w.early(), "a-0", "0:x")
	})
}

func TestPurgedAndThenDeleted(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		w.do(func() { w.produce(l, "x y") })
		w.do(func() { l.start = 1 })
		w.do(func() { w.produce(w.create("a"), "new") })
		w.do(func() { w.topics["a"].logs[0].start = 1 })
		for i, want := range []string{"0:x", "1:y", "0:new"} {
			w.checkRecords(w.aside(3)[i], "a-0", want)
		}
	})
}

// TestPurgeAfterMove: a directory that somebody has moved out stays as it is.
func TestPurgeAfterMove(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		w.do(func() { w.produce(l, "x y") })
		w.do(func() { l.start = 1 })
		w.must(w.disk.Rename(w.early(), "/kept"))
		w.do(func() { l.start = 2 })
		w.checkRecords("/kept", "a-0", "0:x")
		w.checkRecords(w.early(), "a-0", "1:y")
	})
}

// TestPurgedOffsetsAreUsedAgain: a leader with a lower log start has either the same records, or after an unclean election others.
func TestPurgedOffsetsAreUsedAgain(t *testing.T) {
	for lost, want := range map[int][]string{0: {"0:x 1:y"}, 2: {"0:x 1:y", "0:u 1:v"}} {
		simulateBothWays(t, func(w *world) {
			l := w.create("a")
			w.produce(l, "x y")
			w.catchUp()
			l.start = 2
			w.catchUp()
			l.elect(lost)
			l.start = 0
			w.produce(l, "u v")
			w.catchUp()
			l.start = 2
			w.catchUp()
			for i, path := range w.aside(len(want)) {
				w.checkRecords(path, "a-0", want[i])
			}
		})
	}
}

// TestUnreadableManifest: the mirror leaves such a directory alone, and goes on.
func TestUnreadableManifest(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "x y")
		w.must(w.once())
		l.start = 1
		w.must(w.once())
		w.must(layout.ReplaceFile(w.disk, filepath.Join(w.early(), layout.DeletedRecordsFile), []byte("{")))
		l.start = 2
		w.must(w.once())
		w.checkRecords(w.aside(2)[1], "a-0", "1:y")
		w.checkLogged("they never expire", 1)
		if entries, err := aside.List(w.disk, dir); len(entries) != 1 || err == nil {
			t.Errorf("got %v and %v, want one entry and an error", entries, err)
		}
		w.choose(0)
		w.must(w.once())
		w.aside(0)
	})
}

// TestKillBeforeManifest: the next run removes the directory, which would be in the way of a pattern such as *-stray.
func TestKillBeforeManifest(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "x y")
		w.must(w.once())
		begun := filepath.Join(dir, layout.AsideName(naming.TopicPartition{Topic: "a"}, time.Now()))
		w.must(w.disk.Mkdir(begun))
		w.must(layout.ReplaceFile(w.disk, filepath.Join(begun, layout.DeletedRecordsFile+layout.SuffixTemp), []byte("{")))
		w.must(w.once())
		w.aside(0)
	})
}

// listed returns the directories that users are told of. A crash may leave an empty one besides.
func (w *world) listed() (dirs []string) {
	w.t.Helper()
	entries, err := aside.List(w.disk, dir)
	w.must(err)
	for _, e := range entries {
		dirs = append(dirs, e.Dir)
	}
	return dirs
}
