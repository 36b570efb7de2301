package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/logstore/layout"
)

const (
	// startTimeout limits the time until a broker answers. Loading 5,000 partitions takes minutes on a busy machine.
	startTimeout = 10 * time.Minute
	// stopTimeout limits the time for a clean shutdown.
	stopTimeout = 5 * time.Minute
	// pollInterval is the time between two checks of a condition.
	pollInterval = 100 * time.Millisecond
)

// Broker is a KRaft node with a log directory. It is both a broker and a controller. If a
// method fails, the test fails. A Broker is not safe for concurrent use.
type Broker struct {
	tb testing.TB
	*node
}

// node is the part of a Broker that In shares between tests.
type node struct {
	k      *Kafka
	logDir string
	work   string
	addr   string
	output *os.File
	cmd    *exec.Cmd
	// exited is closed when cmd has exited.
	exited chan struct{}
}

// NewBroker returns a broker with a log directory, without starting it. It formats the log
// directory if it is new. props override the default server properties, and empty ones remove them. When the test ends,
// the broker is killed. If the test has failed, the end of the broker's log is printed.
func (k *Kafka) NewBroker(tb testing.TB, logDir string, props map[string]string) *Broker {
	tb.Helper()
	b := k.newNode(tb, logDir, ReserveAddr(tb), props)
	b.format(layout.NewUUID(), "--standalone")
	return b
}

// format formats the log directory, unless that was done.
func (b *Broker) format(clusterID string, flags ...string) {
	b.tb.Helper()
	if _, err := os.Stat(filepath.Join(b.logDir, layout.MetaPropertiesFile)); errors.Is(err, os.ErrNotExist) {
		b.k.Run(b.tb, "kafka.tools.StorageTool", append([]string{"format", "-t", clusterID, "-c", b.properties()}, flags...)...)
	}
}

// newNode is like NewBroker, but doesn't format the log directory. The node's controller listens
// on the address controller.
func (k *Kafka) newNode(tb testing.TB, logDir, controller string, props map[string]string) *Broker {
	tb.Helper()
	b := &Broker{tb, &node{k: k, logDir: logDir, work: tb.TempDir(), addr: ReserveAddr(tb)}}
	b.writeProperties(controller, props)
	var err error
	if b.output, err = os.OpenFile(b.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		b.Kill()
		_ = b.output.Close() // its content was already read
		if tb.Failed() {
			tb.Logf("end of the broker's log:\n%s", b.logTail())
		}
	})
	return b
}

// In returns the same broker for a subtest: errors end only the subtest. The broker keeps
// running until the test that created it ends.
func (b *Broker) In(tb testing.TB) *Broker { return &Broker{tb, b.node} }

func (b *Broker) properties() string { return filepath.Join(b.work, "server.properties") }
func (b *Broker) logFile() string    { return filepath.Join(b.work, "broker.log") }

// Log returns the log that the broker has written since NewBroker.
func (b *Broker) Log() []byte {
	b.tb.Helper()
	log, err := os.ReadFile(b.logFile())
	if err != nil {
		b.tb.Fatal(err)
	}
	return log
}

func (b *Broker) logTail() []byte {
	log, err := os.ReadFile(b.logFile())
	if err != nil {
		return []byte(err.Error())
	}
	return tail(log)
}

