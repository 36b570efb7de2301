// Command gotest runs go test with the same arguments and prints its output. At the end, it
// lists the CPU time of the packages and of the slowest tests, why tests were skipped, and the attributes of tests.
//
// The tests get a directory of their own below $TMPDIR, which is removed at the end.
//
// With -progress=FILE, it saves the tests that pass in that file, and leaves out those that are already there.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
)

func main() {
	var code int
	var err error
	if len(os.Args) > 2 && os.Args[1] == execFlag {
		code, err = execTests(os.Args[2:])
	} else {
		code, err = run(os.Stdout, os.Args[1:])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "gotest:", err)
	}
	os.Exit(code)
}

// run returns the exit code of go test, or an error if it didn't run or its files can't be removed.
func run(out io.Writer, args []string) (int, error) {
	slowest, err := slowestToList()
	if err != nil {
		return 1, err
	}
	self, err := os.Executable()
	if err != nil {
		return 1, err
	}
	progressFile, args := cutProgressFlag(args)
	progress, err := readProgress(progressFile)
	if err != nil {
		return 1, err
	}
	temp, err := makeTempDir()
	if err != nil {
		return 1, err
	}
	wrapper := fmt.Sprintf(`"%s" %s "%s"`, self, execFlag, progressFlag+progressFile)
	cmd := exec.Command("go", append([]string{"test", "-json", "-exec", wrapper}, args...)...)
	cmd.Env = append(os.Environ(), "TMPDIR="+temp)
	p := newPrinter(out, progress)
	cmd.Stdout, cmd.Stderr = p, os.Stderr
	stopSampling := p.cpu.sampleRegularly()
	err = runThroughSignals(cmd)
	stopSampling()
	p.cpu.print(out, slowest)
	p.summary.print(out)
	if removeErr := removeTempDir(temp); removeErr != nil {
		progress.noteLeftovers()
		return 1, errors.Join(err, removeErr, progress.err)
	}
	if progress.err != nil {
		return 1, errors.Join(err, progress.err)
	}
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.Exited() {
		return exit.ExitCode(), nil
	} else if err != nil {
		return 1, err
	}
	return 0, nil
}

// runThroughSignals runs go test, and stops it after a signal, so that this process lives to clean up.
func runThroughSignals(cmd *exec.Cmd) error {
	signals := catchSignals(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() {
		for range signals {
			interrupt(cmd.Process)
		}
	}()
	return cmd.Wait()
}

// interrupt stops go test and its tests. go test waits for them only after SIGINT, and passes no signal on.
func interrupt(goTest *os.Process) {
	if goTest.Signal(os.Interrupt) != nil {
		return // it has exited
	}
	for _, child := range readProcesses().children[goTest.Pid] {
		_ = syscall.Kill(child, syscall.SIGTERM) // it may have exited
	}
}

// catchSignals catches those of some signals that aren't ignored, as by nohup.
func catchSignals(all ...os.Signal) <-chan os.Signal {
	caught := make(chan os.Signal, 1)
	for _, s := range all {
		if !signal.Ignored(s) {
			signal.Notify(caught, s)
		}
	}
	return caught
}

func forward(signals <-chan os.Signal, to *os.Process) {
	for s := range signals {
		_ = to.Signal(s) // it may have exited
	}
}

// slowestToList returns how many tests the summary lists.
func slowestToList() (int, error) {
	text := os.Getenv("SLOWEST_TESTS")
	if text == "" {
		return 15, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("SLOWEST_TESTS is %q: set it to a number of tests, or unset it", text)
	}
	return n, nil
}
