package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// name identifies a test of a package. Test is "" for the package itself.
type name struct{ Package, Test string }

func (n name) String() string { return strings.TrimSpace(n.Package + " " + n.Test) }

// event is a line of go test -json; see go doc test2json.
type event struct {
	name
	Action, Output string
	// Key and Value are the arguments of testing.T.Attr.
	Key, Value string
}

// printer reads the output of go test -json and prints the output of go test without -v: a
// line for each package, and the output of failed tests.
type printer struct {
	out io.Writer
	// line is the beginning of a line whose rest has not been written yet.
	line []byte
	// running has the output of packages and tests that are still running.
	running  map[name][]string
	summary  summary
	cpu      *cpuTimes
	progress *progress
}

func newPrinter(out io.Writer, progress *progress) *printer {
	return &printer{out: out, running: map[name][]string{}, summary: newSummary(), cpu: newCPUTimes(), progress: progress}
}

// Write processes output of go test -json.
func (p *printer) Write(b []byte) (int, error) {
	p.line = append(p.line, b...)
	for {
		line, rest, ok := bytes.Cut(p.line, []byte("\n"))
		if !ok {
			return len(b), nil
		}
		p.line = rest
		var e event
		if err := json.Unmarshal(line, &e); err != nil { // not from a test
			e = event{Action: "build-output", Output: string(line) + "\n"}
		}
		p.handle(e)
	}
}

func (p *printer) handle(e event) {
	e.Output = p.cpu.add(e)
	p.progress.add(e, p.running[e.name])
	if e.Test != "" {
		p.summary.add(e, p.running[e.name])
	}
	switch e.Action {
	case "build-output":
		fmt.Fprint(p.out, e.Output)
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			p.running[e.name] = append(p.running[e.name], e.Output)
		}
	case "fail":
		if e.Test == "" { // after a timeout, some tests are still running
			for n := range p.running {
				if n.Package == e.Package && n.Test != "" {
					p.summary.add(event{name: n, Action: "fail"}, nil)
					p.end(n, p.running[n])
				}
			}
		}
		p.end(e.name, p.running[e.name])
	case "pass", "skip":
		if e.Test == "" {
			output := p.running[e.name]
			p.end(e.name, output[max(len(output)-1, 0):]) // the result line
			return
		}
		p.end(e.name, nil)
	}
}

// end prints output of a package or test that has ended, and deletes it from p.running.
func (p *printer) end(n name, output []string) {
	fmt.Fprint(p.out, strings.Join(output, ""))
	delete(p.running, n)
}
