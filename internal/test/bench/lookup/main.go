// Command lookup measures how long it takes to look up a record by its path: to open, read
// and close the file, in random order.
//
//	lookup [-n COUNT] [-max N] [-base B] [-step S] [-seed SEED] PATTERN
//
// PATTERN is a path with one %d, which is replaced with B + S*i for random i less than N.
// The command prints the median and the 99th percentile in µs.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// bufferSize is larger than all records of the benchmark data.
const bufferSize = 4096

// work has the options of the command.
type work struct {
	pattern           string
	count             int
	limit, base, step int64
	seed              uint64
}

func main() {
	var w work
	flag.IntVar(&w.count, "n", 20000, "the number of look-ups")
	flag.Int64Var(&w.limit, "max", 1000000, "random numbers are less than `N`")
	flag.Int64Var(&w.base, "base", 0, "the path's number for random number 0")
	flag.Int64Var(&w.step, "step", 1, "the difference between the path's numbers")
	flag.Uint64Var(&w.seed, "seed", 7, "the seed of the random numbers")
	flag.Parse()
	w.pattern = flag.Arg(0)
	if err := w.run(os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "lookup:", err)
		os.Exit(1)
	}
}

func (w work) run(out io.Writer) error {
	if strings.Count(w.pattern, "%d") != 1 || w.count < 1 || w.limit < 1 {
		return errors.New("usage: lookup [-n COUNT] [-max N] PATTERN, with one %d in PATTERN")
	}
	random := rand.New(rand.NewPCG(w.seed, w.seed))
	paths := make([]string, w.count)
	for i := range paths {
		paths[i] = strings.Replace(w.pattern, "%d", fmt.Sprint(w.base+w.step*random.Int64N(w.limit)), 1)
	}
	took := make([]time.Duration, w.count)
	buffer := make([]byte, bufferSize)
	for i, path := range paths {
		start := time.Now()
		if err := readOnce(path, buffer); err != nil {
			return err
		}
		took[i] = time.Since(start)
	}
	slices.Sort(took)
	fmt.Fprintf(out, "%.1f %.1f\n", micros(took[w.count/2]), micros(took[w.count*99/100]))
	return nil
}

// readOnce uses system calls directly, because package os adds an fstat to each open.
func readOnce(path string, buffer []byte) error {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", path, err)
	}
	n, err := syscall.Read(fd, buffer)
	if err == nil && n == 0 {
		err = io.ErrUnexpectedEOF
	}
	if err := errors.Join(err, syscall.Close(fd)); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }
