package replicas

import (
	"errors"
	"strings"
	"testing"
	"time"

	"klogfs/internal/bucket"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/bucket/spool"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// newBackup returns a server whose prefix prod has the topic p, with 8 partitions.
func newBackup(t *testing.T) *s3test.Server {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	server := s3test.Start(t)
	files, err := spool.Open(t.Context(), spool.Options{Store: server.Store(t, "prod"), Dir: t.TempDir(), Limit: 1 << 30})
	check(err)
	defer files.Close()
	mirror, err := logstore.OpenMirror(files.Dir(), logstore.MirrorOptions{ClusterID: "AAAAAAAAAAAAAAAAAAAAAg", Disk: files})
	check(err)
	defer mirror.Close()
	logs, err := mirror.AddTopic("p", "AAAAAAAAAAAAAAAAA0001A", 8, nil)
	check(err)
	for _, log := range logs {
		var fetched partition.Fetched
		check(fetched.Parse(testbatch.Values(t, 0, time.Now().UnixMilli(), log.Name()+string(make([]byte, 200_000)))))
		check(log.AppendFetched(&fetched))
	}
	var snapshot *spool.Snapshot
	check(mirror.Freeze(func() { snapshot = files.Snapshot(false) }))
	check(files.Commit(t.Context(), snapshot))
	return server
}

func openBackup(t *testing.T, server *s3test.Server) *Set {
	d, err := bucket.OpenStore(t.Context(), server.Store(t, "prod"), bucket.Options{FailFast: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	return openSet(t, "", logstore.Options{Disk: d, ReadOnly: true}, d.Dir())
}

func TestOutageOfBucket(t *testing.T) {
	t.Parallel()
	server := newBackup(t)
	logs := openBackup(t, server).Catalog(true).ByName["p"].Logs
	fetch := func(log source.StoredLog) error {
		_, err := fetchOnce(log, source.FetchRange{MaxBytes: 1 << 20})
		return err
	}
	server.SetDown(true)
	if err := fetch(logs[0]); !errors.Is(err, objects.ErrUnavailable) {
		t.Fatalf("the first fetch: %v", err)
	}

	// Now requests hang. No fetch may wait for one.
	back := make(chan struct{})
	server.SetHook(func(s3test.Request) s3test.Fault {
		select {
		case <-back:
		case <-t.Context().Done():
		}
		return s3test.Fault{}
	})
	server.SetDown(false)
	for i, log := range logs {
		if err := fetch(log); !errors.Is(err, objects.ErrUnavailable) || strings.Contains(err.Error(), "no answer in time") {
			t.Fatalf("partition %d: %v", i, err)
		}
	}
	close(back)
	for _, log := range logs {
		fixture.Until(t, func() error { return fetch(log) })
	}
}

// A refresh that waits for the bucket holds the log's lock.
func TestMetadataDoesNotWaitForBucket(t *testing.T) {
	t.Parallel()
	s := openBackup(t, newBackup(t))
	logs := s.Catalog(true).ByName["p"].Logs
	want, err := logs[0].State(true)
	if err != nil {
		t.Fatal(err)
	}
	s.patience.limit = time.Millisecond
	for _, log := range logs {
		log.(*Log).mu.Lock()
	}
	if s.Catalog(true).ByName["p"] == nil {
		t.Error("the topic is missing")
	}
	if got, err := logs[0].State(false); got != want || err != nil {
		t.Errorf("a known partition: %v, %v", got, err)
	}
	if _, err := logs[1].State(false); !errors.Is(err, errNoAnswer) {
		t.Errorf("a partition that was never read: %v", err)
	}
	for _, log := range logs {
		log.(*Log).mu.Unlock()
	}
	fixture.Until(t, func() error {
		_, err := logs[1].State(false)
		return err
	})
}
