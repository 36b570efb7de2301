// Command gotest runs go test with the same arguments and prints its output. At the end, it
// lists the slowest tests, and why tests were skipped.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
)

func main() {
	code, err := run(os.Stdout, os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "gotest:", err)
	}
	os.Exit(code)
}

// run returns the exit code of go test, or an error if it didn't run.
func run(out io.Writer, args []string) (int, error) {
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	p := newPrinter(out)
	cmd.Stdout, cmd.Stderr = p, os.Stderr
	// Ctrl-C also interrupts go test. Wait until it has exited.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	err := cmd.Run()
	p.summary.print(out)
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.Exited() {
		return exit.ExitCode(), nil
	} else if err != nil {
		return 1, err
	}
	return 0, nil
}
