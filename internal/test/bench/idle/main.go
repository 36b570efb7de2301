// Command idle measures how much CPU time klogfs needs while a follower waits for records.
//
//	idle [-partitions N] [-time DURATION] [-own] [-file] KLOGFS
//
// It creates a log directory with many partitions, mounts it with the binary KLOGFS, and follows a partition
// that gets no records. Meanwhile it changes the directory as a busy broker does. With -own, the directory
// belongs to klogfs, and nobody changes it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

const followed = "quiet-0"

// options are those of the command line.
type options struct {
	klogfs     string
	partitions int
	time       time.Duration
	own, file  bool
}

func main() {
	var o options
	flag.IntVar(&o.partitions, "partitions", 10_000, "number of partitions")
	flag.DurationVar(&o.time, "time", 20*time.Second, "how long to measure")
	flag.BoolVar(&o.own, "own", false, "measure klogfs's own store")
	flag.BoolVar(&o.file, "file", false, "follow with cat, instead of klogfs follow")
	flag.Parse()
	o.klogfs = flag.Arg(0)
	if flag.NArg() != 1 {
		flag.Usage()
		os.Exit(2)
	}
	if err := o.run(os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "idle:", err)
		os.Exit(1)
	}
}

func (o options) run(out io.Writer) (err error) {
	dir, err := os.MkdirTemp("", "klogfs-idle")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	b, err := newBroker(filepath.Join(dir, "log"), o.partitions)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	broken := make(chan error, 1)
	if o.own {
		broken <- nil
	} else {
		go func() { broken <- b.run(ctx) }()
	}
	err = o.measure(out, b.dir, filepath.Join(dir, "mnt"))
	stop()
	return errors.Join(err, <-broken)
}

// measure mounts a log directory, and prints the CPU time of the processes.
func (o options) measure(out io.Writer, dir, mnt string) error {
	args := []string{"mount", "--log-level", "error"}
	if o.own {
		args = append(args, "--adopt")
	}
	mount, err := start(o.klogfs, append(args, dir, mnt)...)
	if err != nil {
		return err
	}
	defer mount.end()
	for begun := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		_, err := os.Stat(filepath.Join(mnt, followed))
		if err == nil {
			break
		}
		if time.Since(begun) > time.Minute {
			return err
		}
	}
	command, args := o.klogfs, []string{"follow", filepath.Join(mnt, followed)}
	if o.file {
		command, args = "cat", []string{filepath.Join(mnt, followed, "follow")}
	}
	follow, err := start(command, args...)
	if err != nil {
		return err
	}
	defer follow.end()
	mount.settle()
	processes := map[string]*process{"mount": mount, "follower": follow}
	before := map[string]time.Duration{}
	for name, p := range processes {
		before[name] = p.cpuTime()
	}
	time.Sleep(o.time)
	for name, p := range processes {
		fmt.Fprintf(out, "%s: %.2f %% of a core\n", name, 100*float64(p.cpuTime()-before[name])/float64(o.time))
	}
	return nil
}

// process is a running klogfs.
type process struct{ *exec.Cmd }

func start(name string, args ...string) (*process, error) {
	cmd := exec.Command(name, args...)
	cmd.Stderr = os.Stderr
	return &process{cmd}, cmd.Start()
}

func (p *process) end() {
	_ = p.Process.Signal(unix.SIGTERM) // it may have exited
	_ = p.Wait()
}

// settle waits until the process has done what it does after its start.
func (p *process) settle() {
	const busy = 100 * time.Millisecond
	for used := busy; used >= busy; {
		before := p.cpuTime()
		time.Sleep(2 * time.Second)
		used = p.cpuTime() - before
	}
}

// cpuTime returns the CPU time that the process has used (clock_getcpuclockid(3)).
func (p *process) cpuTime() time.Duration {
	const scheduled = 2
	var t unix.Timespec
	_ = unix.ClockGettime(int32(^p.Process.Pid)<<3|scheduled, &t) // 0 if the process has exited
	return time.Duration(t.Nano())
}
