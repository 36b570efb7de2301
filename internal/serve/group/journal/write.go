package journal

import (
	"log/slog"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/grouplog"
)

// retryTime is the time between two attempts to write what has failed.
const retryTime = time.Second

// flush writes the unwritten records of a group, and forgets the group if it has no records. The shard must be locked.
func (j *Journal) flush(s *shard, e *entry) {
	if len(e.unwritten) > 0 {
		records := e.pending()
		err := j.append(e.group, records)
		if err != nil {
			s.postpone(e)
			j.noteFailure(e.group, err)
			return
		}
		e.noteStored(records)
	}
	// A sweep or a retry doesn't lock the group. If a commit has come before the tombstones, a broker would not find it.
	if e.discarded != nil && grouplog.MayHaveCommits(j.store, e.group) {
		e.retire(e.discarded)
		j.flush(s, e)
		return
	}
	delete(s.behind, e.group)
	if len(e.stored) == 0 {
		delete(s.groups, e.group)
	}
}

// postpone keeps the records of a group for the next attempt, unless it has no members, neither here nor in the log. While a
// partition is offline, any group may have commits, and so their remains would pile up.
func (s *shard) postpone(e *entry) {
	if e.remains != nil && len(e.stored) == 0 {
		delete(s.groups, e.group)
		delete(s.behind, e.group)
		return
	}
	s.behind[e.group] = e
}

func (j *Journal) append(group string, records []coordinator.Record) error {
	partitions, err := j.ensureTopic()
	if err != nil {
		return err
	}
	log, err := grouplog.Log(j.store, coordinator.PartitionFor(group, partitions))
	if err != nil {
		return err
	}
	return grouplog.Append(log, records)
}

// ensureTopic creates __consumer_offsets if necessary, and returns the number of its partitions.
func (j *Journal) ensureTopic() (int32, error) {
	partitions := grouplog.Partitions(j.store)
	if partitions > 0 {
		return partitions, nil
	}
	// This creates the topic under the lock of commits, so that no commit meets half of it.
	_, err := j.store.GroupCoordinator().PartitionOf("any group")
	if err != nil {
		return 0, err
	}
	topic, err := j.store.Topic(naming.GroupsTopic)
	return int32(len(topic.Partitions)), err
}

// Prepare says that a group is about to be used. If __consumer_offsets doesn't exist, the journal begins to create it.
func (j *Journal) Prepare() {
	if j != nil {
		signal(j.wanted)
	}
}

func (j *Journal) noteFailure(group string, cause error) {
	if !j.failing.Swap(true) {
		j.log.Error("can't save a group, trying again: its members go on, but may have to join again after a restart",
			slog.String("group", group), slog.Any("cause", cause))
	}
	signal(j.failed)
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// maintain does the work that no request waits for, until the journal is closed.
func (j *Journal) maintain() {
	for {
		select {
		case <-j.ctx.Done():
			return
		case <-j.wanted:
			_, _ = j.ensureTopic() // the first write tries again, and reports the error
		case <-j.failed:
			if timelimit.Sleep(j.ctx, retryTime) == nil {
				j.catchUp()
			}
		}
	}
}

// catchUp writes what couldn't be written before, and reports whether that has worked.
func (j *Journal) catchUp() bool {
	behind := 0
	for i := range j.shards {
		s := &j.shards[i]
		s.mu.Lock()
		for _, e := range s.behind {
			j.flush(s, e)
		}
		behind += len(s.behind)
		s.mu.Unlock()
	}
	if behind == 0 && j.failing.Swap(false) {
		j.log.Info("all groups are saved again")
	}
	return behind == 0
}
