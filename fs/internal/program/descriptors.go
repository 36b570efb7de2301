package program

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// closesOnExec reports whether a thread is known to have a file open, and only with O_CLOEXEC.
func closesOnExec(thread uint32, isFile func(ino string) bool) bool {
	dir := fmt.Sprintf("/proc/%d/fdinfo", thread)
	descriptors, _ := os.ReadDir(dir) // without them, nothing is known
	found := false
	for _, fd := range descriptors {
		info, err := os.ReadFile(filepath.Join(dir, fd.Name()))
		if err != nil || !isFile(field(info, "ino")) {
			continue
		}
		flags, err := strconv.ParseUint(field(info, "flags"), 8, 64)
		if err != nil || flags&syscall.O_CLOEXEC == 0 {
			return false
		}
		found = true
	}
	return found
}

// field returns a field of a descriptor's file in fdinfo, or "".
func field(info []byte, name string) string {
	_, rest, _ := strings.Cut(string(info), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}
