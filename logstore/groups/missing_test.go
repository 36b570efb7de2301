package groups

import (
	"errors"
	"fmt"
	"testing"

	"klogfs/internal/kafka/coordinator"
)

// A disk with each third of 50 partitions seems to be one of 49, unless metadata tells. Still no group on another disk passes.
func TestCheckMissing(t *testing.T) {
	var missing []int32
	for number := range int32(50) {
		if number%3 != 0 {
			missing = append(missing, number)
		}
	}
	for i := range 500 {
		group := fmt.Sprint("g", i)
		isElsewhere := coordinator.PartitionFor(group, 50)%3 != 0
		if err := CheckMissing(group, missing, 50, true); errors.Is(err, ErrMissingCommits) != isElsewhere {
			t.Errorf("%s, with metadata: got %v", group, err)
		}
		if err := CheckMissing(group, missing[:len(missing)-1], 49, false); isElsewhere && err == nil {
			t.Errorf("%s passes without metadata", group)
		}
		if err := CheckMissing(group, nil, 3, false); err != nil {
			t.Errorf("%s, with all partitions: got %v", group, err)
		}
	}
}
