package storetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/clean"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// expectedErrors are the errors that can occur while others delete topics and records.
var expectedErrors = []error{
	layout.ErrClosed, layout.ErrDeleted, logstore.ErrUnknownTopic, logstore.ErrTopicExists, layout.ErrNoRecord, partition.ErrNotDeletable, clean.ErrNotCompacted, partition.ErrOffsetOutOfRange,
	groups.ErrUnknownGroup, txn.ErrOutOfOrderSequence, txn.ErrInvalidTxnState, txn.ErrProducerFenced,
}

// TestEverythingAtOnce uses a store in every way at the same time, and closes it. Nothing hangs,
// and no log is damaged.
func TestEverythingAtOnce(t *testing.T) {
	t.Parallel()
	for round := range 4 {
		d := memdisk.New()
		s := mustOpen(t, "/log", logstore.Options{Disk: d, Isolation: txn.Isolation(round % 2), MaxOpenFiles: 3, Config: config.Server{
			config.CleanerBackoff: "3", config.RetentionCheck: "5", config.OffsetsPartitions: "2", config.CleanerThreads: "2",
		}})
		var g sync.WaitGroup
		for id := range int64(6) {
			g.Go(func() {
				r := rand.New(rand.NewPCG(uint64(round), uint64(id)))
				for range 1000 {
					if err := somethingOnce(t, s, r, id); err != nil && !isExpected(err) {
						t.Errorf("round %d: %v", round, err)
					}
				}
			})
		}
		if round < 2 {
			g.Wait() // in the other rounds, the store is closed meanwhile
		}
		if err := s.Close(); err != nil {
			t.Errorf("round %d: close: %v", round, err)
		}
		g.Wait()
		if _, err := check.Run(t.Context(), []string{"/log"}, check.Options{Disk: d, Found: func(f check.Finding) { t.Errorf("round %d: %+v", round, f) }}); err != nil {
			t.Error(err)
		}
	}
}

func isExpected(err error) bool {
	for _, known := range expectedErrors {
		if errors.Is(err, known) {
			return true
		}
	}
	return false
}

// somethingOnce executes a random operation, in most cases an append.
func somethingOnce(t *testing.T, s *logstore.Store, r *rand.Rand, id int64) error {
	name := fmt.Sprint("t", r.IntN(2))
	p, err := s.Partition(naming.TopicPartition{Topic: name, Partition: 0})
	if n := r.IntN(300); err != nil || n == 0 {
		if err == nil {
			err = s.DeleteTopic(name)
		}
		policy := []string{"compact", "delete", "compact,delete"}[r.IntN(3)]
		return errors.Join(s.CreateTopic(name, 1, teststore.Compacted("cleanup.policy", policy, "retention.bytes", "4000", "min.cleanable.dirty.ratio", "0.1")), err)
	}
	switch r.IntN(60) {
	case 0:
		_, err = p.DeleteRecords(max(p.LogStartOffset(), p.EndOffset()-r.Int64N(30)))
	case 1:
		_, err = s.ApplyRetentionToTopics(teststore.AllTopics)
	case 2:
		_, err = p.Compact(t.Context())
	case 3:
		if !p.Views.Log.ReadsCommitted() { // truncating a marker would reopen a transaction that readers know as ended
			_, err = p.Views.Log.TruncateTo(max(p.EndOffset()-r.Int64N(20), 0))
		}
	case 4, 5, 6:
		err = p.Sync()
	case 7, 8:
		err = s.CommitOffsets(fmt.Sprint("g", id), map[naming.TopicPartition]int64{p.TopicPartition(): p.LogStartOffset()})
	case 9, 10:
		_, err = s.Groups()
	case 11, 12, 13:
		var log *logstore.TopicLog
		if log, err = s.TopicLog(name); err == nil {
			_, _, err = log.FindKey([]byte("3"))
		}
	case 14, 15, 16, 17:
		_, err = p.AppendBatch(testbatch.Sent(t, now(), true, id, 0, r.Int32N(3), 1))
	case 18, 19, 20, 21:
		_, err = p.AppendBatch(testbatch.Ended(t, batch.ControlType(r.IntN(2)), id, 0, 0, now()))
	case 22, 23, 24, 25:
		v := p.View(format.Values).Open()
		defer v.Close()
		var b *view.Bytes
		if b, err = v.Read(r.Int64N(100), 1<<20); err == nil {
			b.Release()
		}
	default:
		_, err = p.Append(format.ProducerRecord{Timestamp: -1, Key: fmt.Append(nil, r.IntN(9)), Value: []byte("value")})
	}
	return err
}
