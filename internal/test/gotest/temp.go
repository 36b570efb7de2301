package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// makeTempDir creates the directory for the files of one run. Tests that are interrupted or time out don't remove their files.
// The name is short, because the path of a socket has at most 107 bytes.
func makeTempDir() (string, error) {
	dir, err := os.MkdirTemp("", "k")
	if err != nil {
		return "", err
	}
	// Some tests run programs as other users.
	if err := os.Chmod(dir, 0o777|fs.ModeSticky); err != nil {
		return "", err
	}
	return dir, nil
}

// removeTempDir removes the directory of a run. It first detaches what is still mounted there, and so deletes nothing in a mount.
func removeTempDir(dir string) error {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return err
	}
	if err := unmountBelow(dir); err != nil {
		return err
	}
	if os.RemoveAll(dir) == nil {
		return nil
	}
	// Tests make directories read-only.
	if out, err := exec.Command("chmod", "-R", "u+rwX", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("make %s writable: %w: %s", dir, err, out)
	}
	return os.RemoveAll(dir)
}

var unescapeMountPoint = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

func unmountBelow(dir string) error {
	table, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return err
	}
	for _, line := range slices.Backward(slices.Collect(strings.Lines(string(table)))) {
		point := unescapeMountPoint.Replace(strings.Split(line, " ")[1])
		if !strings.HasPrefix(point, dir+"/") {
			continue
		}
		if unix.Unmount(point, unix.MNT_DETACH) == nil {
			continue
		}
		if out, err := exec.Command("fusermount3", "-uz", point).CombinedOutput(); err != nil {
			return fmt.Errorf("unmount %s: %w: %s", point, err, out)
		}
	}
	return nil
}
