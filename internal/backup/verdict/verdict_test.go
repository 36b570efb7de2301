package verdict

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// What the cluster has gained or changed besides records is a difference, unless time explains it.
func TestTopicsGroupsAndSettings(t *testing.T) {
	excludeX := func(s *status.Status) { s.Selection.Exclude = []string{"x*"} }
	own := topicOf()
	own.settings["min.cleanable.dirty.ratio"] = "0.10"
	dir := testMirror{topics: onlyT(own), groups: map[string]int64{"g": 5}, change: excludeX}.write(t)
	set := func(key, value string) func(*fakeCluster) {
		return func(c *fakeCluster) { c.topics["t"].settings[key] = value }
	}
	for name, tt := range map[string]struct {
		change        func(*fakeCluster)
		problem, line string
	}{
		"nothing":           {func(*fakeCluster) {}, "", "the backup isn't behind"},
		"another cluster":   {func(c *fakeCluster) { c.id = otherID }, "differs: the backup is of cluster " + clusterID + ", but this is cluster " + otherID, ""},
		"a new topic":       {func(c *fakeCluster) { c.topics["n"] = topicOf() }, "differs: topic n: the backup lacks it; if it is newer than the backup, run the mirror again", ""},
		"an excluded topic": {func(c *fakeCluster) { c.topics["x1"] = topicOf() }, "", "the mirror was told to leave out x1"},
		"a deleted topic":   {func(c *fakeCluster) { clear(c.topics) }, "", "the cluster no longer has these topics of the backup: t"},
		"created again":     {func(c *fakeCluster) { c.topics["t"].id = otherID }, "differs: topic t: it was created again", ""},
		"no topic IDs":      {func(c *fakeCluster) { c.topics["t"].id = "" }, "", ""},
		"a transaction":     {func(c *fakeCluster) { c.topics[naming.TransactionsTopic] = topicOf() }, "", "no __transaction_state yet"},
		"a changed setting": {set("min.cleanable.dirty.ratio", "0.2"), "differs: topic t: min.cleanable.dirty.ratio is 0.10 in the backup, but 0.2 in the cluster", ""},
		"a new setting":     {set("retention.ms", "1"), "differs: topic t: retention.ms is not set in the backup, but 1 in the cluster", ""},
		"an empty policy":   {set("cleanup.policy", ""), "differs: topic t: cleanup.policy is not set in the backup, but empty", ""},
		"a throttle":        {set("leader.replication.throttled.replicas", "*"), "", ""},
		"a new user":        {func(c *fakeCluster) { c.settings.SCRAMUsers = []cluster.SCRAMUser{{Name: "ana"}} }, `differs: scramUsers: the backup lacks {"name":"ana"`, ""},
		"a new group":       {func(c *fakeCluster) { c.groups["h\n\x1b"] = 0 }, `differs: group h\x0A\x1B: the backup lacks it`, ""},
		"a console tool":    {func(c *fakeCluster) { c.groups["console-consumer-123"] = 1 }, "", "console tools: console-consumer-123"},
		"a similar name":    {func(c *fakeCluster) { c.groups["console-consumer-eu1"] = 1 }, "differs: group console-consumer-eu1: the backup lacks it; if it is newer", ""},
		"a group reads on":  {func(c *fakeCluster) { c.groups["g"] = 6 }, "", "behind by the commits of 1 group"},
		"a group is reset":  {func(c *fakeCluster) { c.groups["g"] = 4 }, "differs: group g: it was moved back: its offset in t-0 is 5 in the backup, but 4", ""},
		"a group expires":   {func(c *fakeCluster) { clear(c.groups) }, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := &fakeCluster{topics: onlyT(topicOf()), groups: map[string]int64{"g": 5}}
			c.topics["t"].settings["min.cleanable.dirty.ratio"] = "0.1"
			tt.change(c)
			v := expect(t, dir, Options{Cluster: c}, slices.DeleteFunc([]string{tt.problem}, func(s string) bool { return s == "" })...)
			if text := strings.Join(v.Lines(), "\n"); !strings.Contains(text, tt.line) {
				t.Errorf("%q lacks %q", text, tt.line)
			}
		})
	}
}

