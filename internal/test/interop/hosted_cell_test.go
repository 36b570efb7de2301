package interop

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/kafkatest"
)

// hostedCell is one command under one condition. Its name is its client.id, its group, and the start of its topics' names. The
// condition changes the fields before the command runs. klogfs goes through a proxy of its own, and the referee doesn't.
type hostedCell struct {
	// kafkaClient is the referee.
	*kafkaClient
	brokers *hostedBrokers
	name    string
	needs   []kmsg.Key
	rest    func()

	broker *kafkatest.Broker
	// listener is the broker's address for klogfs.
	listener   string
	proxy      kafkatest.Proxy
	properties string
	env        []string
	timeout    string

	sizes []int
	// dated is the timestamp of the records. If it is zero, they get the time of writing.
	dated time.Time
	// commitBytes is the size of the metadata of each committed offset.
	commitBytes int
	// mayFail is set if a write may fail as unconfirmed.
	mayFail bool
	// beforeUnmount ends what looks into the mount.
	beforeUnmount func()

	// mounted is set once the command has a mount.
	mounted atomic.Pointer[mount]
	// backedUp is the size of the first partition in a backup, or 0.
	backedUp int
	// logs has the standard error output of klogfs.
	logs []fmt.Stringer
	// flags starts the proxy, and returns the flags with which klogfs reaches the broker.
	flags func() []string
}

func newHostedCell(t *testing.T, brokers *hostedBrokers, name string, sizes []int) *hostedCell {
	c := &hostedCell{brokers: brokers, name: name, sizes: sizes, timeout: "1m", properties: "client.id=" + name + "\n"}
	c.use(t, brokers.usual)
	c.beforeUnmount = func() {}
	c.proxy.Meter = &kafkatest.Meter{}
	c.flags = sync.OnceValue(func() []string {
		tunnel := c.listener + "=" + c.proxy.Start(t, c.listener)
		return []string{"--timeout", c.timeout, "--command-config", privateFile(t, c.properties), "--connect-to", tunnel}
	})
	t.Cleanup(func() { t.Logf("traffic: %s", describeTraffic(c.traffic())) })
	return c
}

// use chooses the cell's broker.
func (c *hostedCell) use(t *testing.T, b *kafkatest.Broker) {
	c.broker = b
	c.listener = b.Addr()
	c.kafkaClient = newKafkaClient(t, b.Addr())
}

func (c *hostedCell) url() string                { return "kafka://" + c.listener }
func (c *hostedCell) traffic() kafkatest.Traffic { return c.proxy.Meter.Traffic() }

// start starts a command of klogfs.
func (c *hostedCell) start(command string, args ...string) *process {
	p := startProcess(c.t, "env", slices.Concat(c.env, []string{klogfsBinary(c.t), command}, c.flags(), args)...)
	c.logs = append(c.logs, &p.stderr)
	return p
}

// mount mounts the cluster.
func (c *hostedCell) mount(flags ...string) *mount {
	m := newMountWith(c.t, c.env, c.url(), slices.Concat(c.flags(), flags)...)
	c.mounted.Store(m)
	c.t.Cleanup(c.beforeUnmount)
	c.logs = append(c.logs, m.stderr)
	return m
}

// succeeds waits until a program has exited, and reports whether its exit code is 0.
func (c *hostedCell) succeeds(p *process) bool {
	c.t.Helper()
	select {
	case <-p.exited:
	case <-time.After(hangTimeout):
		c.t.Fatalf("%s is still running", p)
	}
	return p.ProcessState.Success()
}

// finish waits for programs that must succeed.
func (c *hostedCell) finish(programs ...*process) {
	c.t.Helper()
	for _, p := range programs {
		if !c.succeeds(p) {
			c.t.Fatalf("%s: %v", p, p.ProcessState)
		}
	}
}

// said returns the messages of klogfs.
func (c *hostedCell) said() string {
	var all strings.Builder
	for _, log := range c.logs {
		all.WriteString(log.String())
	}
	return all.String()
}

// status returns the mount's status.json, or nothing if there is no mount. Any goroutine may call it.
func (c *hostedCell) status() string {
	m := c.mounted.Load()
	if m == nil {
		return ""
	}
	text, err := os.ReadFile(m.path("status.json"))
	if err != nil {
		c.t.Error(err)
	}
	return string(text)
}

// watch calls look now and then, until it returns true or the returned function is called.
func (c *hostedCell) watch(look func() (done bool)) (stop func()) {
	stopped := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for !look() {
			select {
			case <-stopped:
				return
			case <-time.After(250 * time.Millisecond):
			}
		}
	})
	return sync.OnceFunc(func() {
		close(stopped)
		watching.Wait()
	})
}

func describeTraffic(t kafkatest.Traffic) string {
	var requests []string
	for key, count := range t.Requests {
		text := fmt.Sprint(count, " ", key.Name())
		if t.Throttled[key] > 0 {
			text += fmt.Sprintf(" (throttled for %v)", t.Throttled[key])
		}
		requests = append(requests, text)
	}
	slices.Sort(requests)
	return fmt.Sprintf("%s; %d logins and %d refusals; %d losses; the largest request has %d bytes",
		strings.Join(requests, ", "), t.Logins, t.RefusedLogins, t.Losses, t.LargestRequest)
}
