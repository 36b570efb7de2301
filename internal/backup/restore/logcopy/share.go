package logcopy

import (
	"context"
	"errors"
	"io"
	"os"

	"klogfs/internal/base/system"
	"klogfs/logstore/segment"
)

// share makes the first bytes of another segment the content of the current one. The files share their blocks with it
// if the file system can do that.
func (w *writer) share(ctx context.Context, from *segment.Segment, size int64) error {
	var copies []*os.File
	for _, f := range w.files {
		if size == 0 || reflink(f, from) != nil { // a copy will meet any lasting error again
			copies = append(copies, f)
		} else if err := f.Truncate(size); err != nil {
			return err
		}
	}
	if len(copies) == 0 {
		w.progress(size)
		return nil
	}
	buf, out := make([]byte, min(size, 1<<20)), toAll(copies)
	for pos := int64(0); pos < size; pos += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), size-pos)]
		if err := errors.Join(ctx.Err(), from.ReadFull(buf, pos)); err != nil {
			return err
		}
		if _, err := out.Write(buf); err != nil {
			return err
		}
		w.progress(int64(len(buf)))
	}
	return nil
}

func (w *writer) progress(bytes int64) {
	if w.Progress != nil {
		w.Progress(bytes)
	}
}

func toAll(files []*os.File) io.Writer {
	writers := make([]io.Writer, len(files))
	for i, f := range files {
		writers[i] = f
	}
	return io.MultiWriter(writers...)
}

// reflink gives an empty file the content of a segment without copying it. Unlike with a hard link, a later write to
// one of the files doesn't change the other.
func reflink(to *os.File, from *segment.Segment) error {
	f, err := from.File.Acquire()
	if err != nil {
		return err
	}
	defer from.File.Release()
	return system.Clone(int(to.Fd()), f.Fd())
}

// CanShare reports whether a copy in a directory can share the blocks of the log, which must have bytes to copy.
func (l *Log) CanShare(dir string) (bool, error) {
	f, err := os.CreateTemp(dir, "reflink")
	if err != nil {
		return false, err
	}
	ok := reflink(f, l.segs[0].Segment) == nil
	return ok, errors.Join(f.Close(), os.Remove(f.Name()))
}
