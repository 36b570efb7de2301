package testbatch

import (
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

// Broker creates the log directory of a broker. It has a partition p-0 with these segments, by base
// offset.
func Broker(tb testing.TB, segments map[int64][]byte) string {
	tb.Helper()
	dir := tb.TempDir()
	fixture.WriteFile(tb, filepath.Join(dir, layout.MetaPropertiesFile), []byte("version=1\ncluster.id=x\nnode.id=1\n"))
	fixture.MkdirAll(tb, filepath.Join(dir, "p-0"))
	for base, log := range segments {
		fixture.WriteFile(tb, filepath.Join(dir, "p-0", layout.SegmentFile(base, layout.SuffixLog)), log)
	}
	return dir
}
