package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// sampleInterval returns the time until the next look at the processes. A look takes several milliseconds of CPU time, and only
// a short run needs many.
func sampleInterval(elapsed time.Duration) time.Duration {
	const shortest, longest = 250 * time.Millisecond, 1500 * time.Millisecond
	return min(max(shortest, elapsed/200), longest)
}

// cpuTimes measures the CPU time of packages and tests, with that of the mounts and brokers that they start. A package's time is
// exact. A test's time is sampled, and tests that run at the same time share it equally. It is safe for concurrent use.
type cpuTimes struct {
	mu sync.Mutex
	// active has the packages whose tests are running.
	active map[string]*activePackage
	// packages and tests have seconds. A test's include those of its subtests.
	packages map[name]float64
	tests    map[name]float64
}

type activePackage struct {
	pid int
	// sampled is the CPU time at the last sample.
	sampled float64
	// running has the tests that have begun, and neither wait for their turn nor have ended.
	running map[string]bool
}

func newCPUTimes() *cpuTimes {
	return &cpuTimes{active: map[string]*activePackage{}, packages: map[name]float64{}, tests: map[name]float64{}}
}

// add notes an event, and returns its output without what execTests has added.
func (c *cpuTimes) add(e event) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := startedLine.FindStringSubmatch(e.Output); m != nil {
		c.active[e.Package] = &activePackage{pid: number(m[1]), running: map[string]bool{}}
		return ""
	}
	if m := usedLine.FindStringSubmatch(e.Output); m != nil {
		c.packages[name{Package: e.Package}], _ = strconv.ParseFloat(m[1], 64) // execTests has written it
		delete(c.active, e.Package)
		return e.Output[:len(e.Output)-len(m[0])]
	}
	if p := c.active[e.Package]; p != nil && e.Test != "" {
		switch e.Action {
		case "run", "cont":
			p.running[e.Test] = true
		case "pause", "pass", "fail", "skip":
			delete(p.running, e.Test)
		}
	}
	return e.Output
}

// sampleRegularly takes samples until stop is called.
func (c *cpuTimes) sampleRegularly() (stop func()) {
	stopped := make(chan struct{})
	begun := time.Now()
	go func() {
		for {
			select {
			case <-stopped:
				return
			case <-time.After(sampleInterval(time.Since(begun))):
				c.sample(readProcesses())
			}
		}
	}()
	return func() { stopped <- struct{}{} }
}

// sample gives the time that each package has used since the last sample to its running tests.
func (c *cpuTimes) sample(all processes) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for pkg, p := range c.active {
		// A process is missed if its parent waits for it while both are read.
		total := max(all.seconds(p.pid), p.sampled)
		working := p.innermostTests()
		for test := range working {
			for ; test != ""; test = parentOf(test) {
				c.tests[name{pkg, test}] += (total - p.sampled) / float64(len(working))
			}
		}
		p.sampled = total
	}
}

// innermostTests returns the running tests that don't wait for a subtest.
func (p *activePackage) innermostTests() map[string]bool {
	innermost := maps.Clone(p.running)
	for test := range p.running {
		for parent := parentOf(test); parent != ""; parent = parentOf(parent) {
			delete(innermost, parent)
		}
	}
	return innermost
}

// parentOf returns the test that runs a subtest, or "".
func parentOf(test string) string { return test[:max(strings.LastIndexByte(test, '/'), 0)] }

// print lists all packages, and a number of tests.
func (c *cpuTimes) print(out io.Writer, tests int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var total float64
	for _, seconds := range c.packages {
		total += seconds
	}
	printSlowest(out, fmt.Sprintf("CPU time of the packages, %.1f s in all:", total), c.packages, len(c.packages))
	printSlowest(out, "CPU time of the slowest tests:", c.tests, tests)
}

func printSlowest(out io.Writer, title string, seconds map[name]float64, limit int) {
	names := slices.SortedFunc(maps.Keys(seconds), func(a, b name) int {
		return cmp.Or(cmp.Compare(seconds[b], seconds[a]), cmp.Compare(a.Package, b.Package), cmp.Compare(a.Test, b.Test))
	})
	names = names[:min(len(names), limit)]
	if len(names) > 0 {
		fmt.Fprintf(out, "\n%s\n", title)
	}
	for _, n := range names {
		fmt.Fprintf(out, "%7.1f s  %s\n", seconds[n], n)
	}
}