// What can't be read is named, and never passes.
func TestNotCompared(t *testing.T) {
	topics := onlyT(topicOf(records(t, 0, "a=1")))
	dir := testMirror{topics: map[string]*testTopic{"t": topics["t"], "u": topicOf()}, groups: map[string]int64{"g": 1}}.write(t)
	for request, subject := range map[string]string{
		"FindTopics": "topic u", "TopicConfigs": "topic t: its settings", "ReadSettings": "acls", "Ends": "t-0", "Fetch": "t-0",
		"VisibleGroups": "groups", "CommitsOfEach": "group g",
	} {
		c := &fakeCluster{topics: topics, before: failing(request, cluster.ErrDenied)}
		expect(t, dir, Options{Cluster: c}, "not compared: "+subject+": access denied")
	}
	c := &fakeCluster{topics: topics, before: failing("Fetch", cluster.ErrNoLeader)}
	expect(t, dir, Options{Cluster: c, Timeout: time.Nanosecond}, "not compared: t-0: gave up after 1ns: the partition has no leader")
	c.before = failing("Metadata", cluster.ErrDenied)
	if _, err := Reach(t.Context(), []string{dir}, Options{Cluster: c, Timeout: time.Minute}); !errors.Is(err, cluster.ErrDenied) {
		t.Errorf("got %v, want ErrDenied", err)
	}
}

func failing(request string, err error) func(string) error {
	return func(r string) error {
		if r == request {
			return err
		}
		return nil
	}
}

// A running mirror gets the time to follow. What the cluster gains meanwhile doesn't count.
func TestLookAgain(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mirror")
	store := testMirror{}.open(t, dir)
	defer store.Close()
	c := &fakeCluster{topics: onlyT(topicOf())}
	opts := Options{Cluster: c, LookAgain: true}
	opts.Waiting = func(time.Duration) {
		addTopic(t, store, "t", topicOf())
		c.topics["later"] = topicOf()
	}
	if v := expect(t, dir, opts); v.Topics != 1 || !v.InUse {
		t.Errorf("got %d topics, in use: %t", v.Topics, v.InUse)
	}
	defer func(usual time.Duration) { leastToFollow = usual }(leastToFollow)
	leastToFollow = 100 * time.Millisecond
	opts.Waiting = nil
	expect(t, dir, opts, "differs: topic later: the backup lacks it")
}

// A mirror is as good as its status says.
func TestStatus(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*status.Status)
		want   []string
	}{
		"young":           {func(s *status.Status) { s.UpToDate = s.Updated.Add(-25 * time.Hour) }, nil},
		"old":             {func(s *status.Status) { s.UpToDate = s.Updated.Add(-27 * time.Hour) }, []string{"old: last up to date at"}},
		"never caught up": {func(s *status.Status) { s.UpToDate = time.Time{} }, []string{"incomplete: the mirror isn't known", "old: the age of the backup is unknown"}},
		"stuck":           {func(s *status.Status) { s.Problems = []string{"t-0: denied"} }, []string{"incomplete: t-0: denied"}},
	} {
		t.Run(name, func(t *testing.T) {
			expect(t, testMirror{topics: onlyT(topicOf()), change: tt.change}.write(t), Options{MaxAge: 26 * time.Hour}, tt.want...)
		})
	}
}

// Missed offsets fail for MaxAge, unless nobody needs them.
func TestMissed(t *testing.T) {
	const topic, purged = "t", "app-repartition"
	dir := filepath.Join(t.TempDir(), "mirror")
	topics := map[string]*testTopic{topic: topicOf(), purged: {id: otherID}}
	store := testMirror{topics: topics}.open(t, dir)
	for _, name := range []string{topic, purged} {
		must(t, store.RecordMissed(map[naming.TopicPartition]layout.OffsetRange{{Topic: name}: {To: 2}}))
	}
	must(t, store.Close())
	must(t, testMirror{topics: topics}.open(t, dir).Close()) // a later run keeps the time
	expect(t, dir, Options{MaxAge: time.Hour}, "incomplete: topic t: the cluster has deleted records before they were copied")
	expect(t, dir, Options{MaxAge: time.Nanosecond}, "old: ")
	if v := expect(t, dir, Options{}); v.MissedOffsets != 4 {
		t.Errorf("%d offsets were missed, want 4", v.MissedOffsets)
	}
	exclude := func(s *status.Status) { s.Selection.Exclude = []string{topic} }
	must(t, testMirror{topics: topics, change: exclude}.open(t, dir).Close())
	expect(t, dir, Options{MaxAge: time.Hour})
}

