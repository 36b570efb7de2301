package caller

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
)

// path returns the path of a file in a thread's directory.
func (id ID) path(name string) string {
	if areHidden.Load() {
		id = 0
	}
	return fmt.Sprintf("/proc/%d/%s", id, name)
}

var areHidden atomic.Bool

// HideAll makes all callers invisible to this process. It is for IDs of an unknown PID namespace, which would name other programs.
func HideAll() { areHidden.Store(true) }

// read returns a file in a thread's directory, or "" if klogfs can't see it.
func (id ID) read(name string) string {
	content, err := os.ReadFile(id.path(name))
	if err != nil {
		return ""
	}
	return string(content)
}

// readStart returns the first lines of a file in /proc, with a third of the system calls of os.ReadFile.
func readStart(path string) (string, error) {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return "", err
	}
	defer func() { _ = syscall.Close(fd) }() // it was only read
	var b [512]byte
	n, err := syscall.Read(fd, b[:])
	return string(b[:max(n, 0)]), err
}

func listProc(dir string) ([]string, error) {
	fd, err := syscall.Open(dir, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), dir)
	defer func() { _ = f.Close() }() // it was only read
	return f.Readdirnames(0)
}

// field returns a field of a file with one field a line, or "" if it is missing.
func field(file, name string) string {
	_, rest, _ := strings.Cut("\n"+file, "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

// statField returns a field of a stat file by its number in proc_pid_stat(5), or "" if it is missing. The number must be at least 3.
func statField(stat string, number int) string {
	const afterName = 3
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	if len(fields) <= number-afterName {
		return ""
	}
	return fields[number-afterName]
}

// unlessGone returns an error from /proc, unless it says that the process has ended or the descriptor was closed.
func unlessGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}
