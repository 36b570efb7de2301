package touch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"

	"klogfs/internal/base/system"
)

// Argument is the only argument of the child.
const Argument = "__inotify"

var errEnded = errors.New("the child process has ended")

// A Child makes calls in a mount. Its process starts at the first call, and again after it has died. It is safe for concurrent use.
type Child struct {
	mount Mount
	// pid is 0 while there is no process.
	pid atomic.Int64

	mu       sync.Mutex
	running  *process
	isClosed bool
}

// NewChild starts no process yet.
func NewChild(mount Mount) *Child { return &Child{mount: mount} }

// Has reports whether a thread belongs to the child.
func (c *Child) Has(thread uint32) bool {
	pid := c.pid.Load()
	return pid != 0 && system.IsThreadOf(int(thread), int(pid))
}

// Do makes a call, and waits for its end.
func (c *Child) Do(ctx context.Context, call Call) error {
	p, err := c.process()
	if err != nil {
		return err
	}
	return p.do(ctx, call)
}

// Close ends the process. Later calls fail.
func (c *Child) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isClosed = true
	if c.running != nil {
		_ = c.running.cmd.Process.Kill() // it may have ended already
	}
}

// process returns the process that runs, or a new one.
func (c *Child) process() (*process, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed {
		return nil, errEnded
	}
	if c.running != nil {
		return c.running, nil
	}
	p := &process{requests: make(chan request), ended: make(chan struct{})}
	started := make(chan error)
	go c.run(p, started)
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start a child process: %w", err)
	}
	c.running = p
	c.pid.Store(int64(p.cmd.Process.Pid))
	return p, nil
}

// run starts a process, and passes on its answers until it ends.
func (c *Child) run(p *process, started chan<- error) {
	runtime.LockOSThread() // the child is killed when the thread that has started it ends
	defer runtime.UnlockOSThread()
	input, output, err := p.start()
	started <- err
	if err != nil {
		return
	}
	go p.send(input, c.mount)
	p.receive(output)
	_ = p.cmd.Process.Kill() // its output may just have been garbled
	c.mu.Lock()
	c.running = nil
	c.pid.Store(0) // before another process can get the number
	c.mu.Unlock()
	close(p.ended)
	_ = p.cmd.Wait() // its calls have failed with errEnded
}

// process is one run of the child.
type process struct {
	cmd      *exec.Cmd
	requests chan request
	ended    chan struct{}
	lastID   atomic.Uint64
	// waiting has a chan answer for the ID of each call in progress.
	waiting sync.Map
}

func (p *process) start() (input io.Writer, output io.Reader, err error) {
	if err := system.HideFUSEFromChildren(); err != nil { // with the device, the child would wait for ever after a crash of its parent
		return nil, nil, err
	}
	path, err := system.Executable()
	if err != nil {
		return nil, nil, err
	}
	const ownGroup = true // so that Ctrl-Z doesn't stop it
	p.cmd = &exec.Cmd{Path: path, Args: []string{"klogfs", Argument}, Dir: "/", SysProcAttr: system.ChildAttributes(ownGroup)}
	if input, err = p.cmd.StdinPipe(); err != nil {
		return nil, nil, err
	}
	if output, err = p.cmd.StdoutPipe(); err != nil {
		return nil, nil, err
	}
	return input, output, p.cmd.Start()
}

// send writes the requests. That fails only if the process has ended, which receive notices.
func (p *process) send(input io.Writer, mount Mount) {
	encoder := json.NewEncoder(input)
	for err := encoder.Encode(mount); err == nil; {
		select {
		case r := <-p.requests:
			err = encoder.Encode(r)
		case <-p.ended:
			return
		}
	}
}

func (p *process) receive(output io.Reader) {
	decoder := json.NewDecoder(output)
	for {
		var a answer
		if decoder.Decode(&a) != nil {
			return
		}
		if answered, ok := p.waiting.LoadAndDelete(a.ID); ok {
			answered.(chan answer) <- a
		}
	}
}

func (p *process) do(ctx context.Context, call Call) error {
	r := request{p.lastID.Add(1), call}
	answered := make(chan answer, 1)
	p.waiting.Store(r.ID, answered)
	defer p.waiting.Delete(r.ID)
	for requests := p.requests; ; {
		select {
		case requests <- r:
			requests = nil
		case a := <-answered:
			if a.Error != "" {
				return errors.New(a.Error)
			}
			return nil
		case <-p.ended:
			return errEnded
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
