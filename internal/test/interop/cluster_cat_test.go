package interop

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// catFollowers are two processes of klogfs cat --follow: one on a cluster, and one on its mount.
type catFollowers []*shellJob

// startCats starts the followers of a topic or a pattern.
func (c *testCluster) startCats(m *mount, topic string, flags ...string) catFollowers {
	c.t.Helper()
	start := func(source ...string) *shellJob {
		return m.startJob("cd /", `exec "$@"`, slices.Concat([]string{klogfsBinary(c.t), "cat", "--follow"}, flags, source, []string{topic})...)
	}
	return catFollowers{start("--timeout", endlessTimeout, c.sourceURL()), start(m.point)}
}

func (f catFollowers) checkOutput(want []byte) {
	for _, j := range f {
		j.t.Helper()
		j.checkOutput(want)
	}
}

func (f catFollowers) waitForMessage(message string) {
	for _, j := range f {
		j.t.Helper()
		j.waitForMessage(message)
	}
}

func (f catFollowers) signal(signal syscall.Signal) {
	for _, j := range f {
		if err := j.cmd.Process.Signal(signal); err != nil {
			j.t.Fatalf("%s: %v", j, err)
		}
	}
}

// checkPartitions checks that the followers, which must have --prefix always, print the values of each partition of a topic.
func (f catFollowers) checkPartitions(topic string, logs [][]byte) {
	for _, j := range f {
		j.t.Helper()
		var got map[string][]byte
		j.waitUntil(func() error {
			got = valuesByPartition(j.stdout.String())
			for n, want := range logs {
				if size := len(got[fmt.Sprint(topic, "-", n)]); size < len(want) {
					return fmt.Errorf("got %d bytes of partition %d, want %d", size, n, len(want))
				}
			}
			return nil
		})
		for n, want := range logs {
			checkEqual(j.t, fmt.Sprintf("partition %d of %s", n, j), got[fmt.Sprint(topic, "-", n)], want)
		}
	}
}

// prefixed matches the time, the partition and the offset of a line. The number of spaces before the offset varies.
var prefixed = regexp.MustCompile(`^\S+ (\S+) +\d+ `)

func valuesByPartition(output string) map[string][]byte {
	values := map[string][]byte{}
	for line := range strings.Lines(output) {
		if match := prefixed.FindStringSubmatch(line); match != nil {
			values[match[1]] = append(values[match[1]], line[len(match[0]):]...)
		}
	}
	return values
}

// checkIncomplete checks that klogfs cat prints some values and a message, and exits with code 2. It makes several
// attempts, because a busy machine may need longer than briefTimeout for anything.
func checkIncomplete(t *testing.T, want []byte, message string, args ...string) {
	t.Helper()
	retry(t, func(ctx context.Context) error {
		got, messages, err := tryCat(ctx, t, 2, args...)
		if err == nil && (got != string(want) || !strings.Contains(messages, message)) {
			return fmt.Errorf("cat %q: got %q and %q, want %q and %q", args, got, messages, want, message)
		}
		return err
	})
}

// testClusterCatFollow changes the topics while klogfs cat follows a name and a pattern. The paused followers can
// notice the new topic only by its ID, because its log is longer than the old one.
func testClusterCatFollow(t *testing.T, c *testCluster) {
	const topic = "changing.old"
	c.createTopic(topic, 1, 3, nil)
	m := c.mountWithTimeout(endlessTimeout)
	byName, byPattern := c.startCats(m, topic), c.startCats(m, "changing.*")
	paused := c.startCats(c.mountWithTimeout(endlessTimeout), topic)
	var named, all []byte
	produce := func(to string, partition int32, n int) {
		t.Helper()
		records := randomRecords(to, 1, n, 30)
		for _, r := range records {
			r.Partition = partition
		}
		values := c.produce(records)
		if all = append(all, values...); to == topic {
			named = append(named, values...)
		}
		byName.checkOutput(named)
		byPattern.checkOutput(all)
	}
	produce(topic, 0, 10)

	c.topics().GrowTopic(topic, 3)
	produce(topic, 2, 10)

	c.createTopic("changing.new", 1, 3, nil)
	produce("changing.new", 0, 10)

	paused.checkOutput(named)
	paused.signal(syscall.SIGSTOP)
	c.deleteTopic(topic)
	c.createTopic(topic, 1, 3, nil)
	produce(topic, 0, 30)
	paused.signal(syscall.SIGCONT)
	paused.checkOutput(named)

	replicas := c.describe(topic).Partitions[0].Replicas
	c.Start() // waits until all replicas are in sync
	c.electFirst(topic, replicas[1], replicas[2], replicas[0])
	produce(topic, 0, 10)
	paused.checkOutput(named)
}

// searches has the tests of klogfs cat. A mount needs no credentials, and has the rights of its own user.
func (s *secureBroker) searches(t *testing.T) {
	const user = "searcher"
	c := newKafkaClient(t, s.Addr())
	values := map[string][]byte{}
	for _, topic := range []string{"cat.readable", "cat.described", "cat.hidden"} {
		c.createTopic(topic, 1, 1, nil)
		values[topic] = c.produce(randomRecords(topic, 1, 10, 30))
	}
	s.grant(t, secureACL(user, kadm.OpRead, "cat.readable"), secureACL(user, kadm.OpDescribe, "cat.described"))
	m := s.newMount(t, "SASL_PLAINTEXT", securePlain(user))
	direct := []string{"--command-config", s.configFile(t, securePlain(user)), "kafka://" + s.addrs["SASL_PLAINTEXT"]}
	for advice, source := range map[string][]string{"--allow-principal 'User:" + user: direct, "needs an ACL": {m.point}} {
		check := func(code int, topic string, want []byte) (messages string) {
			t.Helper()
			got, messages := runProgram(t, code, klogfsBinary(t), slices.Concat([]string{"cat"}, source, []string{topic})...)
			checkEqual(t, fmt.Sprint("cat ", source, " ", topic), []byte(got), want)
			return messages
		}
		checkEqual(t, "messages", []byte(check(0, "cat.readable", values["cat.readable"])), nil)
		secureCheckLine(t, check(2, "cat.described", nil), "cat.described", advice)
		secureCheckLine(t, check(2, "cat.hidden", nil), "cat.hidden", advice)
		secureCheckLine(t, check(2, "cat.*", values["cat.readable"]), "cat.described", advice)
	}
}
