package search_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/view"
)

// brokerDir is the log directory of a broker that creates and deletes the partition t-0.
type brokerDir struct {
	t    *testing.T
	path string
}

func (d brokerDir) create() {
	fixture.WriteFile(d.t, segmentPath(d.path, newLog(0), 0), nil)
}

func (d brokerDir) name(topicID string) {
	fixture.WriteFile(d.t, filepath.Join(d.path, "t-0", layout.PartitionMetadataFile), layout.EncodePartitionMetadata(topicID))
}

// write sets all records of the partition.
func (d brokerDir) write(records int, value string) {
	fixture.WriteFile(d.t, segmentPath(d.path, newLog(0), 0), slices.Concat(evenLog(d.t, 0, records, 1, 0, value).segments[0]...))
}

func (d brokerDir) remove() {
	must(d.t, os.Rename(filepath.Join(d.path, "t-0"), filepath.Join(d.t.TempDir(), "deleted")))
}

func (d brokerDir) recreate(topicID string) {
	d.remove()
	fixture.MkdirAll(d.t, filepath.Join(d.path, "t-0"))
	d.create()
	d.name(topicID)
}

// lateDisk hides the changes of a log directory from a store, as a mount does for some seconds.
type lateDisk struct {
	disk.OS
	dir string
}

func (d lateDisk) Stat(name string) (disk.Info, error) {
	info, err := d.OS.Stat(name)
	if err != nil && filepath.Base(name) == "t-0" { // the kernel still has it in its cache
		return disk.Info{Name: "t-0", Kind: disk.KindDir, ModTime: time.Now()}, nil
	}
	if name == d.dir {
		info.ModTime = time.Unix(1, 1)
	}
	return info, err
}

func TestFollowBrokersDir(t *testing.T) {
	const idA, idB = "AAAAAAAAAAAAAAAAAAAACg", "AAAAAAAAAAAAAAAAAAAACw"
	for _, c := range []struct {
		name    string
		steps   []func(brokerDir)
		want    string
		reports []string
	}{
		{"created again", []func(brokerDir){
			func(d brokerDir) { d.name(idA); d.write(2, "a") },
			func(d brokerDir) { d.recreate(idB); d.write(3, "b") },
		}, "a a b b b", nil},
		{"named by an upgrade", []func(brokerDir){
			func(d brokerDir) { d.write(2, "a") },
			func(d brokerDir) { d.name(idA); d.write(3, "a") },
		}, "a a a", nil},
		{"deleted", []func(brokerDir){
			func(d brokerDir) { d.name(idA); d.write(2, "a") },
			brokerDir.remove,
		}, "a a", []string{"deleted"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := brokerDir{t, writeDir(t)}
			fixture.MkdirAll(t, filepath.Join(d.path, "t-0"))
			d.create()
			steps := []func(){nil}
			for _, step := range c.steps {
				steps = append(steps, func() { step(d) }, nil, nil)
			}
			src := openDirs(t, d.path, logstore.Options{Disk: lateDisk{dir: d.path}})
			runSteps(t, src, following(), steps...).check(t, lines(c.want), context.Canceled, c.reports...)
		})
	}
}

// TestTruncationDuringSearch checks that it is an error if a log is truncated before the search reaches its end. With
// --follow, it is not.
func TestTruncationDuringSearch(t *testing.T) {
	d := brokerDir{t, writeDir(t, evenLog(t, 0, 3, 1, 0, "a"))}
	src := openDirs(t, d.path, logstore.Options{})
	run(t, &wrapper{Source: src, read: func(ctx context.Context, log source.Reader, only view.Selection, size int) (source.Part, error) {
		fixture.AwaitTick()
		d.write(1, "a")
		_, _ = src.Watch(source.Topics{"*"}).Logs(ctx) // makes the store notice, as a failed read does
		return log.Read(ctx, only, size)
	}}, allValues()).check(t, "a\n", search.ErrIncomplete, "t-0 was truncated during the search")
}
