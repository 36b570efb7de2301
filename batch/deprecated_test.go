package batch_test

import (
	"bytes"
	"errors"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

func TestDeprecatedGoOn(t *testing.T) {
	log := testbatch.Values(t, 5, 1000, "a")
	for next, want := range map[int64]error{5: nil, 6: batch.ErrOffsetOrder} {
		s := batch.NewScanner(bytes.NewReader(log), 0, int64(len(log)))
		s.GoOn(next)
		if found := s.Next(); found != (want == nil) || !errors.Is(s.Err(), want) {
			t.Errorf("offset 5 after GoOn(%d): found %t, error %v, want %v", next, found, s.Err(), want)
		}
	}
}
