package serve

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/location"
	"klogfs/internal/base/space"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
)

var onlyNode = []int32{nodeID}

func (c *conn) metadata(req *kmsg.MetadataRequest) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	resp.Brokers = []kmsg.MetadataResponseBroker{{NodeID: nodeID, Host: c.Host, Port: c.Port}}
	resp.ControllerID, resp.ClusterID = nodeID, new(c.source.Info().ClusterID)
	if req.Topics == nil || req.Version == 0 && len(req.Topics) == 0 {
		for _, t := range c.source.Catalog(true).Topics {
			resp.Topics = append(resp.Topics, describeTopic(t))
		}
		return resp
	}
	topics := c.source.Catalog(false)
	find := func(want kmsg.MetadataRequestTopic) *source.StoredTopic {
		if want.TopicID != [16]byte{} {
			return topics.ByID[want.TopicID]
		}
		return topics.ByName[text(want.Topic)]
	}
	if slices.ContainsFunc(req.Topics, func(want kmsg.MetadataRequestTopic) bool { return find(want) == nil }) {
		topics = c.source.Catalog(true)
	}
	described := map[*source.StoredTopic]bool{}
	for _, want := range whileWanted(c, req.Topics) {
		if t := find(want); t == nil {
			resp.Topics = append(resp.Topics, c.unknownTopic(want))
		} else if !described[t] {
			resp.Topics, described[t] = append(resp.Topics, describeTopic(t)), true
		}
	}
	return resp
}

func (c *conn) unknownTopic(want kmsg.MetadataRequestTopic) kmsg.MetadataResponseTopic {
	t := kmsg.NewMetadataResponseTopic()
	t.Topic, t.TopicID, t.ErrorCode = new(text(want.Topic)), want.TopicID, kerr.UnknownTopicOrPartition.Code
	if want.TopicID != [16]byte{} {
		t.ErrorCode = kerr.UnknownTopicID.Code
	} else if layout.ValidateTopic(*t.Topic) != nil || c.writer != nil && errors.Is(c.writer.CheckNewTopic(*t.Topic, nil), layout.ErrInvalidTopic) {
		t.ErrorCode = kerr.InvalidTopicException.Code
	}
	return t
}

func describeTopic(t *source.StoredTopic) kmsg.MetadataResponseTopic {
	described := kmsg.NewMetadataResponseTopic()
	described.Topic, described.TopicID = &t.Name, t.ID
	described.IsInternal = coordinator.IsStateTopic(t.Name)
	described.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(t.Logs))
	for i := range t.Logs {
		described.Partitions[i] = describePartition(t, i)
	}
	return described
}

// describePartition describes a partition. It has no leader if the disks lack it, or if it can't be read.
func describePartition(t *source.StoredTopic, number int) kmsg.MetadataResponseTopicPartition {
	state, err := stateOf(t.Logs[number], -1, false)
	if err != nil {
		return kmsg.MetadataResponseTopicPartition{
			ErrorCode: kerr.LeaderNotAvailable.Code, Partition: int32(number), Leader: -1, LeaderEpoch: -1,
			Replicas: onlyNode, OfflineReplicas: onlyNode,
		}
	}
	return kmsg.MetadataResponseTopicPartition{
		Partition: int32(number), Leader: nodeID, LeaderEpoch: state.Epoch, Replicas: onlyNode, ISR: onlyNode,
	}
}

// findLog returns the log of a partition. The topic may be nil.
func findLog(t *source.StoredTopic, partition int32) (source.StoredLog, error) {
	switch {
	case t == nil || partition < 0 || int(partition) >= len(t.Logs):
		return nil, kerr.UnknownTopicOrPartition
	case t.Logs[partition] == nil:
		return nil, kerr.NotLeaderForPartition
	}
	return t.Logs[partition], nil
}

// stateOf returns the state of a log, which may be nil, for a client that knows a leader epoch.
func stateOf(log source.StoredLog, epoch int32, fresh bool) (source.LogState, error) {
	if log == nil {
		return source.LogState{}, kerr.NotLeaderForPartition
	}
	state, err := log.State(fresh)
	if err == nil {
		err = checkEpoch(epoch, state)
	}
	return state, err
}

// checkEpoch makes a client get new metadata if it has another leader epoch. With −1, it has none.
func checkEpoch(epoch int32, state source.LogState) error {
	switch {
	case epoch < 0 || epoch == state.Epoch:
		return nil
	case epoch < state.Epoch:
		return kerr.FencedLeaderEpoch
	}
	return kerr.UnknownLeaderEpoch
}

func (c *conn) describeCluster(req *kmsg.DescribeClusterRequest) kmsg.Response {
	const ofBrokers, ofControllers = 1, 2
	switch {
	case req.Version == 0 || req.EndpointType == ofBrokers:
	case req.EndpointType == ofControllers:
		return c.refuseAll(req, refuse(kerr.MismatchedEndpointType, "klogfs serve is no controller: use --bootstrap-server"))
	default:
		return c.refuseAll(req, refuse(kerr.UnsupportedEndpointType, "%d is not a type of endpoint", req.EndpointType))
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.ClusterID, resp.ControllerID = c.source.Info().ClusterID, nodeID
	resp.Brokers = []kmsg.DescribeClusterResponseBroker{{NodeID: nodeID, Host: c.Host, Port: c.Port}}
	return resp
}

func (c *conn) describeLogDirs(req *kmsg.DescribeLogDirsRequest) kmsg.Response {
	wanted := map[naming.TopicPartition]bool{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			wanted[naming.TopicPartition{Topic: t.Topic, Partition: p}] = true
		}
	}
	resp, paths := kmsg.NewPtrDescribeLogDirsResponse(), c.source.Info().LogDirs
	for _, path := range paths {
		dir := kmsg.NewDescribeLogDirsResponseDir()
		dir.Dir = location.Show(path)
		if size, err := space.Of(path); err == nil { // otherwise they are unknown
			dir.TotalBytes, dir.UsableBytes = size.Total, size.Free
		}
		resp.Dirs = append(resp.Dirs, dir)
	}
	for _, t := range c.source.Catalog(false).Topics {
		for i, log := range t.Logs {
			if req.Topics != nil && !wanted[naming.TopicPartition{Topic: t.Name, Partition: int32(i)}] {
				continue
			}
			if _, err := stateOf(log, -1, false); err != nil {
				continue
			}
			usage := log.Usage()
			dir := &resp.Dirs[slices.Index(paths, usage.LogDir)]
			if n := len(dir.Topics); n == 0 || dir.Topics[n-1].Topic != t.Name {
				dir.Topics = append(dir.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: t.Name})
			}
			last := &dir.Topics[len(dir.Topics)-1]
			last.Partitions = append(last.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(i), Size: usage.Bytes})
		}
	}
	return resp
}
