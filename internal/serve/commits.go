package serve

import (
	"cmp"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
)

// mostMetadata limits the text beside a commit, as a broker's offset.metadata.max.bytes does.
const mostMetadata = 4096

type commitMap = map[naming.TopicPartition]groups.Committed

// newCommits collects the commits of a request.
type newCommits struct {
	topics *source.Catalog
	valid  commitMap
}

func (c *conn) newCommits() newCommits {
	return newCommits{c.source.Catalog(false), commitMap{}}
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
	n.valid[naming.TopicPartition{Topic: topic.name, Partition: partition}] = commit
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
	var stored commitMap
	var err error
	code := c.groups.Commit(req, func() { stored, err = c.storeCommits(req.Group, commits.valid) })
	code = cmp.Or(code, c.groupCode(err))
	for i, t := range resp.Topics {
		for j, p := range t.Partitions {
			_, ok := stored[naming.TopicPartition{Topic: req.Topics[i].Topic, Partition: p.Partition}]
			if !ok {
				t.Partitions[j].ErrorCode = cmp.Or(p.ErrorCode, code)
			}
		}
	}
	return resp
}

// storeCommits returns the commits that it has stored, and the error for the others. A consumer commits all its partitions
// at once, so a new one for which there is no room must not hold up those that have an offset.
func (c *conn) storeCommits(group string, commits commitMap) (commitMap, error) {
	if len(commits) == 0 {
		return nil, nil
	}
	err := c.source.Commit(group, commits)
	if err == nil {
		return commits, nil
	}
	if !errors.Is(err, coordinator.ErrNoRoom) {
		return nil, err
	}
	old, failed := c.knownCommits(group)
	if failed != nil {
		return nil, failed
	}
	existing := commitMap{}
	for tp, commit := range commits {
		if _, ok := old[tp]; ok {
			existing[tp] = commit
		}
	}
	if len(existing) == 0 || len(existing) == len(commits) {
		return nil, err
	}
	if failed := c.source.Commit(group, existing); failed != nil {
		return nil, failed
	}
	return existing, err
}

// knownCommits returns the commits of a group, even if another disk may have more.
func (c *conn) knownCommits(group string) (commitMap, error) {
	commits, err := c.source.Group(group)
	if errors.Is(err, groups.ErrMissingCommits) {
		return commits, nil
	}
	return commits, err
}
