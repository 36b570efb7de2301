package activity

import (
	"time"

	"klogfs/internal/kafka/naming"
)

// Endpoint is the state of klogfs serve.
type Endpoint struct {
	// Connections is the number of open connections.
	Connections int `json:"connections"`
	// SentBytes counts the bytes of all responses since the start.
	SentBytes int64 `json:"sentBytes"`
	// Groups has the consumer groups with members, sorted by name.
	Groups []Group `json:"groups"`
	// Started tells processes apart.
	Started time.Time `json:"started"`
}

// Group is a consumer group with members.
type Group struct {
	Name       string `json:"name"`
	State      string `json:"state"`
	Generation int32  `json:"generation"`
	Members    int    `json:"members"`
}

// Served is what klogfs serve tells klogfs top.
type Served struct {
	Endpoint
	// Fetched has what clients have fetched from each partition, by its name. It lacks those that nobody has read.
	Fetched map[string]Traffic `json:"fetched"`
	// Damaged has the number of damaged batches for the partitions that have any.
	Damaged map[string]int `json:"damaged"`
}

// Traffic counts offsets, and the bytes of their batches.
type Traffic struct {
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"`
}

// AddTo makes a sample of the endpoint as a cluster show what it sends.
func (s *Served) AddTo(sample *Sample) {
	sample.Kind, sample.Endpoint = Serve, &s.Endpoint
	for i := range sample.Partitions {
		p := &sample.Partitions[i]
		name := naming.TopicPartition{Topic: p.Topic, Partition: p.Number}.String()
		p.ReadRecords, p.ReadBytes, p.CorruptBatches = s.Fetched[name].Records, s.Fetched[name].Bytes, s.Damaged[name]
	}
}
