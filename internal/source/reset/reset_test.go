package reset

import (
	"context"
	"errors"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
)

// broker is a cluster in which the group "busy" has members.
type broker struct{ source.Source }

func (broker) CommitOffsets(_ context.Context, group string, _ map[naming.TopicPartition]int64) error {
	if group == "busy" {
		return source.ErrActiveGroup
	}
	return nil
}

func TestCommitNamesCommittedGroups(t *testing.T) {
	offsets := map[naming.TopicPartition]int64{{Topic: "t"}: 1}
	p := Plan{Source: broker{}, Offsets: map[string]map[naming.TopicPartition]int64{"a": offsets, "b": {}, "busy": offsets, "c": offsets}}
	err := p.Commit(t.Context())
	if !errors.Is(err, source.ErrActiveGroup) || !strings.HasSuffix(err.Error(), `already committed: ["a"]`) {
		t.Errorf("got %v", err)
	}
}
