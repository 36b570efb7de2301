// Package boot tells whether a directory may have lost what wasn't synced.
package boot

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Of returns a text that changes if a directory may have lost what wasn't synced: when the machine restarts, when its
// disk is attached again, or when it is copied. It begins with the inode number, and is empty if the machine doesn't tell its boot.
func Of(dir string) string {
	var st unix.Stat_t
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || unix.Stat(dir, &st) != nil {
		return ""
	}
	device := fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))
	parts := []string{strconv.FormatUint(st.Ino, 10), device, string(bytes.TrimSpace(boot))}
	for _, name := range []string{"/diskseq", "/../diskseq"} { // of a disk, or of the disk around a partition
		if attached, err := os.ReadFile("/sys/dev/block/" + device + name); err == nil {
			parts = append(parts, string(bytes.TrimSpace(attached)))
		}
	}
	return strings.Join(parts, " ")
}
