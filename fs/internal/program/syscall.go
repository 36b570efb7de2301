package program

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ChecksAccess reports whether a thread is known to wait in open(2) or access(2). The kernel may ask for a file's
// attributes then, but only to check its mode.
func ChecksAccess(thread uint32) bool {
	const open, access = 2, 21 // only amd64 still has these
	for range 100 {
		state, err := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", thread))
		if strings.HasPrefix(string(state), "running") { // it has sent its request, and is about to sleep
			time.Sleep(time.Millisecond)
			continue
		}
		field, _, _ := strings.Cut(string(state), " ")
		number, parseErr := strconv.Atoi(field)
		if err != nil || parseErr != nil {
			return false
		}
		switch number {
		case unix.SYS_OPENAT, unix.SYS_OPENAT2, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2:
			return true
		}
		return runtime.GOARCH == "amd64" && (number == open || number == access)
	}
	return false
}
