package caller

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"klogfs/internal/base/system"
)

// An ID is that of a thread or a process. The kernel gives the ID 0 to all callers in another PID namespace.
type ID uint32

// IsVisible reports whether klogfs may look at a thread in /proc.
func (id ID) IsVisible() bool {
	isVisible, _ := id.look()
	return isVisible
}

// IsAlone reports whether a thread is known to be the only one of its process.
func (id ID) IsAlone() bool {
	_, isAlone := id.look()
	return isAlone
}

// look is like IsVisible. It also reports whether the thread is the only one of its process.
func (id ID) look() (isVisible, isAlone bool) {
	const linksWithOneThread = 3
	var stat syscall.Stat_t
	isVisible = id != 0 && syscall.Stat(id.path("task"), &stat) == nil
	return isVisible, stat.Nlink == linksWithOneThread
}

// Process returns the process of a thread, or the thread itself if klogfs can't see it.
func (id ID) Process() ID {
	if id == 0 || system.IsThreadOf(int(id), int(id)) {
		return id
	}
	return cmp.Or(id.relative("Tgid"), id)
}

// InProcessOf reports whether two threads belong to the same process. It returns false if one of them has ended or isn't visible.
func (id ID) InProcessOf(other ID) bool {
	if id == 0 || other == 0 {
		return false
	}
	return id == other || id.Process() == other.Process()
}

// DescendsFrom reports whether a thread belongs to a process or to a descendant of it. All hidden threads count as one process.
func (id ID) DescendsFrom(process ID) bool {
	return id == process || slices.Contains(id.upTo(process), process)
}

// Threads returns all threads of a thread's process, or only that one if klogfs can't see it.
func (id ID) Threads() []ID {
	threads := []ID{id}
	tasks, _ := listProc(id.path("task")) // without them, only the thread itself is known
	for _, task := range tasks {
		if thread, err := strconv.ParseUint(task, 10, 32); err == nil {
			threads = append(threads, ID(thread))
		}
	}
	return threads
}

// HasGroup reports whether a thread has a supplementary group.
func (id ID) HasGroup(gid uint32) bool {
	return slices.Contains(strings.Fields(field(id.read("status"), "Groups")), fmt.Sprint(gid))
}

// Family yields the process of a thread, and then its ancestors, as far as klogfs can see them.
func (id ID) Family() iter.Seq[ID] {
	return func(yield func(ID) bool) {
		process := id.Process()
		for process != 0 && yield(process) {
			process = process.relative("PPid")
		}
	}
}

// upTo returns the Family of a thread up to a process.
func (id ID) upTo(last ID) (family []ID) {
	for process := range id.Family() {
		family = append(family, process)
		if process == last {
			break
		}
	}
	return family
}

// relative returns a process from the first lines of a thread's status, or 0.
func (id ID) relative(name string) ID {
	status, err := readStart(id.path("status"))
	if err != nil {
		return 0
	}
	process, err := strconv.ParseUint(field(status, name), 10, 32)
	if err != nil {
		return 0
	}
	return ID(process)
}
