package interop

import (
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// offsetsTopic has the offsets that consumer groups have committed.
const offsetsTopic = "__consumer_offsets"

// TestMirrorOfCluster runs klogfs mirror with a cluster of three nodes. The subtests share the
// cluster, but each has its own topics and can run alone.
func TestMirrorOfCluster(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "cmp")
	nodes := kafkatest.Require(t).NewCluster(t, map[string]string{
		"offsets.topic.num.partitions":    "3",
		"log.segment.bytes":               "1048576",
		"log.cleaner.backoff.ms":          "500",
		"log.retention.check.interval.ms": "500",
		"log.initial.task.delay.ms":       "500",
	}, "--feature", "eligible.leader.replicas.version=0") // so that an election can be unclean
	for _, test := range []struct {
		name string
		run  func(*testing.T, *testCluster)
	}{
		{"Kills", testMirrorKills},
		{"UncleanElection", testMirrorUncleanElection},
		{"WithheldRecords", testMirrorWithheldRecords},
		{"AddedPartitions", testMirrorAddedPartitions},
		{"ChangedConfig", testMirrorChangedConfig},
		{"DeletedTopics", testMirrorDeletedTopics},
		{"MissedOffsets", testMirrorMissedOffsets},
		{"EarlyDeletions", testMirrorEarlyDeletions},
		{"KeepForever", testMirrorKeepForever},
		{"Lag", testMirrorLag},
		{"Verdict", testMirrorVerdict},
		{"Bucket", testMirrorIntoBucket},
		{"FullDisk", testMirrorFullDisk},
		{"WrongDirectory", testMirrorWrongDirectory},
		{"ManyPartitions", testMirrorManyPartitions}, // last, because it slows the cluster down
	} {
		t.Run(test.name, func(t *testing.T) {
			nodes.In(t).Start() // a subtest may leave a node killed
			test.run(t, &testCluster{nodes.In(t), newKafkaClient(t, nodes.Addrs()...)})
		})
	}
}

// testCluster is a running cluster and a client for it.
type testCluster struct {
	*kafkatest.Cluster
	*kafkaClient
}
