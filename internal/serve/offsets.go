package serve

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

const readCommitted = 1

// These stand for a time, as those of package cluster do. They ask for the last offset in tiered storage, and for the
// first one that waits to be copied there.
const latestTiered, earliestPendingUpload = -5, -6

// firstVersionWith has the version of ListOffsets that has added each of the times for tiered storage.
var firstVersionWith = map[int64]int16{cluster.EarliestLocal: 8, latestTiered: 9, earliestPendingUpload: 11}

func (c *conn) listOffsets(req *kmsg.ListOffsetsRequest) kmsg.Response {
	resp, topics := kmsg.NewPtrListOffsetsResponse(), c.source.Catalog(false)
	for _, t := range req.Topics {
		answered := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		number := func(p kmsg.ListOffsetsRequestTopicPartition) int32 { return p.Partition }
		for _, want := range whileWanted(c, distinct(t.Partitions, number)) {
			p := kmsg.ListOffsetsResponseTopicPartition{Partition: want.Partition, Offset: -1, Timestamp: -1, LeaderEpoch: -1}
			log, err := findLog(topics.ByName[t.Topic], want.Partition)
			if req.Version < firstVersionWith[want.Timestamp] {
				err = kerr.UnsupportedVersion
			}
			if err == nil {
				err = c.listOffset(log, &want, req.IsolationLevel == readCommitted, &p)
			}
			p.ErrorCode = c.code(err)
			answered.Partitions = append(answered.Partitions, p)
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return resp
}

// listOffset fills in the answer for a partition. It leaves it as it is if no record is late enough.
func (c *conn) listOffset(log source.StoredLog, want *kmsg.ListOffsetsRequestTopicPartition, committed bool, p *kmsg.ListOffsetsResponseTopicPartition) error {
	if err := log.CheckComplete(); err != nil {
		return err
	}
	state, err := stateOf(log, want.CurrentLeaderEpoch, true)
	if err != nil {
		return err
	}
	at, end := want.Timestamp, state.End
	switch at {
	case cluster.Earliest, cluster.EarliestLocal:
		p.Offset = state.Start
		p.LeaderEpoch = log.EpochAt(state.Start)
		return nil
	case latestTiered, earliestPendingUpload: // there are no tiers
		return nil
	}
	if committed {
		if end, err = log.StableOffset(); err != nil {
			return err
		}
	}
	if at == cluster.Latest {
		p.Offset = end
		p.LeaderEpoch = state.Epoch
		return nil
	}
	if !c.searching.await(c.ctx) {
		return c.ctx.Err()
	}
	defer c.searching.end()
	switch {
	case at == cluster.MaxTimestamp:
		if at, err = log.MaxTimestamp(); err != nil || at < 0 {
			return err
		}
	case at < 0:
		return kerr.UnsupportedVersion
	}
	offset, timestamp, err := log.OffsetForTime(at)
	if err == nil && offset < end {
		p.Offset, p.Timestamp, p.LeaderEpoch = offset, timestamp, log.EpochAt(offset)
	}
	if errors.Is(err, layout.ErrNoRecord) {
		return nil
	}
	return err
}

func (c *conn) offsetForLeaderEpoch(req *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp, topics := kmsg.NewPtrOffsetForLeaderEpochResponse(), c.source.Catalog(false)
	for _, t := range req.Topics {
		answered := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, want := range whileWanted(c, t.Partitions) {
			end, err := findEpochEnd(topics.ByName[t.Topic], want)
			answered.Partitions = append(answered.Partitions, kmsg.OffsetForLeaderEpochResponseTopicPartition{
				Partition: want.Partition, ErrorCode: c.code(err), LeaderEpoch: end.LeaderEpoch, EndOffset: end.EndOffset,
			})
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return resp
}

// findEpochEnd returns the answer for one partition of a topic, which may be nil.
func findEpochEnd(t *source.StoredTopic, want kmsg.OffsetForLeaderEpochRequestTopicPartition) (partition.EpochEnd, error) {
	log, err := findLog(t, want.Partition)
	if err == nil {
		_, err = stateOf(log, want.CurrentLeaderEpoch, true)
	}
	if err != nil {
		return partition.UnknownEpochEnd, err
	}
	return log.EpochEnd(want.LeaderEpoch)
}
