package serve

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
)

func (c *conn) offsetFetch(req *kmsg.OffsetFetchRequest) kmsg.Response {
	const withGroups = 8
	if req.Version < withGroups {
		return c.offsetFetchOfOneGroup(req)
	}
	resp := kmsg.NewPtrOffsetFetchResponse()
	size := 0
	for _, want := range whileWanted(c, distinct(req.Groups, func(g kmsg.OffsetFetchRequestGroup) string { return g.Group })) {
		answered := kmsg.OffsetFetchResponseGroup{Group: want.Group, ErrorCode: kerr.CoordinatorLoadInProgress.Code}
		if size < mostCommitBytes {
			answered = c.fetchCommitsOfMember(req, &want)
		}
		size += commitBytes(answered.Topics)
		resp.Groups = append(resp.Groups, answered)
	}
	return resp
}

// mostCommitBytes is the size of a response from which on it gets no more groups. Clients ask again for the others.
const mostCommitBytes = 32 << 20

// commitBytes returns about how much memory the answer for a group takes.
func commitBytes(topics []kmsg.OffsetFetchResponseGroupTopic) (size int) {
	const partitionBytes = 64
	for _, t := range topics {
		size += len(t.Topic)
		for _, p := range t.Partitions {
			size += partitionBytes + len(*p.Metadata)
		}
	}
	return size
}

// fetchCommitsOfMember is like fetchCommits, but checks the member, if the request names one. An error comes without topics.
func (c *conn) fetchCommitsOfMember(req *kmsg.OffsetFetchRequest, want *kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
	const withMembers = 9
	if req.Version >= withMembers {
		if code := c.groups.CheckFetch(want.Group, want.MemberID, want.MemberEpoch); code != 0 {
			return kmsg.OffsetFetchResponseGroup{Group: want.Group, ErrorCode: code}
		}
	}
	answered := c.fetchCommits(req, want)
	if answered.ErrorCode != 0 {
		answered.Topics = nil
	}
	return answered
}

// offsetFetchOfOneGroup translates the versions that have no list of groups.
func (c *conn) offsetFetchOfOneGroup(req *kmsg.OffsetFetchRequest) kmsg.Response {
	want := kmsg.NewOffsetFetchRequestGroup()
	want.Group = req.Group
	if req.Topics != nil {
		want.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, len(req.Topics))
	}
	for i, t := range req.Topics {
		want.Topics[i] = kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions}
	}
	answered := c.fetchCommits(req, &want)
	resp := &kmsg.OffsetFetchResponse{ErrorCode: answered.ErrorCode}
	for _, t := range answered.Topics {
		topic := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			p.ErrorCode = cmp.Or(answered.ErrorCode, p.ErrorCode) // version 1 has no code for the group
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// fetchCommits returns the answer for one group.
func (c *conn) fetchCommits(req *kmsg.OffsetFetchRequest, want *kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
	const withTopicIDs = 10
	byID := req.Version >= withTopicIDs
	commits, err := c.readCommits(want.Group, req.RequireStable)
	topics := c.source.Catalog(false)
	if errors.Is(err, groups.ErrMissingCommits) && commits.hasAll(want.Topics, topics, byID) {
		err = nil
	}
	answered := kmsg.OffsetFetchResponseGroup{Group: want.Group, ErrorCode: c.groupCode(err)}
	wanted := want.Topics
	if wanted == nil {
		wanted = commits.topics(topics, byID)
	}
	for _, t := range mergeTopics(wanted) {
		topic := findTopic(topics, t.Topic, t.TopicID, byID)
		answeredTopic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, partition := range distinct(t.Partitions, itself) {
			answeredTopic.Partitions = append(answeredTopic.Partitions, c.answerCommit(commits, topic, partition))
		}
		answered.Topics = append(answered.Topics, answeredTopic)
	}
	return answered
}

// mergeTopics returns one element for each topic, with the partitions of all elements that name it.
func mergeTopics(all []kmsg.OffsetFetchRequestGroupTopic) (merged []kmsg.OffsetFetchRequestGroupTopic) {
	type key struct {
		name string
		id   [16]byte
	}
	index := map[key]int{}
	for _, t := range all {
		i, seen := index[key{t.Topic, t.TopicID}]
		if !seen {
			i = len(merged)
			index[key{t.Topic, t.TopicID}] = i
			merged = append(merged, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, TopicID: t.TopicID})
		}
		merged[i].Partitions = append(merged[i].Partitions, t.Partitions...)
	}
	return merged
}

