package config

import (
	"testing"

	"klogfs/batch"
)

func TestDeprecatedGet(t *testing.T) {
	server := Server{"log.retention.ms": "5", "log.segment.bytes": "100"}
	topic := map[string]string{"segment.bytes": "200", "min.insync.replicas": "2", "cleanup.policy": "delete, compact"}
	c := NewTopic(server, topic, batch.CodecZstd)
	for key, want := range map[string]string{
		"segment.bytes": "200", "retention.ms": "5", "min.insync.replicas": "2", "cleanup.policy": "delete, compact",
		"compression.type": "producer", "unclean.leader.election.enable": "false", "nope": "",
	} {
		if got := c.Get(key); got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
		if got := (Topic{}).Get(key); got != "" {
			t.Errorf("%s of the zero value is %q", key, got)
		}
	}
	if c != NewTopic(server, topic, batch.CodecZstd) {
		t.Error("the same settings give configurations that aren't equal")
	}
}
