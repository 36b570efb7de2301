package fs

import (
	"context"
	"log/slog"
	"syscall"
	"testing"

	"klogfs/fs/internal/writing"
	"klogfs/internal/source"
	"klogfs/logstore/record"
)

// damagedTopic has a key whose value can't be read.
type damagedTopic struct {
	source.KeyedTopic
	p *fakePartition
}

func (damagedTopic) Name() string                      { return "t" }
func (damagedTopic) Writable() bool                    { return true }
func (damagedTopic) Deleted() bool                     { return false }
func (damagedTopic) Partitions() []Partition           { return nil }
func (damagedTopic) PartitionsWithKey([]byte) []int    { return nil }
func (damagedTopic) NewValueWriter([]byte) ValueWriter { return fakeValueWriter{} }

func (t damagedTopic) FindKey([]byte) (Partition, Record, error) { return t.p, damagedRecord{}, nil }

type damagedRecord struct{ fakeRecord }

func (damagedRecord) ReadPart(context.Context, record.Part) ([]byte, error) { return nil, syscall.EIO }

type fakeValueWriter struct{ ValueWriter }

func (fakeValueWriter) Begin([]byte) {}

// TestAppendToDamagedValue checks that a key doesn't count as open after its value couldn't be opened
// with >>. Otherwise, the file would still exist after the key was deleted.
func TestAppendToDamagedValue(t *testing.T) {
	m := &Mount{log: slog.New(slog.DiscardHandler)}
	m.writing = writing.New(forWriting{m}, writing.Options{Releases: &m.releases})
	keys := &keysNode{dirNode: dirNode{node: node{m: m}}, log: damagedTopic{p: &fakePartition{}}}
	f := keys.file(t.Context(), "k", []byte("k"))
	if _, _, errno := f.Open(context.Background(), syscall.O_WRONLY|syscall.O_APPEND); errno != syscall.EIO {
		t.Errorf("open returned %v", errno)
	}
	if m.writing.IsOpen(f.id) {
		t.Error("the file still counts as open")
	}
}
