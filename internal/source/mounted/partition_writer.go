package mounted

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/tree"
	"klogfs/logstore/produce"
	"klogfs/logstore/segment"
)

const (
	// writeBytes is the most that the kernel passes to a mount in one request, wherever the data begins in its page.
	writeBytes = 1<<20 - 4<<10
	// errIncomplete is the error of close(2) after a part of a batch.
	errIncomplete = syscall.EINVAL
)

// partitionWriter produces through the files of a partition. It is a source.LineLog. One goroutine at a time may store.
type partitionWriter struct {
	to *destination
	tp naming.TopicPartition
	// files has write and write.batch by name, once they are needed.
	files map[string]*os.File
}

func (f *partitionWriter) path(name string) string { return filepath.Join(f.tp.String(), name) }

// check returns an error if this user can't write the file.
func (f *partitionWriter) check() error {
	path := f.to.m.path(f.path(tree.BatchFile))
	if err := unix.Access(path, unix.W_OK); err != nil {
		return translate(&os.PathError{Op: "write", Path: path, Err: err}, f.tp.String(), nil)
	}
	return nil
}

// Encoding implements produce.Log.
func (f *partitionWriter) Encoding() produce.Encoding {
	f.to.mu.Lock()
	defer f.to.mu.Unlock()
	e := produce.Encoding{Config: f.to.config, Now: time.Now().UnixMilli()}
	if f.to.m.isCluster() {
		e.RequestBytes = writeBytes
	}
	return e
}

// CheckRoom implements produce.Log. The mount checks that.
func (*partitionWriter) CheckRoom(int64) error { return nil }

// open opens a file of the partition until the source is closed.
func (f *partitionWriter) open(name string) (file *os.File, err error) {
	if file := f.files[name]; file != nil {
		return file, nil
	}
	m, flags := f.to.m, os.O_WRONLY|os.O_APPEND
	if m.isCluster() { // with --write-behind, a write would otherwise return before its records are stored
		flags |= syscall.O_DSYNC
	}
	err = m.change(func(path string) (err error) {
		file, err = tree.OpenFile(path, flags)
		return err
	}, f.path(name))
	if err != nil {
		return nil, translate(err, f.tp.String(), nil)
	}
	if f.to.isForced {
		if _, err := system.Ask(file, tree.SkipChecks, []byte{0}); err != nil {
			return nil, errors.Join(fmt.Errorf("pass --force on to %s: %w", m.name, err), file.Close())
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.written, f.files[name] = append(m.written, file), file
	return file, nil
}

// write makes one request of data, and returns how much of it is stored.
func (f *partitionWriter) write(ctx context.Context, name string, data []byte) (int, error) {
	file, err := f.open(name)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return 0, err
	}
	n, err := file.Write(data)
	if err != nil {
		err = f.explain(err, file)
	}
	return n, err
}

// StoreLines implements source.LineLog. Each write has whole lines.
func (f *partitionWriter) StoreLines(ctx context.Context, lines []byte) (stored int, err error) {
	for stored < len(lines) && err == nil {
		next := lines[stored:min(stored+writeBytes, len(lines))]
		var n int
		n, err = f.write(ctx, tree.LinesFile, next[:bytes.LastIndexByte(next, '\n')+1])
		stored += n
	}
	return stored, err
}

// StoreBatches implements produce.Log. Each write has whole batches, so that the mount needn't keep a part of one.
func (f *partitionWriter) StoreBatches(ctx context.Context, data []byte, batches []segment.Batch, _ int64) (done int, _ error) {
	for done < len(batches) {
		size := batches[done].Size
		for i := done + 1; i < len(batches) && size+batches[i].Size <= writeBytes; i++ {
			size += batches[i].Size
		}
		n, err := f.write(ctx, tree.BatchFile, data[:size])
		for ; done < len(batches) && n >= batches[done].Size; done++ {
			n -= batches[done].Size
		}
		if err != nil {
			return done, err
		}
		data = data[size:]
	}
	return done, nil
}

// explain returns the mount's reason for the error of a write. It wraps produce.ErrUnconfirmed if more batches may be stored.
func (f *partitionWriter) explain(cause error, file *os.File) error {
	failure, err := askFailure(file)
	switch {
	case tree.HasEnded(cause):
		return fmt.Errorf("the process of the mount %s has ended; %w", f.to.m.name, produce.ErrUnconfirmed)
	case err == nil && failure.InDoubt:
		return &refusal{failure.Reason, errors.Join(cause, produce.ErrUnconfirmed)}
	case err == nil && failure.Reason != "":
		return &refusal{failure.Reason, cause}
	}
	return fmt.Errorf("%w; %w", cause, produce.ErrUnconfirmed)
}

// askFailure asks an open file why its last write has failed.
func askFailure(file *os.File) (failure tree.WriteFailure, _ error) {
	var answer [tree.FailureBytes]byte
	n, err := system.Ask(file, tree.AskFailure, answer[:])
	if err != nil {
		return failure, err
	}
	err = json.Unmarshal(answer[:n], &failure)
	return failure, err
}
