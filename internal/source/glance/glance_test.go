package glance

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

type clusterSource struct{ source.Source }

func (clusterSource) Info() source.Info { return source.Info{Readers: 16} }

// TestEachFitsTieredQueue: the logs that are read at a time fit into a broker's queue for tiered storage.
func TestEachFitsTieredQueue(t *testing.T) {
	const logs, queue = 300, 100
	fixture.Synctest(t, func(t *testing.T) {
		var begun atomic.Int64
		answered := make(chan struct{})
		go Each(clusterSource{}, logs, func(int) {
			begun.Add(1)
			<-answered
		})
		synctest.Wait()
		atOnce := begun.Load()
		close(answered)
		synctest.Wait()
		if atOnce >= queue || begun.Load() != logs {
			t.Errorf("%d of %d logs were read, and %d at a time", begun.Load(), logs, atOnce)
		}
	})
}
