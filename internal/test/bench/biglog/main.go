// Command biglog creates the log directory of a broker with a large partition.
//
//	biglog DIR TOPIC GIGABYTES
//
// It adds partition 0 of the topic to the directory. All segments have 1 GB and the same values. If the
// file system can share blocks between files (reflinks, as XFS and Btrfs have them), a partition of any
// size needs little space on disk.
package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/layout"
)

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: biglog DIR TOPIC GIGABYTES")
		os.Exit(2)
	}
	if err := create(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		fmt.Fprintln(os.Stderr, "biglog:", err)
		os.Exit(1)
	}
}

func create(dir, topic, gigabytes string) error {
	segments, err := strconv.Atoi(gigabytes)
	if err != nil {
		return err
	}
	partition := filepath.Join(dir, topic+"-0")
	if err := os.MkdirAll(partition, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, layout.MetaPropertiesFile), []byte("version=1\ncluster.id=bench\nnode.id=1\n"), 0o644); err != nil {
		return err
	}
	t, err := newTemplate()
	if err != nil {
		return err
	}
	for i := range int64(segments) {
		if err := t.write(partition, i*t.records); err != nil {
			return err
		}
	}
	return nil
}

// template is a segment with the base offset 0.
type template struct {
	log     []byte
	starts  []int // the position of each batch
	records int64
	index   *index.Builder
	first   string // the log file of the first copy
}

func newTemplate() (*template, error) {
	const size, linesPerBatch, timestamp = 1 << 30, 2500, 1_750_000_000_000
	t := &template{index: index.NewBuilder(0, 4096)}
	var lines []byte
	for len(t.log) < size {
		lines = lines[:0]
		for i := range int64(linesPerBatch) {
			n := t.records + i
			lines = fmt.Appendf(lines, `{"id":%d,"user":"user-%d","amount":%d,"status":"shipped","note":"%016x"}`+"\n", n, n%977, n*31%10007, uint64(n)*0x9e3779b97f4a7c15)
		}
		start := len(t.log)
		var b batch.Builder
		b.Begin(t.log, batch.BuilderOptions{})
		b.AppendLines(timestamp+t.records, lines, math.MaxInt) // a millisecond for each record
		log, err := b.Finish()
		if err != nil {
			return nil, err
		}
		batch.SetPartitionLeaderEpoch(log[start:], 0)
		t.log, t.starts = log, append(t.starts, start)
		t.index.Add(t.records+linesPerBatch-1, timestamp+t.records, int64(start), len(log)-start)
		t.records += linesPerBatch
	}
	t.index.Close()
	return t, nil
}

// write writes the files of a copy with another base offset.
func (t *template) write(dir string, base int64) error {
	for suffix, content := range map[string][]byte{layout.SuffixOffset: t.index.Offsets(), layout.SuffixTime: t.index.Times()} {
		if err := os.WriteFile(filepath.Join(dir, layout.SegmentFile(base, suffix)), content, 0o644); err != nil {
			return err
		}
	}
	f, err := os.Create(filepath.Join(dir, layout.SegmentFile(base, layout.SuffixLog)))
	if err != nil {
		return err
	}
	return errors.Join(t.writeLog(f, base), f.Close())
}

func (t *template) writeLog(f *os.File, base int64) error {
	if t.first == "" || !clone(f, t.first) {
		if _, err := f.WriteAt(t.log, 0); err != nil {
			return err
		}
	}
	if t.first == "" {
		t.first = f.Name()
	}
	var offset [8]byte
	records := t.records / int64(len(t.starts))
	for i, start := range t.starts {
		batch.SetBaseOffset(offset[:], base+int64(i)*records)
		if _, err := f.WriteAt(offset[:], int64(start)); err != nil {
			return err
		}
	}
	return nil
}

// clone lets a file share the blocks of another one. It returns false if the file system can't do that.
func clone(f *os.File, name string) bool {
	from, err := os.Open(name)
	if err != nil {
		return false
	}
	err = unix.IoctlFileClone(int(f.Fd()), int(from.Fd()))
	return errors.Join(err, from.Close()) == nil
}
