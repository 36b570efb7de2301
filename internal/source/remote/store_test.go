package remote

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
)

// containerCluster answers only at the address that the user knows, not at the one that it advertises.
type containerCluster struct{ *fakeCluster }

func (containerCluster) Seeds() []cluster.Broker {
	return []cluster.Broker{{ID: -1, Address: "host:1"}}
}

func (c containerCluster) MetadataOf(ctx context.Context, b cluster.Broker, names []string) (cluster.Metadata, error) {
	if b.ID >= 0 {
		return cluster.Metadata{}, syscall.ECONNREFUSED
	}
	return c.fakeCluster.MetadataOf(ctx, b, names)
}

func TestWrongAdvertisedListener(t *testing.T) {
	_, err := Open(t.Context(), containerCluster{newFakeCluster()}, source.Options{Timeout: time.Minute})
	if err == nil || !strings.Contains(err.Error(), "advertised.listeners") {
		t.Errorf("Open returned %v", err)
	}
}
