package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// summary collects what is printed after the last package.
type summary struct {
	// results counts tests and subtests by their last action: pass, fail or skip.
	results map[string]int
	// lacking is the number of tests that were skipped because something is missing. missing has the number for each
	// requirement.
	lacking int
	missing map[string]int
	// left counts the tests that belong to another tier, by its command.
	left map[string]int
	// seconds has the time of each test, and of each parallel subtest, because its parent's doesn't include it.
	seconds map[name]float64
}

func newSummary() summary {
	return summary{results: map[string]int{}, missing: map[string]int{}, left: map[string]int{}, seconds: map[name]float64{}}
}

// These match the messages of fixture.Missing, and of fixture.Long and fixture.Soak.
var (
	missing = regexp.MustCompile(`(?m)^\s*\S+\.go:\d+: missing ([^:]+): (.*)$`)
	leftTo  = regexp.MustCompile(`(?m)^\s*\S+\.go:\d+: left to (make \S+)$`)
)

// add notes an event of a test that has printed output.
func (s *summary) add(e event, output []string) {
	switch e.Action {
	case "pause":
		s.seconds[e.name] = 0
	case "pass", "fail", "skip":
		s.results[e.Action]++
		if _, parallel := s.seconds[e.name]; parallel || !strings.Contains(e.Test, "/") {
			s.seconds[e.name] = e.Elapsed
		}
	}
	if e.Action == "skip" {
		s.addSkipped(strings.Join(output, ""))
	}
}

func (s *summary) addSkipped(output string) {
	if m := leftTo.FindStringSubmatch(output); m != nil {
		s.left[m[1]]++
	} else if m := missing.FindStringSubmatch(output); m != nil {
		s.lacking++
		for name := range strings.SplitSeq(m[1], ", ") {
			s.missing[name+": "+m[2]]++
		}
	}
}

func (s *summary) print(out io.Writer) {
	s.printSlowest(out)
	if s.lacking > 0 {
		fmt.Fprintf(out, "\nTests skipped because something is missing: %d\n", s.lacking)
		for _, what := range slices.Sorted(maps.Keys(s.missing)) {
			fmt.Fprintf(out, "%6d need %s\n", s.missing[what], what)
		}
		fmt.Fprintln(out, "\"make deps\" installs the programs.")
	}
	fmt.Fprintln(out)
	for _, tier := range slices.Sorted(maps.Keys(s.left)) {
		fmt.Fprintf(out, "Longer tests that %q runs (see docs/internals/testing.md): %d\n", tier, s.left[tier])
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", s.results["pass"], s.results["fail"], s.results["skip"])
}

// printSlowest prints the ten slowest tests.
func (s *summary) printSlowest(out io.Writer) {
	names := slices.SortedFunc(maps.Keys(s.seconds), func(a, b name) int {
		return cmp.Or(cmp.Compare(s.seconds[b], s.seconds[a]), cmp.Compare(a.Package, b.Package), cmp.Compare(a.Test, b.Test))
	})
	if len(names) > 0 {
		fmt.Fprintln(out, "\nThe slowest tests:")
	}
	for _, n := range names[:min(len(names), 10)] {
		fmt.Fprintf(out, "%7.1f s  %s %s\n", s.seconds[n], n.Package, n.Test)
	}
}