func (b *Broker) writeProperties(controller string, props map[string]string) {
	all := map[string]string{
		"process.roles":                                    "broker,controller",
		"node.id":                                          "1",
		"listeners":                                        "PLAINTEXT://" + b.addr + ",CONTROLLER://" + controller,
		"advertised.listeners":                             "PLAINTEXT://" + b.addr + ",CONTROLLER://" + controller,
		"controller.listener.names":                        "CONTROLLER",
		"controller.quorum.bootstrap.servers":              controller,
		"log.dirs":                                         b.logDir,
		"offsets.topic.replication.factor":                 "1",
		"offsets.topic.num.partitions":                     "1",
		"transaction.state.log.replication.factor":         "1",
		"transaction.state.log.min.isr":                    "1",
		"transaction.state.log.num.partitions":             "1",
		"share.coordinator.state.topic.replication.factor": "1",
		"share.coordinator.state.topic.min.isr":            "1",
		"group.initial.rebalance.delay.ms":                 "0",
		"auto.create.topics.enable":                        "false",
		"log.cleaner.dedupe.buffer.size":                   "8388608", // each start would clear 128 MB
	}
	maps.Copy(all, props)
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	var s strings.Builder
	for _, key := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(&s, "%s=%s\n", key, all[key])
	}
	if err := os.WriteFile(b.properties(), []byte(s.String()), 0o644); err != nil {
		b.tb.Fatal(err)
	}
}

// Addr returns the address for clients. It stays the same after a restart.
func (b *Broker) Addr() string { return b.addr }

// LogDir returns the broker's log directory.
func (b *Broker) LogDir() string { return b.logDir }

// Start starts the broker and waits until all partitions have a leader.
func (b *Broker) Start() {
	b.tb.Helper()
	b.Launch()
	b.waitReady()
}

// Launch starts the broker's process, without waiting for it.
func (b *Broker) Launch() {
	b.tb.Helper()
	if b.cmd != nil {
		b.tb.Fatal("the broker is already running")
	}
	cmd := exec.Command("java", b.k.java(b.work, "-Xmx512m", "kafka.Kafka", b.properties())...)
	cmd.SysProcAttr = killedWithParent()
	cmd.Stdout, cmd.Stderr = b.output, b.output
	if err := cmd.Start(); err != nil {
		b.tb.Fatal(err)
	}
	exited := make(chan struct{})
	b.cmd, b.exited = cmd, exited
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(exited)
	}()
}

// waitReady waits until the broker answers and all partitions have a leader.
func (b *Broker) waitReady() {
	b.tb.Helper()
	b.waitFor((*metadata).checkLeaders)
}

// waitFor waits until the broker answers with metadata for which check returns nil.
func (b *Broker) waitFor(check func(*metadata) error) {
	b.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	for {
		m, err := fetchMetadata(ctx, b.addr)
		if err == nil {
			err = check(m)
		}
		if err == nil {
			return
		}
		select {
		case <-b.exited:
			b.tb.Fatalf("the broker exited: %v", b.cmd.ProcessState)
		case <-ctx.Done():
			b.tb.Fatalf("the broker is not ready after %v: %v", startTimeout, err)
		case <-time.After(pollInterval):
		}
	}
}

// Stop shuts the broker down with SIGTERM and waits until it has exited.
func (b *Broker) Stop() {
	b.tb.Helper()
	if b.cmd == nil {
		return
	}
	if err := b.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		b.tb.Fatalf("stop the broker: %v", err)
	}
	select {
	case <-b.exited:
		b.cmd = nil
	case <-time.After(stopTimeout):
		b.tb.Fatalf("the broker is still running %v after SIGTERM", stopTimeout)
	}
}

// Kill kills the broker and waits until it has exited.
func (b *Broker) Kill() {
	if b.cmd == nil {
		return
	}
	_ = b.cmd.Process.Kill() // it may have exited
	<-b.exited
	b.cmd = nil
}

// Admin returns an Admin for this broker.
func (b *Broker) Admin() Admin { return NewAdmin(b.tb, b.addr) }

// CreateTopic creates a topic with one replica, and waits until its partitions answer.
func (b *Broker) CreateTopic(name string, partitions int, config map[string]string) {
	b.tb.Helper()
	b.Admin().CreateTopic(name, partitions, 1, config)
}

// Kcat runs kcat with this broker and returns its standard output.
func (b *Broker) Kcat(args ...string) []byte {
	b.tb.Helper()
	return output(b.tb, "kcat", append([]string{"-b", b.addr}, args...)...)
}
