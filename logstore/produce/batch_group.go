package produce

import (
	"context"
	"errors"

	"klogfs/batch"
	"klogfs/logstore/config"
)

// errNotPlain is returned for a batch that only the log itself can check against its producers.
var errNotPlain = errors.New("it has a producer ID, but a cluster takes only batches without one through this file")

// batchGroup has batches without a producer ID that are stored together: with one write to a disk, or in flight to a
// cluster at the same time.
type batchGroup struct {
	*encoder
	config *config.Topic
	budget *batch.Budget
	// ends has the position after each batch in the input.
	ends []int
}

func newBatchGroup(to Encoding, budget *batch.Budget) *batchGroup {
	return &batchGroup{encoder: newEncoder(to.Config, to.Now), config: to.Config, budget: budget}
}

// isFull limits the memory for batches that grow because the topic stores them without compression.
func (g *batchGroup) isFull() bool { return len(g.data) >= batch.KeptBuffer/2 }

// add validates a batch, and adds a copy. end is the position after it in the input.
func (g *batchGroup) add(raw []byte, end int) error {
	d := batch.NewDecoding()
	defer d.Release()
	start := len(g.data)
	b, err := checkProduced(raw, d, g.budget, g.config, &g.rules)
	if err == nil {
		err = g.addProduced(raw, &b, d, g.config)
	}
	if err != nil {
		g.data = g.data[:start]
		return err
	}
	// A broker refuses the offset that a batch has in a segment.
	batch.SetBaseOffset(g.data[start:], 0)
	batch.SetPartitionLeaderEpoch(g.data[start:], -1)
	g.ends = append(g.ends, end)
	return nil
}

// store appends the batches, and returns the position in the input after the last one that was stored.
func (g *batchGroup) store(ctx context.Context, to Log) (int, error) {
	if len(g.batches) == 0 {
		return 0, nil
	}
	done, err := to.StoreBatches(ctx, g.data, g.batches, g.now)
	if err != nil && done == len(g.batches) { // the sync has failed, and the caller must not take that for a success
		done--
	}
	if done == 0 {
		return 0, err
	}
	return g.ends[done-1], err
}
