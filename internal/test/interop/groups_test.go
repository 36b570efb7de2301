package interop

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/cli"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

const groupCommand = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"

// TestGroupsAreKafkas mounts a broker's log directory. klogfs must return the offsets that the
// broker has committed. The broker and Kafka's DumpLogSegments must be able to read the offsets
// that were committed through the mount.
func TestGroupsAreKafkas(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), map[string]string{"offsets.topic.num.partitions": "4"})
	b.Start()
	b.CreateTopic("r", 2, nil)
	for _, p := range []string{"0", "1"} {
		produceNumbers(t, b, "r", p, 0, 10)
	}
	k.Run(t, groupCommand, "--bootstrap-server", b.Addr(), "--group", "broker", "--topic", "r:0", "--reset-offsets", "--to-offset", "4", "--execute")
	b.Stop()

	m := newMount(t, b.LogDir(), "--adopt")
	checkEqual(t, `unread values of group "broker"`, m.read("groups", "broker", "r-0", "unread"), numbers(4, 10))
	checkEqual(t, `lag of group "broker"`, m.read("groups", "broker", "r-0", "lag"), []byte("6\n"))
	for _, group := range []string{"mount", "a%2Fb c"} {
		if err := os.WriteFile(m.path("groups", group, "r-1", "offset"), []byte("7\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	m.umount()

	decoded := ""
	for _, log := range groupLogs(t, b.LogDir()) {
		decoded += string(k.Run(t, "org.apache.kafka.tools.DumpLogSegments", "--offsets-decoder", "--files", log))
	}
	commit := regexp.MustCompile(`key: \{"type":"1","data":\{"group":"a/b c","topic":"r","partition":1\}\} payload: \{"version":"4","data":\{"offset":7,"leaderEpoch":-1,"metadata":"","commitTimestamp":\d+,"topicId":"[\w-]{22}"\}\}`)
	if !commit.MatchString(decoded) {
		t.Errorf("the commit for group a/b c is missing in the output of DumpLogSegments:\n%s", decoded)
	}

	b.Start()
	out := string(k.Run(t, groupCommand, "--bootstrap-server", b.Addr(), "--describe", "--all-groups"))
	for _, want := range []string{"broker r 0 4 10 6", "mount r 1 7 10 3"} {
		if !slices.Contains(groupRows(out), want) {
			t.Errorf("ConsumerGroupCommand does not print %q:\n%s", want, out)
		}
	}
	checkEqual(t, "output of klogfs groups --describe", klogfsOutput(t, "groups", "--log-dirs", b.LogDir(), "--describe", "--group", "mount"),
		k.Run(t, groupCommand, "--bootstrap-server", b.Addr(), "--describe", "--group", "mount"))
	produceNumbers(t, b, "r", "1", 10, 12)
	got := b.Kcat("-q", "-e", "-X", "auto.offset.reset=earliest", "-G", "mount", "r")
	for n := range 12 {
		if read := slices.Contains(strings.Fields(string(got)), fmt.Sprint(n)); !read && n >= 7 {
			t.Errorf("a consumer of the group did not receive %d: %q", n, got)
		}
	}
}

// klogfsOutput runs a klogfs command in the test process and returns its standard output.
func klogfsOutput(t *testing.T, args ...string) []byte {
	t.Helper()
	var out, errs bytes.Buffer
	if code := cli.Run(append([]string{"klogfs"}, args...), &out, &errs); code != 0 {
		t.Fatalf("exit code %d: %s", code, errs.String())
	}
	return out.Bytes()
}

// groupLogs returns the segments of __consumer_offsets.
func groupLogs(t *testing.T, logDir string) []string {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(logDir, "__consumer_offsets-*", "*.log"))
	if err != nil || len(logs) == 0 {
		t.Fatalf("__consumer_offsets has no segments: %v", err)
	}
	return logs
}

// groupRows returns the rows that ConsumerGroupCommand prints. They have the columns up to LAG,
// separated by a single space.
func groupRows(out string) []string {
	var rows []string
	for line := range strings.Lines(out) {
		if fields := strings.Fields(line); len(fields) > 6 {
			rows = append(rows, strings.Join(fields[:6], " "))
		}
	}
	return rows
}

// numbers returns the numbers in [from, to), one per line.
func numbers(from, to int) []byte {
	var b []byte
	for n := from; n < to; n++ {
		b = fmt.Appendf(b, "%d\n", n)
	}
	return b
}

// produceNumbers produces a record for each number in [from, to).
func produceNumbers(t *testing.T, b *kafkatest.Broker, topic, partition string, from, to int) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(name, numbers(from, to), 0o644); err != nil {
		t.Fatal(err)
	}
	b.Kcat("-P", "-t", topic, "-p", partition, "-l", name)
}
