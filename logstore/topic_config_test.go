package logstore_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// TestClusterConfig checks that the configuration of a broker's topics is read from the metadata
// log of its cluster.
func TestClusterConfig(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	fixture.WriteFile(t, filepath.Join(dir, layout.CleanerFile), []byte("0\n0\n"))
	s := teststore.Open(t, dir, logstore.Options{})
	for topic, want := range map[string]bool{"compacted": true, "compacted-zstd": true, "__consumer_offsets": true, "edge": false, "codec-none": false} {
		if got := teststore.TopicLog(t, s, topic).Compacted(); got != want {
			t.Errorf("%s is compacted: %v", topic, got)
		}
	}
	if config, err := s.TopicConfig("codec-none"); err != nil || config["index.interval.bytes"] != "1024" {
		t.Errorf("the configuration of codec-none is %v, %v", config, err)
	}
}

// TestTopicConfig checks the configuration of a broker's topics and of our own.
func TestTopicConfig(t *testing.T) {
	broker := teststore.Open(t, fixture.Unpack(t, "logs"), logstore.Options{})
	config, err := broker.TopicConfig("compacted")
	if err != nil || config["cleanup.policy"] != "compact" {
		t.Errorf("of a broker's topic: %v, %v", config, err)
	}
	if _, err := broker.TopicConfig("nope"); !errors.Is(err, logstore.ErrUnknownTopic) {
		t.Errorf("of a topic that does not exist: %v", err)
	}
	dir := t.TempDir()
	for _, readOnly := range []bool{false, true} {
		s := teststore.Open(t, dir, logstore.Options{ReadOnly: readOnly})
		if !readOnly {
			teststore.NewTopic(t, s, "t", map[string]string{"retention.ms": "5"})
		}
		if config, err := s.TopicConfig("t"); err != nil || len(config) != 1 || config["retention.ms"] != "5" {
			t.Errorf("of our own, read-only %v: %v, %v", readOnly, config, err)
		}
		teststore.Close(t, s)
	}
}

// TestConfigIsACopy checks that a caller can change what it got without changing the topic.
func TestConfigIsACopy(t *testing.T) {
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New()})
	teststore.NewTopic(t, s, "t", map[string]string{"retention.ms": "5"})
	topic, err1 := s.Topic("t")
	config, err2 := s.TopicConfig("t")
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	topic.Config["retention.ms"], config["retention.ms"] = "6", "7"
	if now, err := s.TopicConfig("t"); err != nil || now["retention.ms"] != "5" {
		t.Errorf("now it is %v, %v", now, err)
	}
}

// TestConfigSeenByOthers checks that a read-only store uses the configuration that another process sets
// for a topic.
func TestConfigSeenByOthers(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	teststore.NewTopic(t, s, "t", nil)
	other := teststore.Open(t, dir, logstore.Options{ReadOnly: true})
	fixture.Eventually(t, func() bool { // until the log directory is old enough that it isn't listed again
		if _, err := other.Topic("t"); err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(dir)
		return err == nil && time.Since(info.ModTime()) > 200*time.Millisecond
	})
	if err := s.AlterTopic("t", teststore.Compacted()); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool {
		topic, err := other.Topic("t")
		return err == nil && topic.Config["cleanup.policy"] == "compact"
	})
	if log, err := other.TopicLog("t"); err != nil || !log.Compacted() {
		t.Errorf("the topic isn't compacted: %v", err)
	}
}

// TestConfigOfPartlyDeletedTopic checks that a topic has no configuration after its deletion began, even if
// an error has interrupted the deletion.
func TestConfigOfPartlyDeletedTopic(t *testing.T) {
	d := memdisk.New()
	s := teststore.Open(t, "/log", logstore.Options{Disk: d})
	teststore.NewTopic(t, s, "t", teststore.Compacted())
	d.Fail(func(op memdisk.Op) error {
		if op.Name == "Rename" && op.Path == "/log/t-0" {
			return syscall.EIO
		}
		return nil
	})
	if err := s.DeleteTopic("t"); !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	d.Fail(nil)
	if config, err := s.TopicConfig("t"); !errors.Is(err, logstore.ErrUnknownTopic) {
		t.Errorf("%v, %v, want ErrUnknownTopic", config, err)
	}
}

// TestClusterConfigDuringStart asks for a configuration before the metadata log is open.
func TestClusterConfigDuringStart(t *testing.T) {
	gate := make(chan struct{})
	s := teststore.Open(t, fixture.Unpack(t, "logs"), logstore.Options{Background: true, Disk: &slowDisk{partition: layout.MetadataTopic, gate: gate}})
	time.AfterFunc(100*time.Millisecond, func() { close(gate) })
	if config, err := s.TopicConfig("compacted"); err != nil || config["cleanup.policy"] != "compact" {
		t.Errorf("got %v, %v", config, err)
	}
}
