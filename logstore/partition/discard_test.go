package partition

import (
	"errors"
	"fmt"
	"testing"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// TestEmptyBatchOfTooManyOffsets checks that a wrong base offset doesn't lead to a batch that
// covers a huge gap.
func TestEmptyBatchOfTooManyOffsets(t *testing.T) {
	if b, err := emptyBatch(5, 1<<40, 0); !errors.Is(err, txn.ErrInvalidBatch) {
		t.Errorf("%d bytes, %v", len(b), err)
	}
}

func TestEmptyBatchesEndWithTheirEpochs(t *testing.T) {
	all, err := emptyBatches(3, 9, []layout.Epoch{{Epoch: 1}, {Epoch: 2, StartOffset: 5}, {Epoch: 3, StartOffset: 9}})
	got := ""
	for h := range batch.All(all) {
		got += fmt.Sprintf("%d to %d in %d; ", h.BaseOffset, h.LastOffset(), h.PartitionLeaderEpoch)
	}
	if want := "3 to 4 in 1; 5 to 8 in 2; "; got != want || err != nil {
		t.Errorf("got %q, want %q: %v", got, want, err)
	}
}
