package coordinator

import "fmt"

// TopicChangeKind is the type of a record of __cluster_metadata.
type TopicChangeKind int

// The records that tell which partitions exist, and where.
const (
	TopicCreated     TopicChangeKind = 2
	PartitionCreated TopicChangeKind = 3
	PartitionChanged TopicChangeKind = 5
	TopicRemoved     TopicChangeKind = 9
)

// TopicChange has the first fields of such a record, which are the same in all its versions. Kind is 0 for other records.
type TopicChange struct {
	Kind    TopicChangeKind
	TopicID [16]byte
	// Name is set for TopicCreated.
	Name      string
	Partition int32
	// Replicas is set for PartitionCreated.
	Replicas []int32
	// Adding has the brokers to which the partition is being moved. It is nil if they stay the same.
	Adding []int32
}

// ParseTopicChange decodes the value of a record of __cluster_metadata. Unlike ParseMetadata, it doesn't go through JSON, so
// a command that reads one topic can afford it for all partitions of a cluster.
func ParseTopicChange(value []byte) (TopicChange, error) {
	r := reader{b: value}
	frame, typ, version := r.uvarint(), r.uvarint(), r.uvarint()
	if r.bad || frame != metadataFrame {
		return TopicChange{}, nil
	}
	c := TopicChange{Kind: TopicChangeKind(typ)}
	switch c.Kind {
	case TopicCreated:
		c.Name = string(r.take(r.uvarint() - 1))
	case PartitionCreated, PartitionChanged:
		c.Partition = int32(r.int(4, false))
	case TopicRemoved:
	default:
		return TopicChange{}, nil
	}
	copy(c.TopicID[:], r.take(len(c.TopicID)))
	if c.Kind == PartitionCreated {
		c.Replicas = r.brokers()
		r.brokers() // in sync
		r.brokers() // being removed
		c.Adding = r.brokers()
	}
	if c.Kind == PartitionChanged {
		c.Adding = r.addingReplicas()
	}
	if r.bad {
		return TopicChange{}, fmt.Errorf("can't decode %s_RECORD of version %d", clusterTypes[typ], version)
	}
	return c, nil
}

// brokers decodes a compact array of node IDs. It returns nil for null.
func (r *reader) brokers() []int32 {
	n := r.uvarint() - 1
	if n < 0 {
		return nil
	}
	ids := []int32{}
	for len(ids) < n && !r.bad {
		ids = append(ids, int32(r.int(4, false)))
	}
	return ids
}

// addingReplicas decodes the tagged fields of a PARTITION_CHANGE_RECORD.
func (r *reader) addingReplicas() []int32 {
	const addingTag = 4
	for fields := r.uvarint(); fields > 0 && !r.bad; fields-- {
		tag, size := r.uvarint(), r.uvarint()
		if tag == addingTag {
			return r.brokers()
		}
		r.take(size)
	}
	return nil
}
