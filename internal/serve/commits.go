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
func (n newCommits) add(topic namedTopic, partition int32, commit groups.Committed) int16 {
	// A consumer also commits for its partitions without a leader.
	_, err := topic.findLog(partition)
	if code, ok := errors.AsType[*kerr.Error](err); ok && code != kerr.NotLeaderForPartition {
		return code.Code
	}
	if len(commit.Metadata) > mostMetadata {
		return kerr.OffsetMetadataTooLarge.Code
	}
	n.valid[logstore.TopicPartition{Topic: topic.name, Partition: partition}] = commit
	return 0
}

func (c *conn) offsetCommit(req *kmsg.OffsetCommitRequest) kmsg.Response {
	const withTopicIDs = 10
	resp := kmsg.NewPtrOffsetCommitResponse()
	commits := c.newCommits()
	for i, t := range req.Topics {
		topic := findTopic(commits.topics, t.Topic, t.TopicID, req.Version >= withTopicIDs)
		req.Topics[i].Topic = topic.name // for the group's coordinator
		answered := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, want := range t.Partitions {
			commit := groups.Committed{Offset: want.Offset, LeaderEpoch: want.LeaderEpoch, Metadata: text(want.Metadata)}
			code := commits.add(topic, want.Partition, commit)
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
