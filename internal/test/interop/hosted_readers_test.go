package interop

import (
	"io"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/timelimit"
)

// hostedReaderTests have the rules for readers that share a few connections.
var hostedReaderTests = map[string]func(*hostedCell){
	"stopped":   testStoppedReaders,
	"throttled": testInterruptUnderQuota,
	"silent":    testInterruptInSilence,
}

// neverGiveUp turns off the time limits, so that none of them can end a wait.
func (c *hostedCell) neverGiveUp() {
	c.timeout = endlessTimeout
	c.env = append(c.env, timelimit.Variable+"="+endlessTimeout)
}

// Readers that have stopped in the middle of a log, and followers that wait at its end, hold up no other reader. There are more
// of them than connections. They can go on later.
func testStoppedReaders(c *hostedCell) {
	const stopped, readBytes = mostConnections + 2, 2 << 20
	c.sizes = slices.Repeat([]int{6000}, stopped+1)
	c.createFilled()
	c.neverGiveUp()
	m := c.mount()
	var rests []io.Reader
	for n := range stopped {
		file := m.openFile(c.partition(n)+"/values", os.O_RDONLY)
		defer file.Close()
		var start strings.Builder
		if _, err := io.CopyN(&start, file, readBytes); err != nil {
			c.t.Fatal(err)
		}
		rests = append(rests, io.MultiReader(strings.NewReader(start.String()), file))
		follower := startFollower(m, c.partition(n))
		follower.await(c.t, func() bool { return follower.stderr.Count("opened") > 0 })
	}
	other := startProcess(c.t, "cat", m.path(c.partition(stopped), "values"))
	c.finish(other)
	c.checkValues("the other reader", strings.Fields(other.stdout.String()), c.values(stopped))
	for n, rest := range rests {
		text, err := io.ReadAll(rest)
		if err != nil {
			c.t.Fatal(err)
		}
		c.checkValues(c.partition(n), strings.Fields(string(text)), c.values(n))
	}
}

// A signal ends a read that waits for a quota, which here would take hours.
func testInterruptUnderQuota(c *hostedCell) {
	c.setQuota("consumer_byte_rate", 1)
	c.checkInterrupts(func() int { return int(c.traffic().Throttled[kmsg.Fetch]) })
}

// A signal ends a read from a broker that never answers a fetch.
func testInterruptInSilence(c *hostedCell) {
	c.proxy.Lose = func(req kmsg.Request) int {
		if req.Key() == kmsg.Fetch.Int16() {
			<-c.t.Context().Done()
		}
		return 0
	}
	c.checkInterrupts(func() int { return c.traffic().Requests[kmsg.Fetch] })
}

// checkInterrupts sends a signal to each kind of reader, once it has raised the count heldUp. A mount then still unmounts.
func (c *hostedCell) checkInterrupts(heldUp func() int) {
	c.createFilled()
	c.neverGiveUp()
	interrupt := func(start func() *process) {
		before := heldUp()
		p := start()
		p.await(c.t, func() bool { return heldUp() > before })
		p.Process.Signal(syscall.SIGTERM)
		c.succeeds(p) // it may fail
	}
	interrupt(func() *process { return c.start("cat", c.url(), c.name) })
	interrupt(func() *process { return c.start("mirror", "--once", "--topic", c.name, c.url(), c.t.TempDir()) })
	m := c.mount()
	interrupt(func() *process { return startProcess(c.t, "cat", m.path(c.partition(0), "values")) })
	m.umount()
}
