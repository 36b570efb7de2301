package daemon

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// PIDFile has the ID of this process, and is locked while the process runs. It is nil without --pid-file.
type PIDFile struct{ file *os.File }

// WritePIDFile creates the file, or replaces one that a killed process has left.
func WritePIDFile(name string) (*PIDFile, error) {
	if name == "" {
		return nil, nil
	}
	file, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o644)
	if err != nil {
		return nil, fmt.Errorf("--pid-file: %w", err)
	}
	p := &PIDFile{file}
	if err := p.claim(); err != nil {
		return nil, errors.Join(fmt.Errorf("--pid-file %s: %w", name, err), file.Close())
	}
	if !p.isNamed() { // its last process has just removed it
		_ = file.Close() // nobody can read it
		return WritePIDFile(name)
	}
	return p, nil
}

func (p *PIDFile) claim() error {
	old, err := p.read()
	if err != nil {
		return err
	}
	err = unix.Flock(int(p.file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return fmt.Errorf("its process %s is still running: stop it, or choose another file", old)
	}
	if err != nil {
		return err
	}
	if err := p.file.Truncate(0); err != nil {
		return err
	}
	_, err = p.file.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	return err
}

// read returns the ID in the file, or "". A mistyped name must not destroy another file.
func (p *PIDFile) read() (string, error) {
	const longest = 16
	other := errors.New("it exists, and has no process ID: choose another file")
	info, err := p.file.Stat()
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() || info.Size() > longest {
		return "", other
	}
	content, err := io.ReadAll(p.file)
	id := strings.TrimSpace(string(content))
	if strings.Trim(id, "0123456789") != "" {
		return "", other
	}
	return id, err
}

// isNamed reports whether the name still leads to the open file.
func (p *PIDFile) isNamed() bool {
	named, err := os.Lstat(p.file.Name())
	if err != nil {
		return false
	}
	open, err := p.file.Stat()
	return err == nil && os.SameFile(named, open)
}

// Remove removes the file, unless somebody else has removed or replaced it.
func (p *PIDFile) Remove() error {
	if p == nil {
		return nil
	}
	var err error
	if p.isNamed() {
		err = os.Remove(p.file.Name())
	}
	return errors.Join(err, p.file.Close())
}
