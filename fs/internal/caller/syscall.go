package caller

import (
	"strconv"
	"strings"
	"time"

	"klogfs/internal/base/system"
)

// ChecksAccess reports whether a thread is known to wait in a call like open(2) or access(2). The kernel may ask for a file's
// attributes then, but only to check its mode.
func (id ID) ChecksAccess() bool {
	number, ok := id.systemCall()
	return ok && system.IsAccessCall(number)
}

// Splices reports whether a thread is known to wait in splice(2) or sendfile(2).
func (id ID) Splices() bool {
	number, ok := id.systemCall()
	return ok && system.IsSpliceCall(number)
}

// systemCall returns the system call in which a thread waits, or false if klogfs may not see it.
func (id ID) systemCall() (number int, ok bool) {
	for range 100 {
		fields := strings.Fields(id.read("syscall"))
		if len(fields) == 0 {
			break
		}
		if fields[0] != "running" {
			number, err := strconv.Atoi(fields[0])
			return number, err == nil
		}
		time.Sleep(time.Millisecond) // it has sent its request, and is about to sleep
	}
	return 0, false
}
