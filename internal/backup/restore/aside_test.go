package restore_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

func TestUntilNamesATopicThatWasDeletedLater(t *testing.T) {
	t.Parallel()
	root, s := newSource(t, "other-0").closed(), newSource(t, "a-0")
	deleted := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	fixture.WriteFile(t, filepath.Join(s.dir, layout.ClusterFile), []byte("{}"))
	s.must(os.Rename(s.closed(), filepath.Join(root, layout.AsideName(naming.TopicPartition{Topic: "a"}, deleted))))
	fixture.WriteFile(t, filepath.Join(root, layout.MirrorFile), []byte(`{"version":1,"clusterId":"PQosm9YERRCKZBcUN54Gyg","keep":"cluster"}`))
	for until, warns := range map[int64]bool{deleted.UnixMilli() - 1: true, deleted.UnixMilli() + 1000: false} {
		r := try(t, root, restore.Options{Until: &until})
		if strings.Contains(r.messages, "lacks the topic a that was deleted after that time") != warns {
			t.Errorf("until %d: %v, and the messages:\n%s", until, r.err, r.messages)
		}
	}
}

func TestDeletedTopic(t *testing.T) {
	t.Parallel()
	root := newSource(t, "other-0").closed()
	for day, records := range map[int]int64{1: 2, 2: 0, 3: 3} {
		s := newSource(t, "a-0")
		s.count("a-0", records)
		if day < 3 { // the last one is what an unclean election has left
			fixture.WriteFile(t, filepath.Join(s.dir, layout.ClusterFile), []byte("{}"))
		}
		s.must(os.Rename(s.closed(), filepath.Join(root, layout.AsideName(naming.TopicPartition{Topic: "a"}, time.Date(2026, 1, day, 0, 0, 0, 0, time.UTC)))))
	}
	opts := restore.Options{Topics: status.Selection{Include: []string{"a"}}}
	r := run(t, root, opts)
	if r.says("topic a was deleted: restoring the copy in"); values(t, r.open(), "a-0") != "1 2" {
		t.Error("another copy was restored")
	}

	if r := try(t, root, restore.Options{Topics: status.Selection{Include: []string{"a*"}}}); r.err == nil || !strings.Contains(r.err.Error(), "has set aside a: ") {
		t.Errorf("got %v", r.err)
	}
	fixture.WriteFile(t, filepath.Join(root, "a-0.20260103T000000Z-stray", layout.ClusterFile), []byte("{}"))
	if r := try(t, root, opts); r.err == nil || !regexp.MustCompile(`more than once: give .*0101T.* \(140 B\) or .*0103T.* \(210 B\) as`).MatchString(r.err.Error()) {
		t.Errorf("got %v", r.err)
	}

	s := teststore.Open(t, root, logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, s, "a", nil), "new")
	teststore.Close(t, s)
	r = run(t, root, opts)
	if r.says("an earlier topic a was deleted", "20260101T000000Z-stray"); values(t, r.open(), "a-0") != "new" {
		t.Error("the deleted topic was restored")
	}
}
