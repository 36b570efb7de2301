package segment

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/index"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// abortsAt returns the entries of transactions that were aborted at some offsets.
func abortsAt(offsets ...int64) (entries []byte) {
	for _, at := range offsets {
		entries = index.AbortedTxn{ProducerID: 1, FirstOffset: at - 1, LastOffset: at, LastStableOffset: at + 1}.Append(entries)
	}
	return entries
}

// A replaced entry must not outlast a full disk: it would hide the committed records that get its offsets.
func TestReplaceTxnIndexOnFullDisk(t *testing.T) {
	old := append(abortsAt(2, 4, 6), "torn"...)
	for _, kept := range [][]int64{nil, {2}, {2, 4, 6}, {3}, {2, 5}, {2, 4, 6, 8}} {
		for _, failing := range []string{"", "WriteAt", "WriteAt Truncate Remove", "Sync"} {
			t.Run(fmt.Sprint(kept, failing), func(t *testing.T) {
				s, d := newSegment(t, nil)
				name, want := s.Path(layout.SuffixTxn), abortsAt(kept...)
				if err := layout.WriteFile(d, name, old, true); err != nil {
					t.Fatal(err)
				}
				d.Fail(func(op memdisk.Op) error {
					if slices.Contains(strings.Fields(failing), op.Name) {
						return syscall.ENOSPC
					}
					return nil
				})
				replaceErr := s.ReplaceTxnIndex(want)
				got, _ := layout.ReadFile(d, name)
				if replaceErr == nil && !bytes.Equal(got, want) {
					t.Errorf("without an error, the index has\n%x, want\n%x", got, want)
				}
				if failing == "WriteAt" && !bytes.HasPrefix(want, got) {
					t.Errorf("while the disk is full, the index has\n%x, want a part of\n%x", got, want)
				}

				d.Fail(nil)
				if err := s.WriteAborted(); err != nil {
					t.Fatal(err)
				}
				got, err := layout.ReadFile(d, name)
				if !bytes.Equal(got, want) || errors.Is(err, fs.ErrNotExist) != (kept == nil) {
					t.Errorf("with room, the index has\n%x and %v, want\n%x", got, err, want)
				}
			})
		}
	}
}

// failingReads is a disk whose reads fail after one entry.
type failingReads struct{ disk.FS }

func (d failingReads) Open(name string) (disk.File, error) {
	f, err := d.FS.Open(name)
	return failingFile{f}, err
}

type failingFile struct{ disk.File }

func (f failingFile) ReadAt(p []byte, pos int64) (int, error) {
	n, err := f.File.ReadAt(p[:index.AbortedTxnSize], pos)
	return n, errors.Join(err, syscall.EIO)
}

func TestReplaceUnreadableTxnIndex(t *testing.T) {
	s, d := newSegment(t, nil)
	name, want := s.Path(layout.SuffixTxn), abortsAt(2, 4)
	if err := layout.WriteFile(d, name, abortsAt(2, 4, 6), true); err != nil {
		t.Fatal(err)
	}
	s.Env.Disk = failingReads{d}
	if err := s.ReplaceTxnIndex(want); err != nil {
		t.Fatal(err)
	}
	if got, err := layout.ReadFile(d, name); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the index has\n%x and %v, want\n%x", got, err, want)
	}
}
