package fs

import (
	"context"
	"errors"
	iofs "io/fs"
	"syscall"

	"klogfs/batch"
	"klogfs/internal/search/topictext"
	"klogfs/internal/source"
	"klogfs/internal/source/admission"
	"klogfs/logstore"
	"klogfs/logstore/groups"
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
	{groups.ErrNotConsumerGroup, syscall.ENOTSUP},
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
	{admission.ErrRefused, syscall.EINVAL},
	{logstore.ErrNotDeletable, syscall.EPERM},
	{errNeedsAllowDelete, syscall.EPERM},
	{logstore.ErrDeleted, syscall.ESTALE},
	{logstore.ErrOffline, syscall.EIO},
	{logstore.ErrLost, syscall.EIO},
	{logstore.ErrRecovering, syscall.EAGAIN},
	{logstore.ErrClosed, syscall.EIO},
	{logstore.ErrNotLogDir, syscall.EINVAL},
	{logstore.ErrLocked, syscall.EBUSY},
	{batch.ErrTooManyHeaders, syscall.E2BIG},
	{errOpenMemory, syscall.ENOBUFS},
	{textfile.ErrEstimated, syscall.EFBIG},
	{topictext.ErrTooLarge, syscall.EFBIG},
	{source.ErrTimeout, syscall.ETIMEDOUT},
	{source.ErrTooFewReplicas, syscall.EAGAIN},
	{source.ErrDenied, syscall.EACCES},
	{source.ErrForbidden, syscall.EPERM},
	{source.ErrUnsupported, syscall.ENOTSUP},
	{source.ErrActiveGroup, syscall.EBUSY},
	{produce.ErrUnconfirmed, syscall.ECANCELED}, // not EINTR, after which programs write the same again
	{context.Canceled, syscall.EINTR},
}

// remedies say what to do about errors whose text doesn't. The first match counts.
var remedies = []struct {
	err  error
	text string
}{
	{logstore.ErrTooLarge, "write smaller records, or raise max.message.bytes in the topic's config"},
	{logstore.ErrInvalidLine, "correct the input, and write the rest again"},
	{logstore.ErrInvalidBatch, "write record batches as a producer sends them, and text to the file write"},
	{logstore.ErrInvalidRecord, `write.tsv and write.jsonl take keys; to encode with schemas, give write.jsonl {"decoded":{"key":…,"value":…}}; ` +
		"the topic's status.json shows its settings"},
	{logstore.ErrInvalidConfig, "correct it, and try again"},
	{logstore.ErrOffsetOutOfRange, "the partition's status.json has the range of its offsets"},
	{logstore.ErrDeleted, "open the file again"},
	{logstore.ErrRecovering, "try again when recovering in status.json is 0"},
	{batch.ErrTooManyHeaders, "read them in the record's file .json"},
	{errOpenMemory, "close files, or write or read fewer large records at the same time"},
	{syscall.ENOSPC, "delete records or files to make room"},
}

// remedyFor returns what to do about an error, or "" if its text tells that.
func remedyFor(err error) string {
	for _, r := range remedies {
		if errors.Is(err, r.err) {
			return r.text
		}
	}
	return ""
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
