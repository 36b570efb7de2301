// Package inbucket has what the engine needs for a log directory in a bucket, where each read may cost a request.
package inbucket

import (
	"errors"
	"io"
	"io/fs"
	"sync/atomic"

	"klogfs/index"
	"klogfs/logstore/disk"
)

// Is reports whether a file is in a bucket. Then reads are costly and can fail for a while, and the directory
// is consistent: no write is ever seen in part.
func Is(d disk.FS, name string) bool {
	bucket, ok := d.(interface{ InBucket(name string) bool })
	return ok && bucket.InBucket(name)
}

// Log is what the parts of the engine share about a log in a bucket. Summaries keep it across restarts.
type Log struct {
	// Verified is set if the time indexes of all sealed segments are known to end with their largest timestamp.
	Verified atomic.Bool
	// CleanedAt is when the cleaner last ended a pass, in milliseconds since 1970, or 0.
	CleanedAt atomic.Int64
	// FirstDirty is the first batch that the cleaner hasn't seen, or nil if that is unknown.
	FirstDirty atomic.Pointer[FirstBatch]
}

// FirstBatch has the largest timestamp of the first batch of a sealed segment.
type FirstBatch struct{ Base, Size, Timestamp int64 }

// readError is a failed request. It says nothing about the file.
type readError struct{ cause error }

func (e *readError) Error() string { return e.cause.Error() }

// Is hides the causes that the engine would take for the end of a file, or for a missing one.
func (e *readError) Is(target error) bool {
	misleading := []error{io.EOF, io.ErrUnexpectedEOF, fs.ErrNotExist}
	for _, err := range misleading {
		if errors.Is(target, err) {
			return false
		}
	}
	return errors.Is(e.cause, target)
}

// As finds the errors of the bucket.
func (e *readError) As(target any) bool { return errors.As(e.cause, target) }

// MarkFailed marks an error of File.ReadAt for Failed. It returns nil and io.EOF as they are.
func MarkFailed(err error) error {
	if err == nil || err == io.EOF { //nolint:errorlint // a wrapped EOF is that of a connection
		return err
	}
	return &readError{err}
}

// Failed reports whether an error is from a request that may succeed later.
func Failed(err error) bool {
	var failed *readError
	return errors.As(err, &failed)
}

// SkipsDamage reports whether the readers of a bucket go on after a missing or changed object.
func SkipsDamage(d disk.FS) bool {
	bucket, ok := d.(interface{ SkipsDamage() bool })
	return ok && bucket.SkipsDamage()
}

// Lost returns how many bytes a reader skips from where a read has failed. That is 0 for an outage or a refusal.
func Lost(d disk.FS, err error) int64 {
	if err == nil || !SkipsDamage(d) {
		return 0
	}
	var extent interface{ DamagedBytes() int64 }
	if !errors.As(err, &extent) {
		return 0
	}
	return extent.DamagedBytes()
}

// ReadRange reads the bytes of a file from one position up to another, or up to its end if that comes first. With an
// error, it returns the bytes before the failure.
func ReadRange(d disk.FS, name string, from, to int64) ([]byte, error) {
	f, err := d.Open(name)
	if err != nil {
		return nil, markUnlessMissing(err)
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(MarkFailed(err), f.Close())
	}
	b := make([]byte, max(min(to, info.Size)-from, 0))
	n := 0
	if len(b) > 0 {
		n, err = f.ReadAt(b, from)
	}
	if err = MarkFailed(err); Failed(err) {
		return b[:n], errors.Join(err, f.Close())
	}
	return b[:n], f.Close()
}

// ReadFile reads a whole file. Failed tells its errors from that for a missing file.
func ReadFile(d disk.FS, name string) ([]byte, error) {
	const most = 64 << 20
	return ReadRange(d, name, 0, most)
}

// WriteFile replaces the content of a file. It empties the file first, because overwriting only a part would download
// the rest.
func WriteFile(d disk.FS, name string, content []byte) error {
	f, err := d.Create(name)
	if err != nil {
		return err
	}
	err = f.Truncate(0)
	if err == nil {
		_, err = f.WriteAt(content, 0)
	}
	return errors.Join(err, f.Close())
}

// InlineLastTime writes the last entry of a complete time index again. A bucket keeps a short write at the end of a file
// in its listings, so the largest timestamp of the segment then costs no request. times is the end of the index.
func InlineLastTime(d disk.FS, name string, times []byte) error {
	if len(times) < index.TimeEntrySize {
		return nil
	}
	f, err := d.Edit(name)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		_, err = f.WriteAt(times[len(times)-index.TimeEntrySize:], info.Size-index.TimeEntrySize)
	}
	return errors.Join(err, f.Close())
}

func markUnlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return MarkFailed(err)
}
