package promises

import (
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/test/fixture"
)

// The archives from which the lists are made. Other archives would give other lines.
const (
	listedStore  = "store-1-fc2c6a8-stopped"
	listedMirror = "mirror-1-fc2c6a8-stopped"
)

// source is something to mount.
type source struct {
	name, arguments string
	// topic is a topic with at least ten records in partition 0.
	topic string
}

var (
	storeMount  = source{"store", "--allow-delete " + storeSource, "gzip"}
	brokerMount = source{"broker", "logs", "codec-gzip"}
	mirrorMount = source{"mirror", "mirror", "gzip"}
)

// workDir returns a directory with a store in d1 and d2, a broker's disk in logs, a mirror in mirror, and a log with a
// damaged batch in damaged.
func workDir(t *testing.T) string {
	t.Helper()
	dir := unpack(t, listedStore)
	check(t, os.Rename(fixture.Unpack(t, "logs"), filepath.Join(dir, "logs")))
	check(t, os.Rename(filepath.Join(unpack(t, listedMirror), "mirror"), filepath.Join(dir, "mirror")))
	check(t, os.CopyFS(filepath.Join(dir, "damaged", "gzip-0"), os.DirFS(filepath.Join(dir, "mirror", "gzip-0"))))
	const inFirstBatch = 70
	fixture.EditFile(t, filepath.Join(dir, "damaged", "gzip-0", firstSegment+".log"), fixture.Flip(inFirstBatch))
	return dir
}

// firstSegment is the name of the files of the segment that begins at offset 0.
const firstSegment = "00000000000000000000"
