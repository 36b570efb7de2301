package fs

import (
	"context"
	"slices"
	"syscall"
	"testing"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
)

// TestWriterLeavesReaders checks that a writer gets ESTALE only once, and then a node that nobody else gets.
func TestWriterLeavesReaders(t *testing.T) {
	v := &versions{}
	first := &kernel.Request{Context: fuse.Context{Caller: fuse.Caller{Pid: 7}}}
	retry, cancel := context.WithCancel(&kernel.Request{Context: first.Context, IsRetry: true}) // as in a cluster's lookup
	defer cancel()
	file := gofs.StableAttr{Ino: 1}
	shared := v.id(first, file, 1)
	defer v.read(shared)()
	got := []syscall.Errno{
		v.write(first, shared, syscall.O_WRONLY|syscall.O_APPEND), v.write(first, shared, syscall.O_WRONLY|syscall.O_TRUNC),
		v.write(first, shared, syscall.O_RDWR), v.write(retry, shared, syscall.O_RDWR),
	}
	if want := []syscall.Errno{0, syscall.ESTALE, syscall.ESTALE, 0}; !slices.Equal(got, want) {
		t.Errorf("the opens get %v, want %v", got, want)
	}
	if v.id(retry, file, 1) == shared || v.id(first, file, 1) != shared {
		t.Error("the retry has the readers' node, or others don't")
	}
}
