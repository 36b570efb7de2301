package main

import (
	"debug/buildinfo"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// progressFlag has the absolute path of the file with the top-level tests that have passed. Each line has a package and a test.
const progressFlag = "-progress="

// These match lines in the output of a package.
var (
	// stoppedLine says that the tests were stopped by a signal or by their timeout.
	stoppedLine = regexp.MustCompile(`(?m)^(gotest: the tests got the signal |signal: |panic: test timed out )`)
	// faultLine reports a fault for which the package fails only at its exit, which it may never reach.
	faultLine = regexp.MustCompile(`WARNING: DATA RACE|WRONG ORDER OF LOCKS`)
	// resultLine is what go test prints after the program has exited.
	resultLine = regexp.MustCompile(`^(FAIL\t.*\n|exit status \d+\n|)$`)
)

// progress saves each top-level test as soon as it has passed, so that a later run can leave it out.
//
// A package can also fail outside of its tests, for example in TestMain. Any of the tests that have run may be the cause, so none
// of them counts. A later run starts each package, even if no test is left, and so notices a package that doesn't build or start.
type progress struct {
	file string
	// earlier has the tests that have passed in earlier runs.
	earlier  []name
	packages map[string]*packageProgress
	// stopped is set once a signal or a timeout has stopped some tests.
	stopped bool
	// err is the first error in saving the file.
	err error
}

// packageProgress is what a package has done in this run.
type packageProgress struct {
	// tests has the top-level tests with a result. It is false for those that have failed, or were skipped at least in part.
	tests map[string]bool
	// explained is set if a failed test, a signal or a timeout explains why the package fails.
	explained bool
	// testsEnded is set once package testing has printed FAIL. Later output is from TestMain.
	testsEnded bool
	// failedOutside is set if the package has failed outside of its tests.
	failedOutside bool
}

// cutProgressFlag returns the value of progressFlag or "", and the other arguments.
func cutProgressFlag(args []string) (file string, others []string) {
	for _, arg := range args {
		if value, ok := strings.CutPrefix(arg, progressFlag); ok {
			file = value
		} else {
			others = append(others, arg)
		}
	}
	return file, others
}

// readProgress reads a file, which may be missing. If its name is "", nothing is saved.
func readProgress(file string) (*progress, error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	p := &progress{file: file, packages: map[string]*packageProgress{}}
	for line := range strings.Lines(string(text)) {
		pkg, test, _ := strings.Cut(strings.TrimSpace(line), " ")
		p.earlier = append(p.earlier, name{pkg, test})
	}
	return p, nil
}

// add notes an event. output is what its test has printed so far.
func (p *progress) add(e event, output []string) {
	if p.file == "" {
		return
	}
	pkg := p.packages[e.Package]
	if pkg == nil {
		pkg = &packageProgress{tests: map[string]bool{}}
		p.packages[e.Package] = pkg
	}
	top, _, isSubtest := strings.Cut(e.Test, "/")
	switch {
	case stoppedLine.MatchString(e.Output):
		p.stopped = true
		pkg.explained = true
	case pkg.showsFault(e.Output), e.Action == "fail" && e.Test == "" && !pkg.explained:
		pkg.failedOutside = true
		p.save()
	case e.Test == "" && e.Output == "PASS\n":
		pkg.explained = false // a child of a test may have printed a stoppedLine
	case e.Test == "" && e.Output == "FAIL\n":
		pkg.testsEnded = true
	case e.Test == "":
	case e.Action == "fail":
		pkg.explained = true
		pkg.tests[top] = false
		p.save() // with -count, it may have passed before
	case e.Action == "skip" && !leftTo.MatchString(strings.Join(output, "")):
		pkg.tests[top] = false
	case e.Action == "pass" && !isSubtest:
		if _, known := pkg.tests[top]; !known {
			pkg.tests[top] = true
			p.save()
		}
	}
}

// showsFault reports whether a line of output shows a failure that may belong to no test.
func (pkg *packageProgress) showsFault(line string) bool {
	return faultLine.MatchString(line) || pkg.testsEnded && !resultLine.MatchString(line)
}

// noteLeftovers is called if the tests have left mounts or files that can't be removed. Then no test of this run counts, because
// any of them may be the cause. But tests that were stopped couldn't clean up.
func (p *progress) noteLeftovers() {
	if p.file == "" || p.stopped {
		return
	}
	clear(p.packages)
	p.save()
}

func (p *progress) save() {
	var text strings.Builder
	for _, test := range p.earlier {
		fmt.Fprintln(&text, test)
	}
	for _, path := range slices.Sorted(maps.Keys(p.packages)) {
		pkg := p.packages[path]
		for test, passed := range pkg.tests {
			if passed && !pkg.failedOutside {
				fmt.Fprintln(&text, name{path, test})
			}
		}
	}
	if err := replaceFile(p.file, text.String()); err != nil && p.err == nil {
		p.err = fmt.Errorf("save the progress: %w", err)
	}
}

// replaceFile leaves the old or the new content, even after a power failure.
func replaceFile(name, content string) error {
	f, err := os.Create(name + ".new")
	if err != nil {
		return err
	}
	_, err = f.WriteString(content)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}

// skipPassed takes the command line of a test program, and replaces progressFlag by a flag that leaves out what has passed.
func skipPassed(args []string) ([]string, error) {
	file, args := cutProgressFlag(args)
	if file == "" {
		return args, nil
	}
	p, err := readProgress(file)
	if err != nil {
		return nil, err
	}
	program, err := buildinfo.ReadFile(args[0])
	if err != nil {
		return nil, err
	}
	var patterns []string
	for _, test := range p.earlier {
		if test.Package+".test" == program.Path {
			patterns = append(patterns, "^"+test.Test+"$")
		}
	}
	// Only the last flag counts, so it must include the user's.
	const skipFlag = "-test.skip="
	for _, arg := range args {
		if pattern, ok := strings.CutPrefix(arg, skipFlag); ok && pattern != "" {
			patterns = append(patterns, pattern)
		}
	}
	return append(args, skipFlag+strings.Join(patterns, "|")), nil
}
