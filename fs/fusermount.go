package fs

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
)

// fusermountDirs are the directories in which fusermount3 is usually installed. The PATH of a
// daemon may not contain them.
var fusermountDirs = []string{"/usr/bin", "/bin", "/usr/local/bin", "/usr/sbin", "/sbin", "/run/wrappers/bin"}

// fuseConf is the configuration file of fusermount3.
const fuseConf = "/etc/fuse.conf"

// fusermountPath finds the program that mounts and unmounts for users other than root. FUSE 2's
// fusermount can unmount, too.
func fusermountPath() (string, error) {
	for _, name := range []string{"fusermount3", "fusermount"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
		for _, dir := range fusermountDirs {
			if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
				return path, nil
			}
		}
	}
	return "", errors.New("fusermount3 not found in PATH or the usual directories: install the package fuse3, or run klogfs as root")
}

// fusermount unmounts for users other than root.
func fusermount(flag, point string) error {
	path, err := fusermountPath()
	if err != nil {
		return err
	}
	cmd := exec.Command(path, flag, point)
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return nil
	case bytes.Contains(out, []byte("resource busy")):
		return unix.EBUSY
	}
	return fmt.Errorf("%s %s %s: %s: %w", path, flag, point, bytes.TrimSpace(out), err)
}

// mountedBy returns the ID of the user who mounted a FUSE file system.
func mountedBy(info *mountinfo.Info) string {
	for option := range strings.SplitSeq(info.VFSOptions, ",") {
		if id, ok := strings.CutPrefix(option, "user_id="); ok {
			return id
		}
	}
	return ""
}

// addFusermountToPath adds the directory of fusermount3 to the PATH, where go-fuse looks for it.
func addFusermountToPath() {
	if _, err := exec.LookPath("fusermount3"); err == nil {
		return
	}
	if path, err := fusermountPath(); err == nil {
		_ = os.Setenv("PATH", os.Getenv("PATH")+string(os.PathListSeparator)+filepath.Dir(path)) // fails only for invalid names
	}
}

// mountsItself reports whether this process can mount without fusermount3.
func mountsItself() bool {
	status, _ := os.ReadFile("/proc/self/status") // without it, the scan fails
	_, effective, _ := strings.Cut(string(status), "\nCapEff:")
	var capabilities uint64
	_, err := fmt.Sscanf(effective, "%x", &capabilities)
	return err == nil && system.MayMount(capabilities)
}

// CheckAllowOther returns an error if this user may not let other users see a mount.
func CheckAllowOther() error {
	if mountsItself() {
		return nil
	}
	conf, err := os.ReadFile(fuseConf)
	if errors.Is(err, os.ErrPermission) {
		return nil // fusermount3 can read it
	}
	for line := range strings.Lines(string(conf)) {
		line, _, _ = strings.Cut(line, "#")
		if strings.TrimSpace(line) == "user_allow_other" {
			return nil
		}
	}
	return fmt.Errorf("--allow-other needs the line user_allow_other in %s, unless root mounts", fuseConf)
}

// mountError explains why mounting failed. fusermount3 prints the reason to standard error, and
// go-fuse returns only its exit code.
func (m *Mount) mountError(err error) error {
	point := m.point
	if m.isHandedOver {
		return fmt.Errorf("serve %s: %w: it must be mounted first, and a descriptor can serve only once", point, err)
	}
	if os.Geteuid() == 0 {
		return fmt.Errorf("mount on %s: %w", point, err)
	}
	if _, err := fusermountPath(); err != nil {
		return fmt.Errorf("mount on %s: %w", point, err)
	}
	return fmt.Errorf("mount on %s: %s, see its message above", point, strings.TrimSpace(err.Error()))
}
