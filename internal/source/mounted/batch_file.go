package mounted

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/produce"
	"klogfs/logstore/segment"
)

const (
	// writeBytes is the most that the kernel passes to a mount in one request, wherever the data begins in its page.
	writeBytes = 1<<20 - 4<<10
	// errIncomplete is the error of close(2) after a part of a batch.
	errIncomplete = syscall.EINVAL
)

// batchFile is the file write.batch of a partition. It is a produce.Log. One goroutine at a time may store batches.
type batchFile struct {
	to *destination
	tp logstore.TopicPartition
	// file is nil until the first batch is stored.
	file *os.File
}

func (f *batchFile) name() string { return filepath.Join(f.tp.String(), tree.BatchFile) }

// check returns an error if this user can't write the file.
func (f *batchFile) check() error {
	m := f.to.m
	switch err := unix.Access(m.path(f.name()), unix.W_OK); {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%s has no file %s, because an older klogfs has mounted it: mount it again, or give the cluster's address", m.name, f.name())
	case err != nil:
		return &os.PathError{Op: "write", Path: m.path(f.name()), Err: err}
	}
	return nil
}

// Encoding implements produce.Log.
func (f *batchFile) Encoding() produce.Encoding {
	f.to.mu.Lock()
	defer f.to.mu.Unlock()
	e := produce.Encoding{Config: f.to.config, Now: time.Now().UnixMilli()}
	if f.to.m.isCluster() {
		e.RequestBytes = writeBytes
	}
	return e
}

// CheckRoom implements produce.Log. The mount checks that.
func (*batchFile) CheckRoom(int64) error { return nil }

func (f *batchFile) open() (err error) {
	if f.to.m.isCluster() { // with --write-behind, a write would otherwise return before its batches are stored
		f.file, err = f.openKept(tree.BatchFile, os.O_WRONLY|os.O_APPEND|syscall.O_DSYNC)
		return err
	}
	// The kernel lets no write to a file pass during its fsync, but any file of a partition syncs all of it.
	other, err := f.openKept(tree.LinesFile, os.O_RDONLY)
	if err != nil {
		return err
	}
	f.to.mu.Lock()
	f.to.toSync = append(f.to.toSync, other)
	f.to.mu.Unlock()
	f.file, err = f.openKept(tree.BatchFile, os.O_WRONLY|os.O_APPEND)
	return err
}

// openKept opens a file of the partition until the source is closed.
func (f *batchFile) openKept(name string, flags int) (file *os.File, err error) {
	m := f.to.m
	err = m.change(func(path string) (err error) {
		file, err = openFile(path, flags)
		return err
	}, f.tp.String(), name)
	if err != nil {
		return nil, translate(err, f.tp.String(), nil)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.written = append(m.written, file)
	return file, nil
}

// StoreBatches implements produce.Log. Each write has whole batches, so that the mount needn't keep a part of one.
func (f *batchFile) StoreBatches(ctx context.Context, data []byte, batches []segment.Batch, _ int64) (done int, _ error) {
	if f.file == nil {
		if err := f.open(); err != nil {
			return 0, err
		}
	}
	for done < len(batches) {
		if err := ctx.Err(); err != nil {
			return done, err
		}
		size := batches[done].Size
		for i := done + 1; i < len(batches) && size+batches[i].Size <= writeBytes; i++ {
			size += batches[i].Size
		}
		n, err := f.file.Write(data[:size])
		for ; done < len(batches) && n >= batches[done].Size; done++ {
			n -= batches[done].Size
		}
		if err != nil {
			return done, f.explain(err)
		}
		data = data[size:]
	}
	return done, nil
}

// refusals are the errnos with which a cluster has certainly not stored a batch.
var refusals = []syscall.Errno{syscall.EINVAL, syscall.EMSGSIZE, syscall.EACCES, syscall.EPERM, syscall.EROFS, syscall.ESTALE}

// explain returns the mount's reason for the error of a write. It wraps produce.ErrUnconfirmed if more batches may be stored.
func (f *batchFile) explain(cause error) error {
	m := f.to.m
	if hasEnded(cause) {
		return fmt.Errorf("the process of the mount %s has ended; %w", m.name, produce.ErrUnconfirmed)
	}
	err := m.withReason(cause, f.name())
	errno, _ := errors.AsType[syscall.Errno](cause)
	switch {
	case strings.Contains(err.Error(), produce.ErrUnconfirmed.Error()): // an errno can't tell both this and the cause
		return &refusal{err.Error(), errors.Join(cause, produce.ErrUnconfirmed)}
	case m.isCluster() && !slices.Contains(refusals, errno):
		return fmt.Errorf("%w; %w", err, produce.ErrUnconfirmed)
	}
	return err
}
