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

func (damagedTopic) Name() string                             { return "t" }
func (damagedTopic) Writable() bool                           { return true }
func (damagedTopic) Deleted() bool                            { return false }
func (damagedTopic) Partitions() []source.Partition           { return nil }
func (damagedTopic) NewValueWriter([]byte) source.ValueWriter { return fakeValueWriter{} }

func (t damagedTopic) FindKey(context.Context, []byte) (source.Partition, source.Record, error) {
	return t.p, damagedRecord{}, nil
}

type damagedRecord struct{ fakeRecord }

func (damagedRecord) ReadPart(context.Context, record.Part) ([]byte, error) { return nil, syscall.EIO }

type fakeValueWriter struct{ source.ValueWriter }

func (fakeValueWriter) Begin([]byte) {}

func (fakeValueWriter) Pending() bool { return false }

// TestAppendToDamagedValue checks that each write of >> fails if the key's value can't be read, and that nothing is stored.
func TestAppendToDamagedValue(t *testing.T) {
	m := &Mount{log: slog.New(slog.DiscardHandler)}
	m.writing = writing.New(forWriting{m}, writing.Options{Releases: &m.releases})
	keys := &keysNode{dirNode: dirNode{node: node{m: m}}, log: damagedTopic{p: &fakePartition{}}}
	f := keys.file(t.Context(), "k", []byte("k"))
	opened, _, errno := f.Open(t.Context(), syscall.O_WRONLY|syscall.O_APPEND)
	if errno != 0 {
		t.Fatal(errno)
	}
	h := opened.(writing.Handle)
	for range 2 {
		if _, errno := h.Write(t.Context(), []byte("more"), 0); errno != syscall.EIO {
			t.Errorf("a write returned %v", errno)
		}
	}
	if errno := h.Release(t.Context()); errno != 0 || m.writing.IsOpen(f.id) {
		t.Errorf("the close returned %v, or the file still counts as open", errno)
	}
}
