package remote

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
)

// denying is a fakeCluster that lists three groups, but denies the offsets of one.
type denying struct {
	*fakeCluster
	denials int
}

func (*denying) Groups(context.Context) ([]string, error) { return []string{"a", "secret", "z"}, nil }

func (c *denying) Commits(_ context.Context, names ...string) (map[string]map[naming.TopicPartition]cluster.Commit, error) {
	if slices.Contains(names, "secret") {
		c.denials++
		return nil, cluster.ErrDenied
	}
	all := map[string]map[naming.TopicPartition]cluster.Commit{}
	for _, name := range names {
		all[name] = map[naming.TopicPartition]cluster.Commit{{Topic: "t"}: {Offset: 7}}
	}
	return all, nil
}

func TestDeniedGroupHidesNoOthers(t *testing.T) {
	c := &denying{fakeCluster: newFakeCluster()}
	s, err := Open(t.Context(), c, source.Options{Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 3 {
		offsets, err := s.groupOffsets(t.Context())
		if names := slices.Sorted(maps.Keys(offsets)); !errors.Is(err, source.ErrDenied) || !slices.Equal(names, []string{"a", "z"}) {
			t.Errorf("got %v, %v", offsets, err)
		}
	}
	if c.denials != 2 {
		t.Errorf("%d requests were denied, want 2: one for all groups, and one for that group", c.denials)
	}
}
