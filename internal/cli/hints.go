package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/usertext"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

// hint adds advice to an error returned by opening a store.
func hint(err error) error {
	switch {
	case errors.Is(err, disk.ErrLocked):
		return fmt.Errorf("%w: stop that process, or mount with --read-only", err)
	case errors.Is(err, logstore.ErrCacheDir):
		return fmt.Errorf("%w: choose a directory you own for --cache-dir", err)
	case errors.Is(err, os.ErrPermission):
		return hintPermission(err, "mount with --read-only")
	case errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("%w: give the directory that contains the topic-partitions", err)
	}
	return err
}

// hintPermission adds the owner of the path that this user may not access. readOnly says how to do without writing.
func hintPermission(err error, readOnly string) error {
	denied := (*fs.PathError)(nil)
	if !errors.As(err, &denied) {
		return err
	}
	if denied.Op == "mkdir" {
		return fmt.Errorf("%w: as root, create it for this user: install -d -o %s %s", err, usertext.ShellWord(strings.TrimPrefix(userName(uint32(os.Geteuid())), "user ")), usertext.ShellPath(denied.Path))
	}
	owner := "its owner"
	if info, err := os.Stat(denied.Path); err == nil {
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			owner = userName(stat.Uid)
		}
	}
	if denied.Op == "open" && unix.Access(denied.Path, unix.R_OK) != nil {
		return fmt.Errorf("%w: run as %s, or let this user read it", err, owner)
	}
	return fmt.Errorf("%w: run as %s, or %s", err, owner, readOnly)
}

func userName(id uint32) string {
	text := strconv.FormatUint(uint64(id), 10)
	if u, err := user.LookupId(text); err == nil {
		return u.Username
	}
	return "user " + text
}

// hintUseMount is like hint, for commands that have the flag --mount.
func hintUseMount(err error) error {
	if errors.Is(err, logdir.ErrNotLogDir) {
		return fmt.Errorf("%w; if it is a mount point, mount it first; klogfs topic create --log-dirs creates a store", err)
	}
	if errors.Is(err, disk.ErrLocked) {
		return fmt.Errorf("%w: if it is mounted, use --mount MOUNTPOINT", err)
	}
	return hint(err)
}
