package serve

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
)

// mayDeleteOffsets returns an error if clients can't delete groups or their offsets.
func (c *conn) mayDeleteOffsets() error {
	if c.writer == nil {
		return &refusal{kerr.GroupAuthorizationFailed, readOnly}
	}
	return c.mayDelete(kerr.GroupAuthorizationFailed)
}

func (c *conn) deleteGroups(req *kmsg.DeleteGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteGroupsResponse()
	for _, name := range whileWanted(c, distinct(req.Groups, itself)) {
		err := c.mayDeleteOffsets()
		if err == nil {
			err = c.WithoutMembers(name, func() error { return c.deleteGroup(name) })
		}
		code, message := c.outcome(req, err)
		resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: name, ErrorCode: code, ErrorMessage: message})
	}
	return resp
}

// deleteGroup deletes the commits of a group without members, which may have none.
func (c *conn) deleteGroup(name string) error {
	err := c.writer.DeleteOffsets(name)
	if _, kept := c.groups.Kept(name); kept && errors.Is(err, groups.ErrUnknownGroup) {
		return nil
	}
	return err
}

// offsetDelete deletes commits of a group, except for the topics that its members read.
func (c *conn) offsetDelete(req *kmsg.OffsetDeleteRequest) kmsg.Response {
	resp, err := kmsg.NewPtrOffsetDeleteResponse(), c.mayDeleteOffsets()
	if err == nil && req.Group == "" { // as on a broker, only DeleteGroups deletes the commits of that group
		err = kerr.InvalidGroupID
	}
	if err == nil {
		err = c.keepIfCommitted(req.Group)
	}
	if err == nil {
		c.groups.WithSubscriptions(req.Group, func(topics map[string]bool, members, known bool) {
			err = source.ErrActiveGroup
			if known {
				resp.Topics, err = c.deleteOffsets(req, topics, members)
				c.journal.Prune(req.Group)
			}
		})
	}
	resp.ErrorCode, _ = c.outcome(req, err)
	return resp
}

// keepIfCommitted lets a group outlast its commits.
func (c *conn) keepIfCommitted(group string) error {
	commits, err := c.source.Group(group)
	if len(commits) > 0 {
		c.groups.Keep(group)
	}
	return err
}

func (c *conn) deleteOffsets(req *kmsg.OffsetDeleteRequest, subscribed map[string]bool, members bool) (answers []kmsg.OffsetDeleteResponseTopic, _ error) {
	commits, err := c.source.Group(req.Group)
	_, kept := c.groups.Kept(req.Group)
	if err == nil && len(commits) == 0 && !members && !kept {
		err = kerr.GroupIDNotFound
	}
	if err != nil {
		return nil, err
	}
	var deleted []naming.TopicPartition
	topics := c.source.Catalog(false)
	for _, t := range req.Topics {
		answered := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
		for _, want := range t.Partitions {
			tp := naming.TopicPartition{Topic: t.Topic, Partition: want.Partition}
			_, err := findLog(topics.ByName[t.Topic], want.Partition)
			if _, committed := commits[tp]; subscribed[t.Topic] {
				err = kerr.GroupSubscribedToTopic
			} else if committed {
				deleted, err = append(deleted, tp), nil
			}
			answered.Partitions = append(answered.Partitions, kmsg.OffsetDeleteResponseTopicPartition{Partition: want.Partition, ErrorCode: c.code(err)})
		}
		answers = append(answers, answered)
	}
	if len(deleted) == 0 { // DeleteOffsets would delete all
		return answers, nil
	}
	return answers, c.writer.DeleteOffsets(req.Group, distinct(deleted, itself)...)
}

// WithoutMembers implements source.Endpoint. A group that the change leaves without commits is deleted.
func (s *Server) WithoutMembers(group string, change func() error) (err error) {
	s.groups.WithSubscriptions(group, func(_ map[string]bool, members, _ bool) {
		if members {
			err = fmt.Errorf("%q: %w", group, source.ErrActiveGroup)
			return
		}
		err = change()
		if err == nil {
			s.groups.Forget(group)
		}
		s.journal.Prune(group)
	})
	return err
}
