// Package daemon has what a process needs that runs for long: the start in the background, signals, a log, and metrics.
package daemon

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strings"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
)

// MountedPrefix starts the line that a mount prints to standard error once it is mounted.
const MountedPrefix = "klogfs: mounted on "

// NoSyslog is the line that a daemon without a log file prints on a machine without syslog.
const NoSyslog = "klogfs: syslog isn't running, so the daemon keeps no log: for one, give --log-file FILE"

// daemonVariable is in the environment of the process that Start starts. Names that begin with KLOGFS_ stand for flags.
const daemonVariable = "_KLOGFS_IN_BACKGROUND"

// InBackground reports whether Start has started this process.
func InBackground() bool { return os.Getenv(daemonVariable) != "" }

// Started is a process in the background that is ready.
type Started struct {
	Process *os.Process
	// Line is what it has printed to say so.
	Line string
}

// Start runs a command in a background process, until that prints a line with the prefix ready to its standard error. The
// lines before it go to stderr. If the process exits first, Start returns an exit code other than 0.
func Start(args []string, ready string, stderr io.Writer) (_ Started, code int, _ error) {
	path, err := system.Executable()
	if err != nil {
		return Started{}, 0, fmt.Errorf("start in the background: %w", err)
	}
	cmd := &exec.Cmd{Path: path, Args: args, Env: append(os.Environ(), daemonVariable+"=1")}
	output, err := cmd.StderrPipe()
	if err != nil {
		return Started{}, 0, err
	}
	if err := cmd.Start(); err != nil {
		return Started{}, 0, fmt.Errorf("start in the background: %w", err)
	}
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), ready) {
			return Started{cmd.Process, lines.Text()}, 0, nil
		}
		fmt.Fprintln(stderr, lines.Text())
	}
	_ = cmd.Wait() // ProcessState has the exit code
	return Started{}, max(cmd.ProcessState.ExitCode(), 1), nil
}

// Detach separates a daemon from the terminal that it was started in. out is the output of its log.
//
// A mount calls it only once the store is mounted. Until an automount is complete, the kernel blocks all processes outside the
// automounter's process group that look at the mount point.
func Detach(stderr, out io.Writer, log *slog.Logger) {
	if _, err := unix.Setsid(); err != nil {
		log.Warn("process not detached from its terminal", slog.Any("cause", err))
	}
	background, ok := out.(*backgroundLog)
	if !ok {
		return
	}
	background.detached.Store(true)
	if background.syslog == io.Discard {
		fmt.Fprintln(stderr, NoSyslog)
	}
}

// NotifyReady tells systemd that a service with Type=notify has started. Outside of a service, it does nothing.
func NotifyReady(log *slog.Logger) {
	if _, err := systemd.SdNotify(true, systemd.SdNotifyReady); err != nil {
		log.Warn("systemd not notified of the start", slog.Any("cause", err))
	}
}

// NameProcess names this process klogfs for ps and pkill. Otherwise a process started by
// Start would be named exe.
func NameProcess() error { return system.NameProcess("klogfs") }

// CollectEarly makes the garbage collector run before the heap has doubled. That costs little if most of the heap is a cache
// of bytes. The variable GOGC overrides it.
func CollectEarly() { collectAt(25) }

// CollectSooner is like CollectEarly, for a heap of buffers that are soon garbage.
func CollectSooner() { collectAt(50) }

func collectAt(percent int) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(percent)
	}
}

// LimitMemory sets the garbage collector's memory limit, so that old decompressed data is
// freed before new data needs more memory. The variable GOMEMLIMIT overrides it.
func LimitMemory(decode int64) {
	const others = 192 << 20
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(decode + others)
	}
}

// AddProcessors lets a small machine run more goroutines at once than it has cores. A goroutine that waits for a
// FUSE request or a sync keeps its processor for a while, and a core would idle although there is work. The
// variable GOMAXPROCS and the CPU limit of a container override this.
func AddProcessors() {
	const least = 4
	if n := runtime.GOMAXPROCS(0); os.Getenv("GOMAXPROCS") == "" && n == runtime.NumCPU() && n > 1 && n < least {
		runtime.GOMAXPROCS(least)
	}
}
