package writing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"syscall"

	"klogfs/internal/source/tree"
	"klogfs/logstore/produce"
)

// failures is what an open file remembers of its errors.
type failures struct {
	mu sync.Mutex
	// first is the kind of its first line in the file errors.
	first string
	// last is the error of the last write.
	last error
}

func (f *failures) setLast(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last = err
}

// errno reports an error, and returns its errno.
func (h *handle) errno(operation string, err error) syscall.Errno {
	h.report(operation, err)
	return h.all.mount.Errno(err)
}

// report names in the log and in the file errors what was not stored. Writes that fail one after the other for one cause
// share a line. The first line of a file outlasts its later ones.
func (h *handle) report(operation string, err error) {
	if err == nil {
		return
	}
	path := h.node.Path
	kind := fmt.Sprint(path, err)
	if lost, ok := errors.AsType[*produce.LostLines](err); ok {
		kind = kindOfLoss(path, lost)
	}
	h.failures.mu.Lock()
	if h.failures.first == "" {
		h.failures.first = kind
	}
	first := h.failures.first
	h.failures.mu.Unlock()
	h.all.mount.Report(operation, path, err, kind, first)
}

func kindOfLoss(path string, lost *produce.LostLines) string {
	return fmt.Sprintln(path, lost.From, lost.Line, lost.Err)
}

// Amend replaces an error's line in the file errors, after a repeated write has stored some of its lines.
func (h *lines) Amend(lost *produce.LostLines, outcome string) {
	h.all.mount.Amend(h.node.Path, lost, kindOfLoss(h.node.Path, lost), outcome)
}

// Ioctl answers klogfs produce.
func (h *handle) Ioctl(_ context.Context, request uint32, _ uint64, _, out []byte) (int32, syscall.Errno) {
	switch request {
	case tree.AskFailure:
		return h.tellFailure(out)
	case tree.SkipChecks:
		h.mu.Lock()
		defer h.mu.Unlock()
		SetRouter(h.w, nil)
		return 0, 0
	}
	return 0, syscall.ENOTTY
}

// tellFailure writes the cause of the last errno into a buffer.
func (h *handle) tellFailure(out []byte) (int32, syscall.Errno) {
	h.failures.mu.Lock()
	last := h.failures.last
	h.failures.mu.Unlock()
	failure := tree.WriteFailure{InDoubt: isInDoubt(last)}
	if lost, ok := errors.AsType[*produce.LostLines](last); ok { // the caller numbers its lines itself
		last = lost.Err
	}
	if last != nil {
		failure.Reason = h.all.mount.Explain(last)
	}
	answer, err := json.Marshal(failure)
	return int32(copy(out, answer)), h.all.mount.Errno(err)
}

// isInDoubt reports whether a write that has failed may have stored records that it hasn't counted.
func isInDoubt(err error) bool {
	lost, ok := errors.AsType[*produce.LostLines](err)
	return ok && lost.InDoubt || errors.Is(err, produce.ErrUnconfirmed)
}
