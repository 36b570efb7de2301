package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// ticksPerSecond is the unit of the times in /proc, on all architectures.
const ticksPerSecond = 100

// processes are those of this machine at one moment, by their IDs.
type processes struct {
	children map[int][]int
	// ticks has the CPU time of each process, with that of the children that it has waited for.
	ticks map[int]int
}

// readProcesses leaves out processes that can't be read. Most of them have just exited.
func readProcesses() processes {
	all := processes{children: map[int][]int{}, ticks: map[int]int{}}
	dirs, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, dir := range dirs {
		stat, err := os.ReadFile(dir + "/stat")
		if err != nil {
			continue
		}
		// These begin with field 3 of proc_pid_stat(5). The name before them may have spaces.
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) < 15 {
			continue
		}
		pid, parent := number(filepath.Base(dir)), number(fields[1])
		all.children[parent] = append(all.children[parent], pid)
		for _, ticks := range fields[11:15] {
			all.ticks[pid] += number(ticks)
		}
	}
	return all
}

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // the kernel has written them
	return n
}

// seconds returns the CPU time of a process and all its descendants.
func (p processes) seconds(pid int) float64 {
	sum := float64(p.ticks[pid]) / ticksPerSecond
	for _, child := range p.children[pid] {
		sum += p.seconds(child)
	}
	return sum
}
