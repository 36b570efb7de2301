package serve

import (
	"cmp"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/groups"
)

// mostMetadata limits the text beside a commit, as a broker's offset.metadata.max.bytes does.
const mostMetadata = 4096

func (c *conn) offsetCommit(req *kmsg.OffsetCommitRequest) kmsg.Response {
	resp, topics := kmsg.NewPtrOffsetCommitResponse(), c.source.Catalog(false)
	commits := map[logstore.TopicPartition]groups.Committed{}
	for _, t := range req.Topics {
		answered := kmsg.OffsetCommitResponseTopic{Topic: t.Topic}
		for _, want := range t.Partitions {
			p := kmsg.OffsetCommitResponseTopicPartition{Partition: want.Partition}
			// A consumer also commits for its partitions without a leader.
			if _, err := findLog(topics.ByName[t.Topic], want.Partition); errors.Is(err, kerr.UnknownTopicOrPartition) {
				p.ErrorCode = kerr.UnknownTopicOrPartition.Code
			} else if len(text(want.Metadata)) > mostMetadata {
				p.ErrorCode = kerr.OffsetMetadataTooLarge.Code
			} else {
				tp := logstore.TopicPartition{Topic: t.Topic, Partition: want.Partition}
				commits[tp] = groups.Committed{Offset: want.Offset, LeaderEpoch: want.LeaderEpoch, Metadata: text(want.Metadata)}
			}
			answered.Partitions = append(answered.Partitions, p)
		}
		resp.Topics = append(resp.Topics, answered)
	}
	var err error
	code := c.groups.Commit(req, func() {
		if len(commits) > 0 {
			err = c.source.Commit(req.Group, commits)
		}
	})
	code = cmp.Or(code, c.groupCode(err))
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			t.Partitions[i].ErrorCode = cmp.Or(t.Partitions[i].ErrorCode, code)
		}
	}
	return resp
}

func (c *conn) offsetFetch(req *kmsg.OffsetFetchRequest) kmsg.Response {
	commits, err := c.source.Group(req.Group)
	resp, topics := &kmsg.OffsetFetchResponse{ErrorCode: c.groupCode(err)}, c.source.Catalog(false)
	var wanted []logstore.TopicPartition
	if req.Topics == nil {
		wanted = source.SortedPartitions(commits)
	}
	for _, t := range req.Topics {
		for _, partition := range t.Partitions {
			wanted = append(wanted, logstore.TopicPartition{Topic: t.Topic, Partition: partition})
		}
	}
	for _, tp := range distinct(wanted, itself) {
		p := kmsg.OffsetFetchResponseTopicPartition{Partition: tp.Partition, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: resp.ErrorCode}
		if commit, ok := commits[tp]; ok {
			p.Offset, p.Metadata = commit.Offset, &commit.Metadata
			// The disk may have an older replica than the group has read. With a later epoch than the log's, Java's consumer
			// would take all metadata for outdated, and wait forever.
			log, _ := findLog(topics.ByName[tp.Topic], tp.Partition)
			if state, err := stateOf(log, -1, false); err == nil && commit.LeaderEpoch <= state.Epoch {
				p.LeaderEpoch = commit.LeaderEpoch
			}
		}
		if n := len(resp.Topics); n == 0 || resp.Topics[n-1].Topic != tp.Topic {
			resp.Topics = append(resp.Topics, kmsg.OffsetFetchResponseTopic{Topic: tp.Topic})
		}
		last := &resp.Topics[len(resp.Topics)-1]
		last.Partitions = append(last.Partitions, p)
	}
	return resp
}
