package load

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/usertext"
)

// An Input is a file, or standard input.
type Input struct {
	// Size is the size in bytes, or −1 if it is unknown.
	Size int64
	// name is for messages.
	name string
	// Either path or stdin is set.
	path  string
	stdin io.Reader
}

// Inputs checks that some files can be read. No name, or the name -, stands for stdin. It keeps no file open, because there
// may be thousands.
func Inputs(names []string, stdin io.Reader) (all []*Input, _ error) {
	if len(names) == 0 {
		names = []string{"-"}
	}
	for _, name := range names {
		in := &Input{Size: -1, name: usertext.Escape(name), path: name}
		if name == "-" {
			in = &Input{Size: -1, name: "standard input", stdin: stdin}
		} else if err := in.check(); err != nil {
			return nil, in.failed("open", err)
		}
		all = append(all, in)
	}
	return all, nil
}

func (in *Input) check() error {
	info, err := os.Stat(in.path)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		return syscall.EISDIR
	case !info.Mode().IsRegular(): // opening a FIFO waits for its writer, and closing it ends that
		return unix.Access(in.path, unix.R_OK)
	}
	in.Size = info.Size()
	f, err := openFile(in.path)
	if err != nil {
		return err
	}
	return f.Close()
}

// failed returns an error that has the escaped name, and has it only once.
func (in *Input) failed(operation string, err error) error {
	if withPath, ok := errors.AsType[*os.PathError](err); ok {
		err = withPath.Err
	}
	return fmt.Errorf("%s %s: %w", operation, in.name, err)
}

// openFile avoids os.Open, which may set O_NONBLOCK. Then the file follow of a mount wouldn't wait for records.
func openFile(path string) (*os.File, error) {
	for {
		fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if err == nil {
			return os.NewFile(uintptr(fd), path), nil
		} else if !errors.Is(err, syscall.EINTR) {
			return nil, err
		}
	}
}
