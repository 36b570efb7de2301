package serve

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
)

func (c *conn) deleteTopics(req *kmsg.DeleteTopicsRequest) kmsg.Response {
	const withIDs = 6
	resp, wanted := kmsg.NewPtrDeleteTopicsResponse(), req.Topics
	if req.Version < withIDs {
		for _, name := range req.TopicNames {
			wanted = append(wanted, kmsg.DeleteTopicsRequestTopic{Topic: &name})
		}
	}
	topic := func(t kmsg.DeleteTopicsRequestTopic) [2]any { return [2]any{text(t.Topic), t.TopicID} }
	for _, want := range whileWanted(c, distinct(wanted, topic)) {
		t := kmsg.DeleteTopicsResponseTopic{Topic: want.Topic, TopicID: want.TopicID}
		t.ErrorCode, t.ErrorMessage = c.outcome(req, c.deleteTopic(&t))
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// deleteTopic deletes the topic with the name or else the ID in an answer, and fills in the other.
func (c *conn) deleteTopic(answer *kmsg.DeleteTopicsResponseTopic) error {
	if answer.Topic == nil {
		t := c.source.Catalog(false).ByID[answer.TopicID]
		if t == nil {
			return kerr.UnknownTopicID
		}
		answer.Topic = &t.Name
	}
	t, err := c.topicToChange(*answer.Topic)
	if err := cmp.Or(err, c.mayDelete(kerr.TopicDeletionDisabled)); err != nil {
		return err
	}
	answer.TopicID = t.ID
	groups, _ := c.writer.GroupCoordinator().ListFor(t.Name) // the deletion logs this error, and leaves such commits
	for _, name := range groups {
		c.groups.Keep(name)
	}
	return c.writer.DeleteTopic(t.Name)
}

func (c *conn) deleteRecords(req *kmsg.DeleteRecordsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteRecordsResponse()
	for _, t := range req.Topics {
		answered := kmsg.DeleteRecordsResponseTopic{Topic: t.Topic}
		for _, want := range whileWanted(c, t.Partitions) {
			p := kmsg.DeleteRecordsResponseTopicPartition{Partition: want.Partition}
			start, err := c.deleteBefore(naming.TopicPartition{Topic: t.Topic, Partition: want.Partition}, want.Offset)
			if p.LowWatermark = start; err != nil {
				p.LowWatermark = -1
			}
			p.ErrorCode, _ = c.outcome(req, err)
			answered.Partitions = append(answered.Partitions, p)
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return resp
}

// deleteBefore deletes records, and returns the new log start offset.
func (c *conn) deleteBefore(tp naming.TopicPartition, offset int64) (int64, error) {
	_, err := c.topicToChange(tp.Topic)
	if err := cmp.Or(err, c.mayDelete(kerr.PolicyViolation)); err != nil {
		return 0, err
	}
	p, err := c.writer.FindPartition(tp)
	if err != nil {
		return 0, err
	}
	return p.DeleteRecords(offset)
}
