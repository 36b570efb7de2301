package coordinator

import (
	"encoding/binary"
	"fmt"
	"math"
)

// MetadataRecord is a pointer to one of the records of __cluster_metadata in this file
// (org.apache.kafka.common.metadata). They have only the fields that klogfs needs. IDs are UUIDs in Kafka's text form.
type MetadataRecord interface {
	// kind returns the record's type, and the version to encode.
	kind() (typ, version int16)
}

// TopicRecord creates a topic, which has no configuration yet.
type TopicRecord struct {
	Name    string `json:"name"`
	TopicID string `json:"topicId"`
}

// RemoveTopicRecord deletes a topic.
type RemoveTopicRecord struct {
	TopicID string `json:"topicId"`
}

// PartitionRecord creates a partition.
type PartitionRecord struct {
	PartitionID    int32   `json:"partitionId"`
	TopicID        string  `json:"topicId"`
	Replicas       []int32 `json:"replicas"`
	ISR            []int32 `json:"isr"`
	Leader         int32   `json:"leader"`
	LeaderEpoch    int32   `json:"leaderEpoch"`
	PartitionEpoch int32   `json:"partitionEpoch"`
	// Directories has the directory.id of each replica. It must be nil before metadata.version 3.7-IV2.
	Directories []string `json:"directories"`
}

// PartitionChangeRecord changes a partition. Replicas is nil if they stay the same.
type PartitionChangeRecord struct {
	PartitionID int32   `json:"partitionId"`
	TopicID     string  `json:"topicId"`
	Replicas    []int32 `json:"replicas"`
}

// The values of ResourceType in a ConfigRecord (org.apache.kafka.common.config.ConfigResource).
const (
	TopicResource  = 2
	BrokerResource = 4
	GroupResource  = 32
)

// ConfigRecord sets a key of a configuration, or deletes it if Value is nil.
type ConfigRecord struct {
	ResourceType int8    `json:"resourceType"`
	ResourceName string  `json:"resourceName"`
	Name         string  `json:"name"`
	Value        *string `json:"value"`
}

// FeatureLevelRecord sets the level of a feature, such as metadata.version.
type FeatureLevelRecord struct {
	Name         string `json:"name"`
	FeatureLevel int16  `json:"featureLevel"`
}

// ProducerIDsRecord says which producer ID the controller assigns next.
type ProducerIDsRecord struct {
	BrokerID       int32 `json:"brokerId"`
	BrokerEpoch    int64 `json:"brokerEpoch"`
	NextProducerID int64 `json:"nextProducerId"`
}

// ACLRecord creates an ACL. The numbers are those of Kafka's protocol.
type ACLRecord struct {
	ID             string `json:"id"`
	ResourceType   int8   `json:"resourceType"`
	ResourceName   string `json:"resourceName"`
	PatternType    int8   `json:"patternType"`
	Principal      string `json:"principal"`
	Host           string `json:"host"`
	Operation      int8   `json:"operation"`
	PermissionType int8   `json:"permissionType"`
}

// RemoveACLRecord deletes an ACL.
type RemoveACLRecord struct {
	ID string `json:"id"`
}

// QuotaRecord sets or removes one quota of some clients.
type QuotaRecord struct {
	Entity []QuotaEntity `json:"entity"`
	Key    string        `json:"key"`
	Value  float64       `json:"value"`
	Remove bool          `json:"remove"`
}

// QuotaEntity selects clients by user, client-id or ip. A nil Name means the default.
type QuotaEntity struct {
	Type string  `json:"entityType"`
	Name *string `json:"entityName"`
}

// SCRAMUser is a user with a mechanism: 1 for SCRAM-SHA-256, 2 for SCRAM-SHA-512.
type SCRAMUser struct {
	Name      string `json:"name"`
	Mechanism int8   `json:"mechanism"`
}

// SCRAMRecord sets the credentials of a user (RFC 5802).
type SCRAMRecord struct {
	SCRAMUser
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"storedKey"`
	ServerKey  []byte `json:"serverKey"`
	Iterations int32  `json:"iterations"`
}

// RemoveSCRAMRecord deletes the credentials of a user.
type RemoveSCRAMRecord struct{ SCRAMUser }

func (*TopicRecord) kind() (int16, int16)           { return 2, 0 }
func (*ConfigRecord) kind() (int16, int16)          { return 4, 0 }
func (*PartitionChangeRecord) kind() (int16, int16) { return 5, 0 }
func (*RemoveTopicRecord) kind() (int16, int16)     { return 9, 0 }
func (*SCRAMRecord) kind() (int16, int16)           { return 11, 0 }
func (*FeatureLevelRecord) kind() (int16, int16)    { return 12, 0 }
func (*QuotaRecord) kind() (int16, int16)           { return 14, 0 }
func (*ProducerIDsRecord) kind() (int16, int16)     { return 15, 0 }
func (*ACLRecord) kind() (int16, int16)             { return 18, 0 }
func (*RemoveACLRecord) kind() (int16, int16)       { return 19, 0 }
func (*RemoveSCRAMRecord) kind() (int16, int16)     { return 22, 0 }

func (r *PartitionRecord) kind() (int16, int16) {
	if r.Directories == nil {
		return 3, 0
	}
	return 3, 1
}

// newMetadata returns an empty record of a type, or nil if this file has none.
func newMetadata(typ int) MetadataRecord {
	for _, r := range []MetadataRecord{
		&TopicRecord{}, &PartitionRecord{}, &ConfigRecord{}, &PartitionChangeRecord{}, &RemoveTopicRecord{}, &SCRAMRecord{},
		&FeatureLevelRecord{}, &QuotaRecord{}, &ProducerIDsRecord{}, &ACLRecord{}, &RemoveACLRecord{}, &RemoveSCRAMRecord{},
	} {
		if t, _ := r.kind(); int(t) == typ {
			return r
		}
	}
	return nil
}

const (
	// metadataFrame is the first number of each value (AbstractApiMessageSerde).
	metadataFrame = 1
	// noOpRecord is the type of nearly all records: a controller writes two each second.
	noOpRecord = 20
)

// ParseMetadata decodes the value of a record of __cluster_metadata. The record is nil if it has another type than
// those in this file. ParseMetadata returns an error if it has one of them, but can't be decoded.
func ParseMetadata(value []byte) (MetadataRecord, error) {
	r := reader{b: value}
	frame, typ, version := r.uvarint(), r.uvarint(), r.uvarint()
	if r.bad || frame != metadataFrame || typ == noOpRecord {
		return nil, nil
	}
	record := newMetadata(typ)
	if record != nil && (version > math.MaxInt16 || !unmarshal(recordKind{cluster, int16(typ), true, int16(version)}, r.b, record)) {
		return nil, fmt.Errorf("can't decode %s_RECORD of version %d", clusterTypes[typ], version)
	}
	return record, nil
}

// EncodeMetadata returns the value of a record of __cluster_metadata.
func EncodeMetadata(record MetadataRecord) ([]byte, error) {
	typ, version := record.kind()
	b := binary.AppendUvarint(binary.AppendUvarint([]byte{metadataFrame}, uint64(typ)), uint64(version))
	b, err := marshal(b, recordKind{cluster, typ, true, version}, record)
	if err != nil {
		return nil, fmt.Errorf("encode %s_RECORD: %w", clusterTypes[typ], err)
	}
	return b, nil
}
