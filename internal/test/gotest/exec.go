package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// execFlag is the first argument when go test starts a package's tests through this program.
const execFlag = "-exec-tests"

// These match the lines that execTests adds to the output of the tests.
var (
	startedLine = regexp.MustCompile(`^gotest: started as process (\d+)\n$`)
	usedLine    = regexp.MustCompile(`gotest: used ([\d.]+) s of CPU time\n$`)
)

// execTests runs the test program of a package, and returns its exit code. It prints the CPU time of the program and of all
// processes that it has started.
func execTests(args []string) (int, error) {
	args, err := skipPassed(args)
	if err != nil {
		return 1, err
	}
	// A daemon leaves its parent. As a child of this process, it still counts.
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return 1, fmt.Errorf("adopt daemons: %w", err)
	}
	fmt.Printf("gotest: started as process %d\n", os.Getpid())

	signals := catchSignals(os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	runtime.LockOSThread() // Pdeathsig is sent when the thread ends
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return 1, err
	}
	go forward(signals, cmd.Process)
	status, err := reapUntil(cmd.Process.Pid)
	if err != nil {
		return 1, err
	}

	var usage unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_CHILDREN, &usage); err != nil {
		return 1, err
	}
	used := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	fmt.Printf("gotest: used %.3f s of CPU time\n", used.Seconds())
	if status.Signaled() {
		return 1, fmt.Errorf("the tests got the signal %q", status.Signal())
	}
	return status.ExitStatus(), nil
}

// reapUntil waits for all children that exit, until one of them has a process ID.
func reapUntil(pid int) (unix.WaitStatus, error) {
	for {
		var status unix.WaitStatus
		exited, err := unix.Wait4(-1, &status, 0, nil)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil || exited == pid {
			return status, err
		}
	}
}
