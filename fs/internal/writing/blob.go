package writing

import (
	"context"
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
	// replacedBy is the program that has opened the file again and written there, or nil.
	replacedBy atomic.Pointer[string]
}

func newBlob(h *handle, content source.ValueWriter, flags uint32) *blob {
	return &blob{value: newValue(h, content, flags)}
}

// Write replaces the empty files on the same node, as after a shell's `cmd > /dev/stdout`. It warns if a close has ended
// the value too early.
func (h *blob) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	if h.idle.Load() && h.size.Load() > 0 {
		h.Warn(0, "the value is split", "a process that klogfs couldn't see wrote after the last close, so its part is another record; "+
			"write the value with one program, as in `{ …; } | cat > write.blob`")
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

// Release ends the value. It warns if another file has replaced it, because that may lose a record.
func (h *blob) Release(ctx context.Context) syscall.Errno {
	return h.endValue(ctx, func() bool {
		by := h.replacedBy.Load()
		if by != nil && *by != "cp" {
			h.Warn(0, "no empty value was stored", "the program has opened the file again, and written there; "+
				"for an empty record, close the empty file first")
		}
		return by != nil
	})
}

// replaceEmpty takes the place of the matching files that the process has opened earlier, unless they get a value of their own.
func (h *blob) replaceEmpty(matches func(*handle) bool) {
	isEarlier := func(o *handle) bool {
		return h.by.Process != 0 && o.by.Process == h.by.Process && o.openedAt < h.openedAt
	}
	for _, o := range h.others(isEarlier) {
		replacedBy := &o.kind.(*blob).replacedBy
		if matches(o) && o.size.Load() == 0 && replacedBy.Load() == nil {
			replacedBy.Store(new(h.by.Opener.Program().Name))
		}
	}
}
