package fs

import (
	"context"
	"errors"
	iofs "io/fs"
	"syscall"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/search/topictext"
	"klogfs/internal/source"
	"klogfs/internal/source/admission"
	"klogfs/internal/source/selected"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/keys"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/textfile"
	"klogfs/logstore/txn"
)

// errnos maps errors to errnos. The first match counts.
var errnos = []struct {
	err   error
	errno syscall.Errno
}{
	{layout.ErrNoRecord, syscall.ENOENT},
	{logstore.ErrUnknownTopic, syscall.ENOENT},
	{groups.ErrNotConsumerGroup, syscall.ENOTSUP},
	{groups.ErrUnknownGroup, syscall.ENOENT},
	{groups.ErrInvalidGroup, syscall.EINVAL},
	{partition.ErrOffsetOutOfRange, syscall.EINVAL},
	{layout.ErrInvalidTopic, syscall.EINVAL},
	{layout.ErrNameTooLong, syscall.ENAMETOOLONG},
	{logstore.ErrTopicExists, syscall.EEXIST},
	{logstore.ErrPartitionOrder, syscall.EPERM},
	{config.ErrInvalidConfig, syscall.EINVAL},
	{partition.ErrReadOnly, syscall.EROFS},
	{produce.ErrTooLarge, syscall.EMSGSIZE},
	{txn.ErrInvalidBatch, syscall.EINVAL},
	{config.ErrInvalidRecord, syscall.EINVAL},
	{format.ErrInvalidLine, syscall.EINVAL},
	{admission.ErrRefused, syscall.EINVAL},
	{partition.ErrNotDeletable, syscall.EPERM},
	{errNeedsAllowDelete, syscall.EPERM},
	{selected.ErrNotSelected, syscall.EPERM},
	{layout.ErrDeleted, syscall.ESTALE},
	{partition.ErrOffline, syscall.EIO},
	{partition.ErrLost, syscall.EIO},
	{partition.ErrRecovering, syscall.EAGAIN},
	{layout.ErrClosed, syscall.EIO},
	{logdir.ErrNotLogDir, syscall.EINVAL},
	{disk.ErrLocked, syscall.EBUSY},
	{batch.ErrTooManyHeaders, syscall.E2BIG},
	{errOpenMemory, syscall.ENOBUFS},
	{textfile.ErrEstimated, syscall.EFBIG},
	{topictext.ErrTooLarge, syscall.EFBIG},
	{search.ErrCompacted, syscall.ESTALE},
	{keys.ErrTooMany, syscall.EFBIG},
	{source.ErrTimeout, syscall.ETIMEDOUT},
	{source.ErrTooFewReplicas, syscall.EAGAIN},
	{source.ErrDenied, syscall.EACCES},
	{source.ErrPolicy, syscall.EPERM},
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
	{produce.ErrTooLarge, "write smaller records, or raise max.message.bytes in the topic's config"},
	{format.ErrInvalidLine, "correct the input, and write the rest again"},
	{txn.ErrInvalidBatch, "write record batches as a producer sends them, and text to the file write"},
	{config.ErrInvalidRecord, `write.tsv and write.jsonl take keys; to encode with schemas, give write.jsonl {"decoded":{"key":…,"value":…}}; ` +
		"the topic's status.json shows its settings"},
	{config.ErrInvalidConfig, "correct it, and try again"},
	{partition.ErrOffsetOutOfRange, "the partition's status.json has the range of its offsets"},
	{layout.ErrDeleted, "open the file again"},
	{partition.ErrRecovering, "try again when recovering in status.json is 0"},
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
