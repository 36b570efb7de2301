package backup_test

import (
	"maps"
	"testing"

	"klogfs/internal/backup"
	"klogfs/logstore/inventory"
	"klogfs/logstore/metalog"
)

// A topic on a broker's disk inherits an empty cleanup.policy that was set for all running brokers.
func TestInheritedEmptyPolicy(t *testing.T) {
	c := backup.Contents{Cluster: metalog.NewImage()}
	c.Cluster.BrokerConfigs[""] = map[string]string{"log.cleanup.policy": ""}
	for want, own := range map[string]map[string]string{"": nil, "delete": {"cleanup.policy": "delete"}} {
		got := c.Settings(&inventory.Topic{Origin: inventory.FromMetadata, Config: own})
		if !maps.Equal(got, map[string]string{"cleanup.policy": want}) {
			t.Errorf("got %v, want the policy %q", got, want)
		}
	}
}
