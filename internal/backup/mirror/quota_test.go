package mirror

import (
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/quota"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

func (c *fakeCluster) Quotas() quota.List {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.quotas)
}

// TestQuota: a quota is in the status, but is no problem, and a single run outlasts it.
func TestQuota(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("orders")
		w.quotas = quota.List{{Name: "consumer_byte_rate", Applies: true}}
		w.throttled = true
		w.opts.Once = true
		w.opts.Timeout = 5 * time.Second
		w.start()
		w.pass(4 * w.opts.Timeout)
		var s status.Status
		w.m.readJSON(layout.MirrorStatusFile, &s)
		if !s.Running || !slices.Equal(s.Quotas, w.Quotas()) || len(s.Problems) > 0 {
			t.Errorf("got %+v, want a running mirror with the quota and no problem", s.Summary)
		}
		m := w.m
		w.change(func() { w.throttled = false })
		w.must(w.wait())
		m.readJSON(layout.MirrorStatusFile, &s)
		if len(s.Quotas) != 1 || s.Quotas[0].Applies {
			t.Errorf("after the end, got %+v, want a quota that doesn't apply", s.Quotas)
		}
		if strings.Contains(w.log.String(), "can't copy") {
			t.Error("the quota was logged as a problem")
		}
	})
}

func (*fakeCluster) Connect(cluster.Broker, int) {}

func (*fakeCluster) TakeListing() *cluster.Listing { return nil }
