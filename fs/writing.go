package fs

import (
	"context"
	"fmt"
	"log/slog"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"

	"klogfs/fs/internal/writing"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
)

// newWriting returns the open files of a new mount.
func (m *Mount) newWriting() *writing.Files {
	return writing.New(forWriting{m}, writing.Options{
		WriteBehind: m.opts.WriteBehind, Partitioner: m.info.Partitioner, Releases: &m.releases,
		Recent: m.recent,
	})
}

// forWriting is a Mount as a writing.Mount.
type forWriting struct{ m *Mount }

// Errno implements writing.Mount.
func (forWriting) Errno(err error) syscall.Errno { return toErrno(err) }

// Explain implements writing.Mount.
func (forWriting) Explain(err error) string {
	return usertext.Escape(usertext.Clip(withRemedy(err), errorLineBytes))
}

// Fail implements writing.Mount.
func (w forWriting) Fail(operation, path string, err error) syscall.Errno {
	return w.m.errno(operation, path, err)
}

// Report implements writing.Mount.
func (w forWriting) Report(operation, path string, err error, kind, keep string) {
	w.m.logFailure(operation, path, err)
	w.m.errors.addKeeping(kind, path+": "+withRemedy(err), keep)
}

// Amend implements writing.Mount.
func (w forWriting) Amend(path string, err error, kind, outcome string) {
	w.m.log.Warn("a failed write was repeated", slog.String("name", path), slog.String("cause", outcome))
	w.m.errors.add(kind, fmt.Sprintf("%s: %v at first; %s", path, err, outcome))
}

// Warn implements writing.Mount.
func (w forWriting) Warn(path string, line int64, message, detail string) {
	w.m.warn(path, line, message, detail)
}

// Note implements writing.Mount.
func (w forWriting) Note(path, message, detail string) {
	w.m.log.Info(message, slog.String("name", path), slog.String("cause", detail))
	w.m.errors.add(path+message, fmt.Sprintf("%s: note: %s: %s", path, message, detail))
}

// HasSubject implements writing.Mount.
func (w forWriting) HasSubject(request context.Context, topic, subject string) (bool, error) {
	schemas, ok := w.m.opts.Schemas.(schemaEncoder)
	if !ok {
		return false, nil
	}
	return abandonable(request, w.m, func(context.Context) (bool, error) {
		latest, err := schemas.Latest(subject, naming.TopicPartition{Topic: topic})
		return latest.ID != 0, err
	})
}

// NewShare implements writing.Mount.
func (w forWriting) NewShare(unlimited bool) writing.Share {
	return &memoryShare{of: &w.m.memory, unlimited: unlimited}
}

// UniqueNode implements writing.Mount.
func (w forWriting) UniqueNode(file gofs.StableAttr) gofs.StableAttr { return w.m.nodes.unique(file) }

// UntilEnded implements writing.Mount.
func (w forWriting) UntilEnded(request context.Context, f func(context.Context) error) error {
	return w.m.untilEnded(request, f)
}
