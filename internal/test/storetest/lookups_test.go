package storetest

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/txn"
)

// TestLookupsBesideCleaner looks for records that always exist while the cleaner replaces and deletes
// segments, in the same store and in one of another process.
func TestLookupsBesideCleaner(t *testing.T) {
	for _, isolation := range []txn.Isolation{txn.ReadUncommitted, txn.ReadCommitted} {
		t.Run(isolation.String(), func(t *testing.T) {
			t.Parallel()
			d := memdisk.New()
			own := teststore.Open(t, "/logs", logstore.Options{Disk: d, Isolation: isolation})
			p := teststore.NewTopic(t, own, "t", teststore.Compacted("min.cleanable.dirty.ratio", "0"))
			teststore.Put(t, p, "fixed", "value")
			sequence := int32(0)
			commit := func() {
				_, err1 := p.AppendBatch(testbatch.Sent(t, now(), true, 1, 0, sequence, 3))
				_, err2 := p.AppendBatch(testbatch.Ended(t, batch.ControlCommit, 1, 0, 0, now()))
				if err := errors.Join(err1, err2); err != nil {
					t.Fatal(err)
				}
				sequence += 3
			}
			commit()
			beside := teststore.Open(t, "/logs", logstore.Options{Disk: d, Isolation: isolation, ReadOnly: true})
			var readers sync.WaitGroup
			done := make(chan struct{})
			for _, s := range []*logstore.Store{own, beside} {
				readers.Go(func() {
					for n := 0; ; n++ {
						select {
						case <-done:
							return
						default:
						}
						if err := lookUp(s); err != nil {
							t.Errorf("writable %v, round %d: %v", s.Writable(), n, err)
							return
						}
					}
				})
			}
			for i := range fixture.Size(20, 100) {
				commit()
				teststore.Put(t, p, fmt.Sprint("k", i%5), "v")
				teststore.Roll(t, p)
				if _, err := p.Compact(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			close(done)
			readers.Wait()
		})
	}
}

// lookUp finds the first record, the last one, the one with the key "fixed", and all records.
func lookUp(s *logstore.Store) error {
	p, err := s.Partition(naming.TopicPartition{Topic: "t"})
	if err != nil {
		return err
	}
	_, errFirst := p.Earliest()
	_, errLast := p.Latest()
	topic, err := s.TopicLog("t")
	if err == nil {
		_, _, err = topic.FindKey([]byte("fixed"))
	}
	fixed := 0
	var damage error
	for r, err := range p.Records(0) {
		damage = errors.Join(damage, err)
		if string(r.Key) == "fixed" {
			fixed++
		}
	}
	if fixed != 1 {
		damage = errors.Join(damage, fmt.Errorf("the fixed record was read %d times", fixed))
	}
	for what, err := range map[string]error{"first": errFirst, "last": errLast, "key": err, "all": damage} {
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
	return nil
}
