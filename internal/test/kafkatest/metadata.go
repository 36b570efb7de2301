package kafkatest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// metadata is a broker's view of its cluster, as kcat prints it.
type metadata struct {
	Brokers []brokerID
	Topics  []struct {
		Topic      string
		Partitions []struct {
			Leader         int
			Replicas, ISRs []brokerID
		}
	}
}

type brokerID struct{ ID int32 }

func fetchMetadata(ctx context.Context, addr string) (*metadata, error) {
	out, stderr, err := run(ctx, "kcat", "-L", "-J", "-m", "2", "-b", addr)
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, stderr)
	}
	var m metadata
	if err := json.Unmarshal(out, &m); err != nil {
		return nil, fmt.Errorf("parse metadata: %w", err)
	}
	return &m, nil
}

// checkLeaders returns nil if there is a broker and all partitions have a leader.
func (m *metadata) checkLeaders() error {
	if len(m.Brokers) == 0 {
		return errors.New("no broker in the metadata")
	}
	for _, t := range m.Topics {
		for i, p := range t.Partitions {
			if p.Leader < 0 {
				return fmt.Errorf("%s-%d has no leader", t.Topic, i)
			}
		}
	}
	return nil
}

// checkListed returns nil if a broker has joined the cluster.
func (m *metadata) checkListed(id int32) error {
	if !slices.Contains(m.Brokers, brokerID{id}) {
		return fmt.Errorf("broker %d is not in the metadata", id)
	}
	return nil
}

// checkInSync returns nil if all nodes of a Cluster have joined it, and all replicas are in sync.
func (m *metadata) checkInSync() error {
	if len(m.Brokers) != ClusterSize {
		return fmt.Errorf("%d brokers in the metadata, want %d", len(m.Brokers), ClusterSize)
	}
	for _, t := range m.Topics {
		for i, p := range t.Partitions {
			if len(p.ISRs) < len(p.Replicas) {
				return fmt.Errorf("%s-%d has %d of %d replicas in sync", t.Topic, i, len(p.ISRs), len(p.Replicas))
			}
		}
	}
	return m.checkLeaders()
}
