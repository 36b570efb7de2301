package remote

import (
	"slices"
	"testing"
	"time"

	"klogfs/internal/kafka/quota"
	"klogfs/internal/source"
)

func (*fakeCluster) Quotas() quota.List { return nil }

type limitedCluster struct {
	*fakeCluster
	quotas quota.List
}

func (c limitedCluster) Quotas() quota.List { return c.quotas }

// TestStatusHasQuotas: the status of a mount has the quotas of its client, and they are no error.
func TestStatusHasQuotas(t *testing.T) {
	quotas := quota.List{{Name: "consumer_byte_rate", Broker: "fake:1", Applies: true, WaitedSeconds: 2}}
	s, err := Open(t.Context(), limitedCluster{newFakeCluster(), quotas}, source.Options{Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	st := s.status()
	if !slices.Equal(st.Quotas, quotas) || st.Error != "" {
		t.Errorf("got %+v, want %v and no error", st, quotas)
	}
}