// groupCommits has the commits of a group.
type groupCommits struct {
	stored map[naming.TopicPartition]groups.Committed
	// pending has the partitions for which the client must wait until a transaction has ended.
	pending map[naming.TopicPartition]bool
}

func (c *conn) readCommits(group string, stable bool) (commits groupCommits, err error) {
	if stable { // before the commits, because a transaction may end in between
		commits.pending, err = c.source.Pending(group)
		if err != nil {
			return commits, err
		}
	}
	commits.stored, err = c.source.Group(group)
	return commits, err
}

// hasAll reports whether each wanted partition has a commit. A request that names no topics wants all of the group's topics.
func (g groupCommits) hasAll(wanted []kmsg.OffsetFetchRequestGroupTopic, topics *source.Catalog, byID bool) bool {
	has := func(topic string, partition int32) bool {
		_, committed := g.stored[naming.TopicPartition{Topic: topic, Partition: partition}]
		return committed
	}
	if wanted == nil {
		counts := map[string]int{}
		for tp := range g.stored {
			counts[tp.Topic]++
		}
		for name, count := range counts {
			if t := topics.ByName[name]; t != nil && count < len(t.Logs) {
				return false
			}
		}
		return len(counts) > 0
	}
	for _, t := range wanted {
		topic := findTopic(topics, t.Topic, t.TopicID, byID)
		if slices.ContainsFunc(t.Partitions, func(partition int32) bool { return !has(topic.name, partition) }) {
			return false
		}
	}
	return true
}

// topics returns an element for each partition with a commit. A response with IDs can't name a topic that the source lacks.
func (g groupCommits) topics(topics *source.Catalog, byID bool) (all []kmsg.OffsetFetchRequestGroupTopic) {
	for _, tp := range source.SortedPartitions(g.stored) {
		want := kmsg.OffsetFetchRequestGroupTopic{Topic: tp.Topic, Partitions: []int32{tp.Partition}}
		if t := topics.ByName[tp.Topic]; t != nil {
			want.TopicID = t.ID
		} else if byID {
			continue
		}
		all = append(all, want)
	}
	return all
}

func (c *conn) answerCommit(g groupCommits, topic namedTopic, partition int32) kmsg.OffsetFetchResponseGroupTopicPartition {
	p := kmsg.OffsetFetchResponseGroupTopicPartition{Partition: partition, Offset: -1, LeaderEpoch: -1, Metadata: new("")}
	tp := naming.TopicPartition{Topic: topic.name, Partition: partition}
	commit, committed := g.stored[tp]
	switch {
	case topic.checkID() != nil:
		p.ErrorCode = kerr.UnknownTopicID.Code
	case g.pending[tp]:
		p.ErrorCode = kerr.UnstableOffsetCommit.Code
	case committed:
		p.Offset = commit.Offset
		p.Metadata = &commit.Metadata
		p.LeaderEpoch = c.committedEpoch(topic, partition, commit)
	}
	return p
}

// committedEpoch returns the leader epoch of a commit, or −1 if the disk has an older replica than the group has read. With a
// later epoch than the log's, Java's consumer takes all metadata for outdated, and waits forever.
func (c *conn) committedEpoch(topic namedTopic, partition int32, commit groups.Committed) int32 {
	log, _ := topic.findLog(partition)
	state, err := stateOf(log, -1, false)
	reached := err == nil && commit.LeaderEpoch <= state.Epoch
	if reached || !c.mayBeForOtherReplica(naming.TopicPartition{Topic: topic.name, Partition: partition}, commit) {
		return commit.LeaderEpoch
	}
	return -1
}

// mayBeForOtherReplica reports whether a commit may come from reading another copy of its partition. A store has such
// commits only if it has adopted them with a broker's logs.
func (c *conn) mayBeForOtherReplica(tp naming.TopicPartition, commit groups.Committed) bool {
	if c.writer == nil {
		return true
	}
	p, err := c.writer.FindPartition(tp)
	if err != nil {
		return true
	}
	topic, _ := p.Shared.Topic(naming.GroupsTopic)
	return topic.Adopted && commit.Timestamp < c.started.UnixMilli()
}
