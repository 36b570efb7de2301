package interop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"klogfs/internal/test/kafkatest"
)

// restored is a broker or a cluster that runs on a restored backup.
type restored struct {
	*kafkaClient
	scripts string // the directory of Kafka's tools
	dirs    []string
	// stdout and stderr are those of klogfs restore.
	stdout, stderr string
	nodes          []*kafkatest.Broker
}

// runRestore restores a backup to some new directories, and checks them. The last argument is the backup.
func runRestore(t *testing.T, nodes int, args ...string) *restored {
	t.Helper()
	r := &restored{scripts: kafkatest.Require(t).Scripts(t)}
	for range nodes {
		r.dirs = append(r.dirs, filepath.Join(t.TempDir(), "restored"))
	}
	r.stdout, r.stderr = runProgram(t, 0, klogfsBinary(t), append(append([]string{"restore"}, args...), r.dirs...)...)
	for _, dir := range r.dirs {
		runKlogfs(t, "check", dir)
	}
	return r
}

func klogfsBinary(t *testing.T) string {
	t.Helper()
	name, err := buildKlogfs()
	if err != nil {
		t.Fatal(err)
	}
	return name
}

// runProgram runs a program, and checks its exit code.
func runProgram(t *testing.T, code int, name string, args ...string) (stdout, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
	defer cancel()
	var out, messages strings.Builder
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &messages, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	err := cmd.Run()
	if cmd.Process != nil {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // what it has left in the background
	}
	if cmd.ProcessState.ExitCode() != code {
		t.Fatalf("%s: %v, want exit code %d\n%.5000s\n%.5000s", cmd, err, code, &out, &messages)
	}
	return out.String(), messages.String()
}

// start starts a node on each directory.
func (r *restored) start(t *testing.T, props map[string]string) *restored {
	t.Helper()
	k := kafkatest.Require(t)
	if len(r.dirs) == 1 {
		b := k.NewBroker(t, r.dirs[0], props)
		b.Start()
		r.kafkaClient, r.nodes = newKafkaClient(t, b.Addr()), []*kafkatest.Broker{b}
		return r
	}
	c := k.ClusterOn(t, r.dirs, props)
	c.Start()
	c.Each(func(b *kafkatest.Broker) { r.nodes = append(r.nodes, b) })
	r.kafkaClient = newKafkaClient(t, c.Addrs()...)
	return r
}

// shell runs a command line that can use Kafka's tools. $SERVER is the address of a broker.
func (r *restored) shell(line string) string {
	r.t.Helper()
	out, _ := runProgram(r.t, 0, "env", "PATH="+r.scripts+":"+os.Getenv("PATH"), "SERVER="+r.seeds[0], "bash", "-ec", "set -o pipefail; "+line)
	return out
}

// consume returns what the console consumer prints of the next records of a topic.
func (r *restored) consume(topic string, records int, flags string) string {
	r.t.Helper()
	return r.shell(fmt.Sprintf("kafka-console-consumer.sh --bootstrap-server $SERVER --topic %s --max-messages %d --timeout-ms 120000 %s", topic, records, flags))
}

// repaired matches what a broker logs if it repairs a log, or if its metadata is wrong.
var repaired = regexp.MustCompile(`.*(Recovering unflushed segment|Truncating to|stray|Encountered (fatal|metadata)).*`)

// checkLogs checks that the brokers have used the files as they were.
func (r *restored) checkLogs() {
	r.t.Helper()
	for _, b := range r.nodes {
		for _, line := range append(repaired.FindAll(b.Log(), -1), rejectedFile.FindAll(b.Log(), -1)...) {
			if text := string(line); !strings.Contains(text, "has no effect") && !strings.Contains(text, "__cluster_metadata") {
				r.t.Errorf("the broker has logged: %s", line)
			}
		}
	}
}

// commits returns the committed offsets of a group, by partition.
func (c *kafkaClient) commits(group string) map[string]int64 {
	c.t.Helper()
	all := map[string]int64{}
	retry(c.t, func(ctx context.Context) error {
		offsets, err := c.admin.FetchOffsets(ctx, group)
		offsets.Each(func(o kadm.OffsetResponse) { all[fmt.Sprintf("%s-%d", o.Topic, o.Partition)] = o.At })
		return cmp.Or(err, offsets.Error())
	})
	return all
}

// config returns the keys that were set for a topic.
func (c *kafkaClient) config(topic string) map[string]string {
	c.t.Helper()
	config := map[string]string{}
	retry(c.t, func(ctx context.Context) error {
		described, err := c.admin.DescribeTopicConfigs(ctx, topic)
		if err != nil {
			return err
		}
		for _, key := range described[0].Configs {
			if key.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
				config[key.Key] = key.MaybeValue()
			}
		}
		return described[0].Err
	})
	return config
}

// checkStable checks that no transaction is open in a topic.
func (c *kafkaClient) checkStable(topic string) {
	c.t.Helper()
	stable := c.offsets(c.admin.ListCommittedOffsets, topic)
	for n, end := range c.offsets(c.admin.ListEndOffsets, topic) {
		if stable[n].Offset != end.Offset {
			c.t.Errorf("%s-%d is stable up to %d, but ends at %d", topic, n, stable[n].Offset, end.Offset)
		}
	}
}

// checkContains checks that a text has some parts.
func checkContains(t *testing.T, what, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s lacks %q:\n%s", what, part, text)
		}
	}
}

// errNotYet is for conditions that a test waits for.
var errNotYet = errors.New("not yet")
