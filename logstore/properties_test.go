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
		"log.cleanup.policy=compact; log.retention.hours=168":             "log.cleanup.policy=compact",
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
