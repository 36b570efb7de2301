package interop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

var (
	// rejectedFile matches what a broker logs if it can't use a file of a partition.
	rejectedFile = regexp.MustCompile(`.*(corrupted index|Could not find offset index|Failed to load producer snapshot|Found invalid messages).*`)
	// loadedSnapshot matches what a broker logs when it reads a producer snapshot of txn-0.
	loadedSnapshot = regexp.MustCompile(`Loading producer state from snapshot file .*/txn-0/`)
)

// checkBrokerAccepts gives the files of a stopped mirror of the workload to a new broker. That
// broker was shut down cleanly, so it uses the indexes and snapshots instead of rebuilding them.
// It must give the same answers as the cluster.
func (c *testCluster) checkBrokerAccepts(m *mirrorDir) {
	t := c.t
	c.deleteTopic("short")
	m.once()
	strays := m.strays("short-0")
	if len(strays) != 1 {
		t.Fatalf("stray directories of a deleted topic: got %q, want one", strays)
	}

	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), map[string]string{"offsets.topic.num.partitions": "3"})
	b.Start()
	restored := newKafkaClient(t, b.Addr())
	topics := []string{"none", "zstd", "txn", "trimmed", "large"}
	for _, topic := range append(topics, offsetsTopic, "table") {
		restored.createTopic(topic, len(c.describe(topic).Partitions), 1, nil)
	}
	b.Stop()
	m.copyToBroker(b.LogDir())
	logged := len(b.Log())
	b.Start()

	for _, topic := range topics {
		c.compareAnswers(restored, topic)
	}
	checkEqual(t, "values of table-0", restored.kcat("table", 0), newMount(t, m.dir).read("table-0", "values"))
	for _, group := range workloadGroups {
		if got, want := restored.committedOffset(group), c.committedOffset(group); got != want {
			t.Errorf("offset of group %s: got %d, want %d", group, got, want)
		}
	}
	log := b.Log()[logged:]
	if found := rejectedFile.FindAll(log, -1); found != nil {
		t.Errorf("the broker has rejected files: %q", found)
	}
	if !loadedSnapshot.Match(log) {
		t.Error("the broker has not loaded a producer snapshot of txn-0")
	}
}

// copyToBroker replaces the partitions of a stopped broker with the mirror's, but keeps their topic
// IDs. It also copies the log start offsets, and the files that only a mirror has.
func (m *mirrorDir) copyToBroker(logDir string) {
	t := m.t
	for _, from := range segmentFiles(t, m.dir, "") {
		to := filepath.Join(logDir, filepath.Base(from))
		metadataFile := filepath.Join(to, "partition.metadata")
		var err error
		switch metadata, _ := os.ReadFile(metadataFile); {
		case metadata != nil:
			err = errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from)), os.WriteFile(metadataFile, metadata, 0o644))
		case strings.HasSuffix(from, "-stray"):
			err = os.CopyFS(to, os.DirFS(from))
		case strings.HasSuffix(from, ".json"), strings.HasSuffix(from, "log-start-offset-checkpoint"):
			fixture.WriteFile(t, to, readFile(t, from))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// compareAnswers checks that another broker has the cluster's committed records of a topic, and
// finds the same records by offset and by time.
func (c *testCluster) compareAnswers(other *kafkaClient, topic string) {
	c.t.Helper()
	for n := range c.describe(topic).Partitions {
		const format = `%o %T %k %h %s\n`
		checkEqual(c.t, fmt.Sprintf("records of %s-%d", topic, n), other.kcat(topic, n, "-f", format), c.kcat(topic, n, "-f", format))
	}
	middle := []string{"-o", fmt.Sprint((c.startOffset(topic) + c.endOffset(topic)) / 2), "-c", "1", "-f", "%T %o"}
	record := c.kcat(topic, 0, middle...)
	checkEqual(c.t, "record in the middle of "+topic, other.kcat(topic, 0, middle...), record)
	var timestamp int64
	if _, err := fmt.Sscan(string(record), &timestamp); err != nil {
		c.t.Fatalf("timestamp in the middle of %s: %v", topic, err)
	}
	lookUp := func(k *kafkaClient) int64 {
		return k.offsets(func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			return k.admin.ListOffsetsAfterMilli(ctx, timestamp, topics...)
		}, topic)[0].Offset
	}
	if got, want := lookUp(other), lookUp(c.kafkaClient); got != want {
		c.t.Errorf("offset of %s at time %d: got %d, want %d", topic, timestamp, got, want)
	}
}
