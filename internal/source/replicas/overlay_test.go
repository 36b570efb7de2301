package replicas

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
)

func TestOverlayHasALimit(t *testing.T) {
	o := newOverlay()
	o.limit = 100 << 10
	commit := func(group, metadata int) error {
		commits := map[naming.TopicPartition]groups.Committed{p0: {Metadata: strings.Repeat("m", metadata)}}
		return o.commit(fmt.Sprint("g", group), &source.Catalog{}, commits)
	}
	fill := func(metadata int) (n int) {
		for n < 1000 && commit(n, metadata) == nil {
			n++
		}
		return n
	}
	all := fill(0)
	if err := commit(all, 0); all < 100 || !errors.Is(err, coordinator.ErrNoRoom) {
		t.Fatalf("after %d groups: %v", all, err)
	}
	if grown := fill(4000); grown == 0 || grown > 10 {
		t.Errorf("%d of %d groups have got long metadata", grown, all)
	}
	if err := errors.Join(commit(0, 4000), commit(all-1, coordinator.ShortMetadata)); err != nil {
		t.Errorf("existing offsets: %v", err)
	}
}
