package s3test

import (
	"testing"

	"klogfs/internal/bucket/format"
	"klogfs/internal/test/fixture"
)

// Main is fixture.Main for tests that use a bucket's format with a fake clock. It first starts zstd, whose channels
// would otherwise belong to the first such test.
func Main(m *testing.M) {
	var codec format.Codec
	object, err := codec.SealState(&format.State{Backup: "id"})
	if err == nil {
		_, err = codec.OpenState(0, object)
	}
	if err != nil {
		panic(err)
	}
	fixture.Main(m)
}
