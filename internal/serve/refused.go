package serve

import (
	"log/slog"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file refuses the requests that would change topics or delete groups. Clients give up at once if authorization
// fails, and they would retry most other errors.

// readOnly is the reason that clients get.
const readOnly = "klogfs serve only reads topics"

// refuse logs a refusal, because many clients show only its code. It returns that code, and the message.
func (c *conn) refuse(req kmsg.Request, err *kerr.Error) (int16, *string) {
	c.Log.Warn("request refused: "+readOnly, slog.String("request", kmsg.NameForKey(req.Key())), slog.String("client", c.client.Host))
	return err.Code, new(readOnly)
}

func (c *conn) produce(req *kmsg.ProduceRequest) kmsg.Response {
	if req.Acks == 0 { // such a producer notices only that its connection closes
		c.cancel(errRefusedWrite)
		return nil
	}
	resp, p := kmsg.NewPtrProduceResponse(), kmsg.NewProduceResponseTopicPartition()
	p.ErrorCode, p.ErrorMessage = c.refuse(req, kerr.TopicAuthorizationFailed)
	p.BaseOffset = -1
	for _, t := range req.Topics {
		answered := kmsg.ProduceResponseTopic{Topic: t.Topic}
		for _, want := range t.Partitions {
			p.Partition = want.Partition
			answered.Partitions = append(answered.Partitions, p)
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return resp
}

// initProducerID gives an idempotent producer an ID, so that it learns the reason when it sends a record.
func (c *conn) initProducerID(req *kmsg.InitProducerIDRequest) kmsg.Response {
	resp := kmsg.NewPtrInitProducerIDResponse()
	if req.TransactionalID != nil {
		resp.ErrorCode, _ = c.refuse(req, kerr.TransactionalIDAuthorizationFailed)
	} else {
		resp.ProducerID = rand.Int64()
	}
	return resp
}

func (c *conn) createTopics(req *kmsg.CreateTopicsRequest) kmsg.Response {
	resp, t := kmsg.NewPtrCreateTopicsResponse(), kmsg.NewCreateTopicsResponseTopic()
	t.ErrorCode, t.ErrorMessage = c.refuse(req, kerr.TopicAuthorizationFailed)
	for _, want := range req.Topics {
		t.Topic = want.Topic
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func (c *conn) deleteTopics(req *kmsg.DeleteTopicsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteTopicsResponse()
	code, message := c.refuse(req, kerr.TopicAuthorizationFailed)
	for _, name := range distinct(req.TopicNames, itself) {
		resp.Topics = append(resp.Topics, kmsg.DeleteTopicsResponseTopic{Topic: &name, ErrorCode: code, ErrorMessage: message})
	}
	return resp
}

func (c *conn) createPartitions(req *kmsg.CreatePartitionsRequest) kmsg.Response {
	resp := kmsg.NewPtrCreatePartitionsResponse()
	code, message := c.refuse(req, kerr.TopicAuthorizationFailed)
	for _, t := range req.Topics {
		resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: code, ErrorMessage: message})
	}
	return resp
}

func (c *conn) deleteRecords(req *kmsg.DeleteRecordsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteRecordsResponse()
	code, _ := c.refuse(req, kerr.TopicAuthorizationFailed)
	for _, t := range req.Topics {
		answered := kmsg.DeleteRecordsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			answered.Partitions = append(answered.Partitions, kmsg.DeleteRecordsResponseTopicPartition{Partition: p.Partition, LowWatermark: -1, ErrorCode: code})
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return resp
}

func (c *conn) alterConfigs(req *kmsg.AlterConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrAlterConfigsResponse()
	code, message := c.refuse(req, kerr.TopicAuthorizationFailed)
	for _, r := range req.Resources {
		resp.Resources = append(resp.Resources, kmsg.AlterConfigsResponseResource{
			ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: code, ErrorMessage: message,
		})
	}
	return resp
}

func (c *conn) incrementalAlterConfigs(req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	code, message := c.refuse(req, kerr.TopicAuthorizationFailed)
	for _, r := range req.Resources {
		resp.Resources = append(resp.Resources, kmsg.IncrementalAlterConfigsResponseResource{
			ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: code, ErrorMessage: message,
		})
	}
	return resp
}

func (c *conn) deleteGroups(req *kmsg.DeleteGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteGroupsResponse()
	code, _ := c.refuse(req, kerr.GroupAuthorizationFailed)
	for _, name := range distinct(req.Groups, itself) {
		resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: name, ErrorCode: code})
	}
	return resp
}

func (c *conn) offsetDelete(req *kmsg.OffsetDeleteRequest) kmsg.Response {
	code, _ := c.refuse(req, kerr.GroupAuthorizationFailed)
	return &kmsg.OffsetDeleteResponse{ErrorCode: code}
}
