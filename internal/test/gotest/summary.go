package main

import (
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
	// counts has what tests have reported with testing.T.Attr. Unlike their logs, it is printed although they pass.
	counts []string
}

func newSummary() summary {
	return summary{results: map[string]int{}, missing: map[string]int{}, left: map[string]int{}}
}

// These match the messages of fixture.Missing, and of fixture.Long and fixture.Soak.
var (
	missing = regexp.MustCompile(`(?m)^\s*\S+\.go:\d+: missing ([^:]+): (.*)$`)
	leftTo  = regexp.MustCompile(`(?m)^\s*\S+\.go:\d+: left to (make \S+)$`)
)

// add notes an event of a test that has printed output.
func (s *summary) add(e event, output []string) {
	switch e.Action {
	case "pass", "fail", "skip":
		s.results[e.Action]++
	case "attr":
		s.counts = append(s.counts, e.Key+": "+e.Value)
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
	if s.lacking > 0 {
		fmt.Fprintf(out, "\nTests skipped because something is missing: %d\n", s.lacking)
		for _, what := range slices.Sorted(maps.Keys(s.missing)) {
			fmt.Fprintf(out, "%6d need %s\n", s.missing[what], what)
		}
		fmt.Fprintln(out, "\"make deps\" installs the programs.")
	}
	fmt.Fprintln(out)
	for _, count := range s.counts {
		fmt.Fprintln(out, count)
	}
	for _, tier := range slices.Sorted(maps.Keys(s.left)) {
		fmt.Fprintf(out, "Longer tests that %q runs (see docs/internals/testing.md): %d\n", tier, s.left[tier])
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", s.results["pass"], s.results["fail"], s.results["skip"])
}
