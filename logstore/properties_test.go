package logstore_test

import (
	"maps"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

func serverOf(text string) config.Server {
	c := config.Server{}
	for _, property := range strings.Fields(text) {
		key, value, _ := strings.Cut(property, "=")
		c[key] = value
	}
	return c
}

func checkRemembered(t *testing.T, s *logstore.Store, want string) {
	t.Helper()
	if got := s.TopicDefaults(); !maps.Equal(got, serverOf(want).InMilliseconds()) {
		t.Errorf("remembered: %v, want %q", got, want)
	}
}

// A store remembers what keeps records longer, until it is given again. Semicolons separate the starts.
func TestRememberedProperties(t *testing.T) {
	const others = "log.cleaner.enable=false log.cleaner.threads=0 log.cleaner.min.compaction.lag.ms=1 log.cleaner.min.cleanable.ratio=1 " +
		"log.cleaner.delete.retention.ms=86400001 transactional.id.expiration.ms=604800001 producer.id.expiration.ms=86400001"
	for starts, want := range map[string]string{
		others: others,
		"log.retention.hours=-1 log.retention.bytes=9 num.partitions=2;;": "log.retention.hours=-1",
		"log.retention.ms=-1; log.retention.hours=169":                    "log.retention.hours=169",
		"log.retention.ms=-1; log.retention.minutes=1":                    "",
		"log.retention.hours=-1 log.retention.ms=1":                       "",
		"log.cleanup.policy=compact; log.retention.hours=168":             "",
		"log.cleanup.policy=":                                             "log.cleanup.policy=",
		"log.cleanup.policy=; log.cleanup.policy=compact,delete":          "",
		"log.cleaner.enable=false; log.cleaner.enable=true":               "",
	} {
		t.Run(starts, func(t *testing.T) {
			d := memdisk.New()
			for given := range strings.SplitSeq(starts, ";") {
				teststore.Open(t, "/logs", logstore.Options{Disk: d, Config: serverOf(given)})
				d = d.Kill()
			}
			s, err := logstore.Open([]string{"/new", "/logs", "/newer"}, logstore.Options{Disk: d, ByHand: true})
			noErrors(t, err)
			checkRemembered(t, s, want)
			teststore.Close(t, s)
			checkRemembered(t, teststore.Open(t, "/new", logstore.Options{Disk: d, ReadOnly: true}), want)
		})
	}
}

// Compaction deletes records, too. A single command doesn't turn it on for the topics that a store has.
func TestCommandLeavesNoCompaction(t *testing.T) {
	d, _, _ := oldCopy(t)
	teststore.Close(t, teststore.Open(t, "/logs", logstore.Options{Disk: d, Config: serverOf("log.cleanup.policy=compact")}))
	checkRemembered(t, teststore.Open(t, "/logs", logstore.Options{Disk: d}), "log.cleanup.policy=")
}

// A remembered compaction stays with the topics that have had it. Other topics get the default policy.
func TestCompactionStaysWithItsTopics(t *testing.T) {
	d := memdisk.New()
	dirs := []string{"/a", "/b"}
	start := func(given string) *logstore.Store {
		d = d.Kill()
		return openDirs(t, dirs, logstore.Options{Disk: d, Config: serverOf(given)})
	}
	s := start("log.cleanup.policy=compact log.retention.hours=200")
	noErrors(t, s.CreateTopic("table", 1, nil), s.CreateTopic("own", 1, map[string]string{"cleanup.policy": "compact,delete"}))
	checkPolicies(t, openDirs(t, dirs, logstore.Options{Disk: d, ReadOnly: true}), "own=compact,delete table=compact")
	s = start("")
	if got := strings.Join(s.Notices(), "\n"); !strings.Contains(got, "cleanup.policy of these: table") {
		t.Errorf("notices: %q", got)
	}
	noErrors(t, s.CreateTopic("events", 1, nil))
	const want = "events=delete own=compact,delete table=compact"
	checkPolicies(t, s, want)
	checkPolicies(t, start(""), want)
	checkPolicies(t, openDirs(t, dirs, logstore.Options{Disk: d, ReadOnly: true}), want)
	s = start("")
	checkRemembered(t, s, "log.retention.hours=200")

	// Leaving the key out changes nothing, unless the user has ever given it.
	noErrors(t, s.AlterTopic("table", map[string]string{"flush.ms": "1"}))
	checkPolicies(t, s, want)
	noErrors(t, s.AlterTopicConfig("table", map[string]string{"cleanup.policy": "compact"}), s.AlterTopic("table", nil))
	checkPolicies(t, s, "events=delete own=compact,delete table=delete")
}

// If the disk is too full to save that a compaction has passed to its topics, no new topic is saved without that.
func TestCompactionPassesOnFullDisk(t *testing.T) {
	d := memdisk.New()
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d, Config: serverOf("log.cleanup.policy=compact")})
	noErrors(t, s.CreateTopic("table", 1, nil), s.Close())
	d.Fail(func(op memdisk.Op) error {
		if strings.Contains(op.Path, layout.MarkerFile) {
			return syscall.ENOSPC
		}
		return nil
	})
	s = teststore.Open(t, "/logs", logstore.Options{Disk: d})
	checkPolicies(t, s, "table=compact")
	d.Fail(nil)
	noErrors(t, s.CreateTopic("events", 1, nil))
	checkPolicies(t, teststore.Open(t, "/logs", logstore.Options{Disk: d.Kill()}), "events=delete table=compact")
}

