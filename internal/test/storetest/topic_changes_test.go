package storetest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// gatedDisk is a disk in memory. One call that changes a directory waits until proceed is closed.
type gatedDisk struct {
	disk.FS
	calls   atomic.Int64 // before the one that waits
	began   chan string
	proceed chan struct{}
}

func (d *gatedDisk) wait(call, name string) {
	if d.calls.Add(-1) == 0 {
		d.began <- call + " " + name
		<-d.proceed
	}
}

func (d *gatedDisk) Create(name string) (disk.File, error) {
	d.wait("create", name)
	return d.FS.Create(name)
}

func (d *gatedDisk) Mkdir(name string) error {
	d.wait("mkdir", name)
	return d.FS.Mkdir(name)
}

func (d *gatedDisk) Rename(from, to string) error {
	d.wait("rename", from)
	return d.FS.Rename(from, to)
}

func (d *gatedDisk) Remove(name string) error {
	d.wait("remove", name)
	return d.FS.Remove(name)
}

func (d *gatedDisk) SyncDir(name string) error {
	d.wait("sync", name)
	return d.FS.SyncDir(name)
}

// TestTopicChangesBlockNobody checks that while a change of topics waits for the disk, at any call,
// other topics can be found, written, read and synced.
func TestTopicChangesBlockNobody(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*logstore.Store) error{
		"create": func(s *logstore.Store) error { return s.CreateTopic("new", 1, nil) },
		"add": func(s *logstore.Store) error {
			return s.AddPartition(naming.TopicPartition{Topic: "old", Partition: 2})
		},
		"alter": func(s *logstore.Store) error { return s.AlterTopic("old", map[string]string{"retention.ms": "5"}) },
		"delete partition": func(s *logstore.Store) error {
			return s.DeletePartition(naming.TopicPartition{Topic: "old", Partition: 1})
		},
		"delete": func(s *logstore.Store) error { return s.DeleteTopic("old") },
		"clean": func(s *logstore.Store) error {
			p, err := s.Partition(naming.TopicPartition{Topic: "old", Partition: 0})
			if err == nil {
				_, err = p.Compact(context.Background())
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for at := int64(1); blocksNobody(t, change, at); at++ {
			}
		})
	}
}

// blocksNobody makes a change wait at a call of the disk. It returns false if the change makes
// fewer calls.
func blocksNobody(t *testing.T, change func(*logstore.Store) error, at int64) bool {
	d := &gatedDisk{FS: memdisk.New(), began: make(chan string), proceed: make(chan struct{})}
	s := openStore(t, "/logs", logstore.Options{Disk: d, Config: config.Server{config.OffsetsPartitions: "1"}})
	if err := s.CreateTopic("old", 2, teststore.Compacted()); err != nil {
		t.Fatal(err)
	}
	old := teststore.Partition(t, s, "old-0")
	teststore.Put(t, old, "k", "v")
	teststore.Roll(t, old)
	teststore.NewTopic(t, s, "other", nil)
	teststore.Commit(t, s, "g", "other-0", 0)
	d.calls.Store(at)
	changed, used := make(chan error, 1), make(chan error, 1)
	go func() { changed <- change(s) }()
	select {
	case err := <-changed:
		if err != nil {
			t.Fatal(err)
		}
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		}()
		select {
		case <-d.began: // by Close, or by removing files in the background
			close(d.proceed)
			<-closed
			return true
		case <-closed:
			return false
		}
	case call := <-d.began:
		defer func() {
			close(d.proceed)
			if err := <-changed; err != nil {
				t.Error(err)
			}
		}()
		go func() { used <- useOther(s) }()
		select {
		case err := <-used:
			if err != nil {
				t.Errorf("%s: %v", call, err)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("other topics wait for the disk to %s", call)
		}
	}
	return true
}

// useOther uses a topic in all ways that need no change of topics.
func useOther(s *logstore.Store) error {
	p, err := s.Partition(naming.TopicPartition{Topic: "other", Partition: 0})
	if err != nil {
		return err
	}
	log, err := s.TopicLog("other")
	if err != nil {
		return err
	}
	_, err1 := produce.NewLineWriter(log, format.Values).Write([]byte("a\n"))
	_, err2 := p.Locate(0)
	_, err3 := s.Group("g")
	_, err4 := s.EffectiveConfig("other")
	err5 := s.CommitOffsets("g", map[naming.TopicPartition]int64{p.TopicPartition(): 1})
	if n := len(s.Topics()); n < 2 {
		err = fmt.Errorf("there are %d topics", n)
	}
	_, _ = s.Recovery()
	return errors.Join(err, err1, err2, err3, err4, err5, p.Sync())
}

// TestPartitionsMadeAtOnce creates the same partition in several goroutines. One succeeds, no
// record is lost, and a configuration that is set meanwhile stays.
func TestPartitionsMadeAtOnce(t *testing.T) {
	s := openStore(t, t.TempDir(), logstore.Options{})
	teststore.NewTopic(t, s, "t", nil)
	var wg sync.WaitGroup
	made := make(chan error, 8)
	for range 8 {
		wg.Go(func() {
			err := s.AddPartition(naming.TopicPartition{Topic: "t", Partition: 1})
			if err == nil {
				p, err := s.Partition(naming.TopicPartition{Topic: "t", Partition: 1})
				if err != nil {
					t.Error(err)
					return
				}
				teststore.Produce(t, p, "one")
			}
			made <- err
		})
	}
	wg.Go(func() {
		if err := s.AlterTopic("t", map[string]string{"retention.ms": "7"}); err != nil {
			t.Error(err)
		}
	})
	wg.Wait()
	close(made)
	ok := 0
	for err := range made {
		if err == nil {
			ok++
		} else if !errors.Is(err, logstore.ErrTopicExists) {
			t.Error(err)
		}
	}
	topic, err := s.Topic("t")
	if err != nil || ok != 1 || topic.Config["retention.ms"] != "7" || teststore.Text(t, teststore.Partition(t, s, "t-1"), format.Values) != "one\n" {
		t.Errorf("created %d times, %+v, %v", ok, topic, err)
	}
}
