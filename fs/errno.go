package fs

import (
	"context"
	"errors"
	iofs "io/fs"
	"syscall"

	"klogfs/batch"
	"klogfs/internal/remote"
	"klogfs/logstore"
	"klogfs/logstore/produce"
	"klogfs/logstore/textfile"
)

// errnos maps errors to errnos. The first match counts.
var errnos = []struct {
	err   error
	errno syscall.Errno
}{
	{logstore.ErrNoRecord, syscall.ENOENT},
	{logstore.ErrUnknownTopic, syscall.ENOENT},
	{logstore.ErrUnknownGroup, syscall.ENOENT},
	{logstore.ErrInvalidGroup, syscall.EINVAL},
	{logstore.ErrOffsetOutOfRange, syscall.EINVAL},
	{logstore.ErrInvalidTopic, syscall.EINVAL},
	{logstore.ErrNameTooLong, syscall.ENAMETOOLONG},
	{logstore.ErrTopicExists, syscall.EEXIST},
	{logstore.ErrPartitionOrder, syscall.EPERM},
	{logstore.ErrInvalidConfig, syscall.EINVAL},
	{logstore.ErrReadOnly, syscall.EROFS},
	{logstore.ErrTooLarge, syscall.EMSGSIZE},
	{logstore.ErrInvalidBatch, syscall.EINVAL},
	{logstore.ErrInvalidRecord, syscall.EINVAL},
	{logstore.ErrInvalidLine, syscall.EINVAL},
	{logstore.ErrNotDeletable, syscall.EPERM},
	{logstore.ErrDeleted, syscall.ESTALE},
	{logstore.ErrOffline, syscall.EIO},
	{logstore.ErrLost, syscall.EIO},
	{logstore.ErrRecovering, syscall.EAGAIN},
	{logstore.ErrClosed, syscall.EIO},
	{logstore.ErrNotLogDir, syscall.EINVAL},
	{logstore.ErrLocked, syscall.EBUSY},
	{textfile.ErrEstimated, syscall.EFBIG},
	{remote.ErrTimeout, syscall.ETIMEDOUT},
	{remote.ErrTooFewReplicas, syscall.EAGAIN},
	{remote.ErrDenied, syscall.EACCES},
	{remote.ErrForbidden, syscall.EPERM},
	{remote.ErrActiveGroup, syscall.EBUSY},
	{produce.ErrUnconfirmed, syscall.ECANCELED}, // not EINTR, after which programs write the same again
	{context.Canceled, syscall.EINTR},
}

// toErrno returns the errno for an error: the one in errnos, otherwise the errno that the error
// wraps, otherwise EIO. Damaged data is always EIO.
func toErrno(err error) syscall.Errno {
	if err == nil {
		return 0
	}
	var corrupt *batch.CorruptionError
	if errors.As(err, &corrupt) {
		return syscall.EIO
	}
	for _, e := range errnos {
		if errors.Is(err, e.err) {
			return e.errno
		}
	}
	var errno syscall.Errno
	if errors.As(err, &errno) {
		return errno
	}
	if errors.Is(err, iofs.ErrNotExist) {
		return syscall.ENOENT
	}
	return syscall.EIO
}