func TestLostFiles(t *testing.T) {
	for name, want := range map[string]string{
		"t-0":                   "incomplete: there is no directory for t-0",
		layout.MirrorStatusFile: "incomplete: the mirror has no status.json",
		layout.ClusterFile:      "incomplete: cluster.json: the settings",
		layout.MarkerFile:       "incomplete: klogfs.json: the file is missing",
	} {
		dir := testMirror{topics: onlyT(topicOf())}.write(t)
		must(t, os.RemoveAll(filepath.Join(dir, name)))
		expect(t, dir, Options{}, want)
	}
}

// failsOnce is a disk on which the first listing of partition t-0 fails, as if a file were renamed during it.
type failsOnce struct {
	disk.OS
	failed atomic.Bool
}

func (d *failsOnce) List(dir string) ([]disk.Info, error) {
	if filepath.Base(dir) == "t-0" && !d.failed.Swap(true) {
		return nil, os.ErrNotExist
	}
	return d.OS.List(dir)
}

// A log that couldn't be opened at once isn't taken for an empty one.
func TestLogIsOpenedAgain(t *testing.T) {
	topics := onlyT(topicOf(records(t, 0, "a=1")))
	d := &failsOnce{}
	v := expect(t, testMirror{topics: topics}.write(t), Options{Medium: backup.Medium{FS: d}, Cluster: &fakeCluster{topics: topics}})
	if !d.failed.Load() || v.Comparison.Batches != 1 {
		t.Errorf("the listing has failed: %t, compared %d batches", d.failed.Load(), v.Comparison.Batches)
	}
}

// Without a status, a backup is as old as its newest record, however new its files are. Records from the future don't count.
func TestAgeOfLogs(t *testing.T) {
	for age, want := range map[time.Duration][]string{
		time.Hour:       nil,
		50 * time.Hour:  {"old: its newest record is from"},
		-50 * time.Hour: {"old: the age of the backup is unknown"},
	} {
		dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Values(t, 0, time.Now().Add(-age).UnixMilli(), "v")})
		expect(t, dir, Options{MaxAge: 48 * time.Hour}, want...)
	}
}

// With the logs that check has opened, the verdict is the same, and lists no partition again.
func TestBorrowedLogs(t *testing.T) {
	for _, dir := range []string{
		testMirror{topics: onlyT(topicOf(records(t, 0, "a=1"))), groups: map[string]int64{"g": 1}}.write(t),
		testbatch.Broker(t, map[int64][]byte{0: testbatch.Values(t, 0, time.Now().Add(-time.Hour).UnixMilli(), "v")}),
	} {
		want := expect(t, dir, Options{})
		var got *Verdict
		d := &failsOnce{}
		_, err := check.Run(t.Context(), []string{dir}, check.Options{Checked: func(logs []*partition.Log) {
			got = expect(t, dir, Options{Medium: backup.Medium{FS: d}, Logs: func() []*partition.Log { return logs }})
		}})
		must(t, err)
		got.AgeSeconds = want.AgeSeconds
		if !reflect.DeepEqual(got, want) || d.failed.Load() {
			t.Errorf("got %+v, want %+v; t-0 was listed: %t", got, want, d.failed.Load())
		}
	}
}

func TestDurationText(t *testing.T) {
	for d, want := range map[time.Duration]string{1500 * time.Millisecond: "1.5s", 26 * time.Hour: "1d2h", time.Hour + time.Second: "1h1s"} {
		if got := durationText(d); got != want {
			t.Errorf("%v: got %s, want %s", d, got, want)
		}
	}
}

// Commits don't wait for the records of a topic that is no longer selected.
func TestGroupsAheadOfUnselectedTopic(t *testing.T) {
	exclude := func(s *status.Status) { s.Selection.Exclude = []string{"t"} }
	dir := testMirror{topics: onlyT(topicOf()), groups: map[string]int64{"ahead": 5, "level": 0}, change: exclude}.write(t)
	lines := expect(t, dir, Options{}).Lines()
	if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasSuffix(line, "a restore moves them back: ahead") }) {
		t.Errorf("got %q", lines)
	}
}
