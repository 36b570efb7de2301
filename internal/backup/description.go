package backup

import "klogfs/internal/kafka/cluster"

// Description is the content of layout.ClusterFile.
type Description struct {
	ClusterID string `json:"clusterId"`
	cluster.Settings
	Topics map[string]TopicDescription `json:"topics"`
	// Outdated has the reasons why some of the other fields couldn't be read the last time, by their names.
	Outdated map[string]string `json:"outdated,omitempty"`
}

// TopicDescription describes a topic as the cluster has it.
type TopicDescription struct {
	ID                string `json:"topicId"`
	Partitions        int    `json:"partitions"`
	ReplicationFactor int    `json:"replicationFactor"`
	// Config has the keys that were set for the topic. It is nil if they have never been read.
	Config map[string]string `json:"config"`
}

// TopicsField is the name of Description.Topics in Outdated.
const TopicsField = "topics"
