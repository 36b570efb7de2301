// Package metalog reads the metadata log of a Kafka cluster, and encodes the files from which a new one begins.
package metalog

import (
	"fmt"
	"slices"

	"klogfs/internal/kafka/coordinator"
)

// Image is the metadata of a cluster, without its nodes and leaders (org.apache.kafka.image.MetadataImage).
type Image struct {
	// Topics are by topic ID, and Configs by topic name.
	Topics  map[string]*Topic
	Configs map[string]map[string]string
	// GroupConfigs has the keys that were set for groups, by the name of the group.
	GroupConfigs map[string]map[string]string
	// BrokerConfigs has the keys that were set for running brokers, by node ID. Those for all brokers are under "".
	BrokerConfigs map[string]map[string]string
	// Features has the level of each feature, such as metadata.version.
	Features map[string]int16
	// ACLs are by their IDs, and Quotas by their clients and keys.
	ACLs           map[string]*coordinator.ACLRecord
	Quotas         map[string]*coordinator.QuotaRecord
	SCRAMUsers     map[coordinator.SCRAMUser]*coordinator.SCRAMRecord
	NextProducerID int64
}

// Topic is a topic of an Image. ReplicationFactor is that of partition 0.
type Topic struct {
	Name              string
	Partitions        int32
	ReplicationFactor int
}

// NewImage returns an empty image.
func NewImage() *Image {
	return &Image{
		Topics: map[string]*Topic{}, Configs: map[string]map[string]string{}, Features: map[string]int16{},
		ACLs: map[string]*coordinator.ACLRecord{}, Quotas: map[string]*coordinator.QuotaRecord{},
		SCRAMUsers: map[coordinator.SCRAMUser]*coordinator.SCRAMRecord{}, GroupConfigs: map[string]map[string]string{},
		BrokerConfigs: map[string]map[string]string{},
	}
}

// Apply updates the image with a record, which it may keep. It ignores nil.
func (m *Image) Apply(record coordinator.MetadataRecord) {
	switch r := record.(type) {
	case *coordinator.TopicRecord:
		m.Topics[r.TopicID], m.Configs[r.Name] = &Topic{Name: r.Name}, map[string]string{}
	case *coordinator.RemoveTopicRecord:
		if t := m.Topics[r.TopicID]; t != nil {
			delete(m.Configs, t.Name)
			delete(m.Topics, r.TopicID)
		}
	case *coordinator.PartitionRecord:
		m.assign(r.TopicID, r.PartitionID, r.Replicas)
	case *coordinator.PartitionChangeRecord:
		m.assign(r.TopicID, r.PartitionID, r.Replicas)
	case *coordinator.ConfigRecord:
		m.configure(r)
	case *coordinator.FeatureLevelRecord:
		m.Features[r.Name] = r.FeatureLevel
	case *coordinator.ProducerIDsRecord:
		m.NextProducerID = r.NextProducerID
	case *coordinator.ACLRecord:
		m.ACLs[r.ID] = r
	case *coordinator.RemoveACLRecord:
		delete(m.ACLs, r.ID)
	case *coordinator.QuotaRecord:
		key := quotaKey(r)
		if m.Quotas[key] = r; r.Remove {
			delete(m.Quotas, key)
		}
	case *coordinator.SCRAMRecord:
		m.SCRAMUsers[r.SCRAMUser] = r
	case *coordinator.RemoveSCRAMRecord:
		delete(m.SCRAMUsers, r.SCRAMUser)
	}
}

func (m *Image) assign(topicID string, partition int32, replicas []int32) {
	t := m.Topics[topicID]
	if t == nil {
		return
	}
	t.Partitions = max(t.Partitions, partition+1)
	if partition == 0 && replicas != nil {
		t.ReplicationFactor = len(replicas)
	}
}

func (m *Image) configure(r *coordinator.ConfigRecord) {
	switch r.ResourceType {
	case coordinator.TopicResource:
		setKey(m.Configs, r)
	case coordinator.GroupResource:
		setOrRemove(&m.GroupConfigs, r)
	case coordinator.BrokerResource:
		setOrRemove(&m.BrokerConfigs, r)
	}
}

// setOrRemove is like setKey, but removes a resource that has no keys left.
func setOrRemove(configs *map[string]map[string]string, r *coordinator.ConfigRecord) {
	if *configs == nil {
		*configs = map[string]map[string]string{}
	}
	setKey(*configs, r)
	if len((*configs)[r.ResourceName]) == 0 {
		delete(*configs, r.ResourceName)
	}
}

func setKey(configs map[string]map[string]string, r *coordinator.ConfigRecord) {
	switch {
	case r.Value == nil:
		delete(configs[r.ResourceName], r.Name)
	case configs[r.ResourceName] == nil:
		configs[r.ResourceName] = map[string]string{r.Name: *r.Value}
	default:
		configs[r.ResourceName][r.Name] = *r.Value
	}
}

// quotaKey returns a text that is the same for all records of a quota, in whatever order they name its clients.
func quotaKey(r *coordinator.QuotaRecord) string {
	var clients []string
	for _, e := range r.Entity {
		if e.Name == nil {
			clients = append(clients, e.Type)
		} else {
			clients = append(clients, e.Type+"="+*e.Name)
		}
	}
	slices.Sort(clients)
	return fmt.Sprintf("%q %s", clients, r.Key)
}