func openDirs(t *testing.T, dirs []string, opts logstore.Options) *logstore.Store {
	t.Helper()
	s, err := logstore.Open(dirs, opts)
	noErrors(t, err)
	t.Cleanup(func() { _ = s.Close() }) // its disk may have been killed
	return s
}

func checkPolicies(t *testing.T, s *logstore.Store, want string) {
	t.Helper()
	var got []string
	for _, topic := range s.Topics() {
		settings, err := s.EffectiveConfig(topic.Name)
		noErrors(t, err)
		policy := settings["cleanup.policy"].Value
		if applied := teststore.Partition(t, s, topic.Name+"-0").Config(); applied.Compact != strings.Contains(policy, "compact") {
			t.Errorf("the log of %s doesn't have the policy %s", topic.Name, policy)
		}
		got = append(got, topic.Name+"="+policy)
	}
	if strings.Join(got, " ") != want {
		t.Errorf("the policies are %q, want %q", got, want)
	}
}

// An editor may have saved the marker file. Damage is an error.
func TestEditedProperties(t *testing.T) {
	for property, valid := range map[string]bool{
		`"log.retention.hours": "-1"`: true, `"log.retention.hours": "1"`: false, `"log.retention.hour": "-1"`: false, `"log.ret`: false,
	} {
		d := memdisk.New()
		file := "\ufeff{\r\n\"version\": 1,\r\n\"properties\": {" + property + "}}\r\n"
		noErrors(t, d.Mkdir("/logs"), layout.ReplaceFile(d, "/logs/"+layout.MarkerFile, []byte(file)))
		s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: d, ByHand: true})
		if valid != (err == nil) {
			t.Fatalf("%s: %v", property, err)
		}
		if valid {
			checkRemembered(t, s, "log.retention.hours=-1")
			teststore.Close(t, s)
		}
	}
}

// A store opens on a full disk, says that it can't remember, and does so once there is room.
func TestRememberOnFullDisk(t *testing.T) {
	d := memdisk.New()
	teststore.Close(t, teststore.Open(t, "/logs", logstore.Options{Disk: d}))
	d.Fail(func(op memdisk.Op) error {
		if strings.Contains(op.Path, layout.MarkerFile) {
			return syscall.ENOSPC
		}
		return nil
	})
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d, Config: serverOf("log.retention.ms=-1 " + config.FlushCheckpoint + "=1")})
	if got := strings.Join(s.Notices(), "\n"); !strings.Contains(got, "too full") {
		t.Errorf("notices: %q", got)
	}
	d.Fail(nil)
	fixture.Eventually(t, func() bool { return len(s.Notices()) == 0 })
	checkRemembered(t, teststore.Open(t, "/logs", logstore.Options{Disk: d, ReadOnly: true}), "log.retention.ms=-1")
}
