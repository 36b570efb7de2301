package promises

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The arguments of klogfs serve for two clusters with one state directory. Both have the topics gzip, lz4 and zstd, and their
// group billing is at 10 in gzip-0 and at 5 in zstd-0.
const (
	servedMirror = "--state-dir state mirror"
	servedStore  = "--state-dir state --read-only d1 d2"
)

// addServedDisks adds the directories of these clusters to dir. They are in older archives.
func addServedDisks(t *testing.T, dir string) {
	t.Helper()
	for _, archive := range []string{"mirror-1-fc2c6a8-stopped/mirror", "store-1-fc2c6a8-stopped/d1", "store-1-fc2c6a8-stopped/d2"} {
		disk := filepath.Base(archive)
		check(t, os.Rename(filepath.Join(unpack(t, filepath.Dir(archive)), disk), filepath.Join(dir, disk)))
	}
}

// TestServedGroupsGoOn lets groups go on from the offsets that earlier commits have kept in a state directory.
func TestServedGroupsGoOn(t *testing.T) {
	if *writer != "" {
		writeServeStates(t, program(*writer))
	}
	serveFormat.forEach(t, func(t *testing.T, dir string) {
		addServedDisks(t, dir)

		s := current.serve(t, dir, servedMirror)
		checkEqual(t, "billing on the mirror", s.awaitCommits("billing"), commits{"gzip-0": "20 latest", "zstd-0": "5"})
		checkEqual(t, "the first offset that billing reads", s.firstOffset("billing", "gzip"), 20)
		s.commit("billing", "gzip", 21, "newer")
		s.stop()

		s = current.serve(t, dir, servedStore)
		checkEqual(t, "billing on the store", s.awaitCommits("billing"), commits{"gzip-0": "4 before the disk's commit", "zstd-0": "5"})
		checkEqual(t, "the mirror's group on the store", s.awaitCommits("new/group"), commits{})
		s.stop()

		s = current.serve(t, dir, servedMirror)
		checkEqual(t, "billing after a restart", s.awaitCommits("billing"), commits{"gzip-0": "21 newer", "zstd-0": "5"})
		checkEqual(t, "a group that the disk lacks", s.awaitCommits("new/group"), commits{"lz4-0": "7"})
		s.stop()
	})
}

// firstOffset joins a group, and returns the offset of the first record that it gets from a topic.
func (s *server) firstOffset(group, topic string) int64 {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	defer cancel()
	consumer := s.client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	defer consumer.Close()
	fetches := consumer.PollRecords(ctx, 1)
	check(s.t, fetches.Err())
	return fetches.Records()[0].Offset
}
