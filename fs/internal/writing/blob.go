package writing

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync/atomic"
	"syscall"

	"klogfs/fs/internal/caller"
	"klogfs/internal/source"
)

// blob is an open write.blob.
//
// A program may truncate the file, and then open it again to write. That means one record, and no empty one besides.
// All other open files are records of their own.
type blob struct {
	value
	// isReplaced is set if the program has opened the file again, and written there.
	isReplaced atomic.Bool
}

var (
	errCopiedBlob = errors.New("the program copies another write.blob, which has no records: copy records.jsonl to write.jsonl instead")
	errBlobEnded  = fmt.Errorf("the value has ended at an earlier close, because klogfs couldn't see the process that writes now: %w; "+
		"write the value with one program, as in `{ …; } | cat > write.blob`", syscall.EINVAL)
)

func newBlob(h *handle, content source.ValueWriter, flags uint32) *blob {
	b := &blob{value: newValue(h, content, flags)}
	if h.by.ReadsOtherFile(h.by.Opener, path.Base(h.node.Path)) { // as cp -r does with the directory of a partition
		b.emptyErr = errCopiedBlob
	}
	return b
}

// Write replaces the empty files on the same node, as after a shell's `cmd > /dev/stdout`. It fails if a close has ended
// the value too early, because the rest would become another record.
func (h *blob) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	if h.idle.Load() && h.size.Load() > 0 {
		return 0, h.all.mount.Fail("append", h.node.Path, errBlobEnded)
	}
	if h.by.SharesNode {
		h.replaceEmpty(h.isOnNodeOf)
	}
	return h.value.Write(ctx, data, off)
}

// Flush replaces the empty files that the same thread still has open, as the cp of uutils does. It then ends the value,
// unless a process that may continue it has the file open.
func (h *blob) Flush(ctx context.Context) syscall.Errno {
	return h.close(ctx, func(thread caller.ID) bool {
		if h.wrote {
			h.replaceEmpty(func(o *handle) bool { return o.by.Opener == h.by.Opener && !o.idle.Load() })
		}
		return h.endsValue(thread)
	})
}

// Release ends the value.
func (h *blob) Release(ctx context.Context) syscall.Errno { return h.endValue(ctx, h.isReplaced.Load) }

// replaceEmpty takes the place of the matching files that the process has opened earlier, unless they get a value of their own.
func (h *blob) replaceEmpty(matches func(*handle) bool) {
	isEarlier := func(o *handle) bool {
		return h.by.Process != 0 && o.by.Process == h.by.Process && o.openedAt < h.openedAt
	}
	for _, o := range h.others(isEarlier) {
		if matches(o) && o.size.Load() == 0 {
			o.kind.(*blob).isReplaced.Store(true)
		}
	}
}
