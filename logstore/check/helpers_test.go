package check

import (
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

// newBatch returns a record batch with one record.
func newBatch(t *testing.T, offset int64, key, value []byte, opts batch.BuilderOptions) []byte {
	t.Helper()
	return testbatch.At(t, offset, opts, func(b *batch.Builder) { b.Append(1000+offset, key, value, nil) })
}
