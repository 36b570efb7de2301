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

// newCommits collects the commits of a request.
type newCommits struct {
	topics *source.Catalog
	valid  map[logstore.TopicPartition]groups.Committed
}

func (c *conn) newCommits() newCommits {
	return newCommits{c.source.Catalog(false), map[logstore.TopicPartition]groups.Committed{}}
}

// add adds a commit, or returns the code for what is wrong with it.
func (n newCommits) add(topic string, partition int32, commit groups.Committed) int16 {
	// A consumer also commits for its partitions without a leader.
	if _, err := findLog(n.topics.ByName[topic], partition); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return kerr.UnknownTopicOrPartition.Code
	}
	if len(commit.Metadata) > mostMetadata {
		return kerr.OffsetMetadataTooLarge.Code
	}
	n.valid[logstore.TopicPartition{Topic: topic, Partition: partition}] = commit
	return 0
}

func (c *conn) offsetCommit(req *kmsg.OffsetCommitRequest) kmsg.Response {
	resp, commits := kmsg.NewPtrOffsetCommitResponse(), c.newCommits()
	for _, t := range req.Topics {
		answered := kmsg.OffsetCommitResponseTopic{Topic: t.Topic}
		for _, want := range t.Partitions {
			code := commits.add(t.Topic, want.Partition, groups.Committed{Offset: want.Offset, LeaderEpoch: want.LeaderEpoch, Metadata: text(want.Metadata)})
			answered.Partitions = append(answered.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: want.Partition, ErrorCode: code})
		}
		resp.Topics = append(resp.Topics, answered)
	}
	var err error
	code := c.groups.Commit(req, func() {
		if len(commits.valid) > 0 {
			err = c.source.Commit(req.Group, commits.valid)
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
	var pending map[logstore.TopicPartition]bool
	var unread error
	if req.RequireStable { // before the commits, because a transaction may end in between
		pending, unread = c.source.Pending(req.Group)
	}
	commits, err := c.source.Group(req.Group)
	resp, topics := &kmsg.OffsetFetchResponse{ErrorCode: c.groupCode(cmp.Or(unread, err))}, c.source.Catalog(false)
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
		if commit, ok := commits[tp]; pending[tp] {
			p.ErrorCode = kerr.UnstableOffsetCommit.Code
		} else if ok {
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
