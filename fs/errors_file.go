package fs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/layout"
)

var idErrors = inode(syscall.S_IFREG, 0, kindErrors, 0)

// errorsFile has the newest refusals, warnings and removals of a mount, because a program gets only an errno.
type errorsFile struct {
	mu    sync.Mutex
	lines []errorLine // the newest is last
}

type errorLine struct {
	when time.Time
	// kind is the same for lines of which only the newest is kept, so that a loop doesn't push out all others.
	kind  string
	text  string
	times int
	// names is set in a line that lists things, such as deleted keys. It has the newest of them.
	names []string
}

// The limits of the file.
const (
	errorLines     = 100
	errorLineBytes = 1000
	errorLineNames = 10
)

func (f *errorsFile) add(kind, text string) { f.addKeeping(kind, text, kind) }

// addKeeping adds a line, and never pushes out the one of the kind keep.
func (f *errorsFile) addKeeping(kind, text, keep string) {
	f.put(newErrorLine(kind, text), usertext.Clip(keep, errorLineBytes))
}

// addName adds a name to the line that begins with a heading.
func (f *errorsFile) addName(heading, name string) {
	line := newErrorLine(heading, heading)
	line.names = []string{usertext.Escape(usertext.Clip(name, errorLineBytes/errorLineNames))}
	f.put(line, line.kind)
}

func newErrorLine(kind, text string) errorLine {
	return errorLine{when: time.Now(), kind: usertext.Clip(kind, errorLineBytes), text: usertext.Escape(usertext.Clip(text, errorLineBytes)), times: 1}
}

func (f *errorsFile) put(line errorLine, keep string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i := slices.IndexFunc(f.lines, func(l errorLine) bool { return l.kind == line.kind }); i >= 0 {
		line.times += f.lines[i].times
		line.names = append(f.lines[i].names, line.names...)
		line.names = line.names[max(len(line.names)-errorLineNames, 0):]
		f.lines = slices.Delete(f.lines, i, i+1)
	}
	if len(f.lines) == errorLines {
		oldest := slices.IndexFunc(f.lines, func(l errorLine) bool { return l.kind != keep })
		if list := slices.IndexFunc(f.lines, errorLine.isList); list >= 0 && line.isList() { // rm -r must not push out the errors
			oldest = list
		}
		f.lines = slices.Delete(f.lines, oldest, oldest+1)
	}
	f.lines = append(f.lines, line)
}

// errorsContent returns the content of the file.
func (m *Mount) errorsContent(ctx context.Context) (content, error) {
	m.awaitClosedBriefly(ctx, kernel.AllTopics)
	m.errors.mu.Lock()
	defer m.errors.mu.Unlock()
	c := content{modified: m.started}
	for _, l := range m.errors.lines {
		c.data, c.modified = fmt.Appendf(c.data, "%s %s", l.when.Format(time.RFC3339), l.text), l.when
		c.data = append(c.data, l.suffix()...)
		c = c.line()
	}
	return c, nil
}

func (l errorLine) isList() bool { return l.names != nil }

// suffix returns the names of a line, or else how often it was added.
func (l errorLine) suffix() string {
	switch more := l.times - len(l.names); {
	case l.isList() && more > 0:
		return fmt.Sprintf(" %s and %d more", strings.Join(l.names, ", "), more)
	case l.isList():
		return " " + strings.Join(l.names, ", ")
	case l.times > 1:
		return fmt.Sprintf(" (%d times)", l.times)
	}
	return ""
}

// errno returns the errno for an error, and puts the cause into the log and the file errors. name is a path in the
// mount.
func (m *Mount) errno(operation, name string, err error) syscall.Errno {
	errno := toErrno(err)
	switch errno {
	case 0, syscall.ENOENT, syscall.EEXIST, syscall.EINTR:
		return errno
	}
	m.logFailure(operation, name, err)
	m.refused(name, err)
	return errno
}

func (m *Mount) logFailure(operation, name string, err error) {
	errno := toErrno(err)
	level := slog.LevelWarn
	switch errno {
	case syscall.EIO, syscall.ENOSPC, syscall.EDQUOT:
		level = slog.LevelError
	}
	if errors.Is(err, layout.ErrClosed) { // the mount was ended while it was in use
		level = slog.LevelInfo
	}
	m.log.Log(context.Background(), level, operation, slog.String("name", name), slog.Any("cause", err), slog.String("errno", errno.Error()))
}

// refused adds a line to the file errors.
func (m *Mount) refused(path string, err error) {
	text := path + ": " + withRemedy(err)
	m.errors.add(text, text)
}

// withRemedy returns the text of an error, and what to do about it.
func withRemedy(err error) string {
	if remedy := remedyFor(err); remedy != "" {
		return err.Error() + "; " + remedy
	}
	return err.Error()
}

// warn reports something that has succeeded, but probably not as the user means it. line is 0 if there is none. message
// is the same for all warnings of a kind.
func (m *Mount) warn(path string, line int64, message, detail string) {
	attrs, where := []any{slog.String("name", path)}, path
	if line > 0 {
		attrs, where = append(attrs, slog.Int64("line", line)), fmt.Sprintf("%s: line %d", path, line)
	}
	m.log.Warn(message, append(attrs, slog.String("cause", detail))...)
	m.errors.add(path+message, fmt.Sprintf("%s: warning: %s: %s", where, message, detail))
}
