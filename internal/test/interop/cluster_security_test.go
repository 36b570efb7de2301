package interop

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"klogfs/internal/test/fixture"
)

// mounts has the tests of klogfs mount. Each has its own topic.
func (s *secureBroker) mounts(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "tail")
	t.Run("SCRAM", s.mountsWithSCRAM)
	t.Run("wrong password", s.mountsWithWrongPassword)
	t.Run("missing rights", s.mountsWithoutRights)
	t.Run("least rights", s.mountsWithLeastRights)
	t.Run("cat", s.searches)
	t.Run("partitioner", s.checksPartitioner)
}

// configFile writes a file for --command-config, which works in any directory.
func (s *secureBroker) configFile(t *testing.T, config string) string {
	name := filepath.Join(t.TempDir(), "client.conf")
	fixture.WriteFile(t, name, []byte(strings.ReplaceAll(config, "=ca.pem", "="+filepath.Join(s.stores, "ca.pem"))))
	return name
}

func (s *secureBroker) newMount(t *testing.T, listener, config string, flags ...string) *mount {
	t.Helper()
	return newMount(t, "kafka://"+s.addrs[listener], append(flags, "--timeout", endlessTimeout, "--command-config", s.configFile(t, config))...)
}

func (s *secureBroker) mountsWithSCRAM(t *testing.T) {
	c := newKafkaClient(t, s.Addr())
	for topic, config := range map[string]string{
		"properties": secureSCRAM("SCRAM-SHA-512", secureJAASPassword),
		"kcat": "security.protocol=sasl_ssl\nssl.ca.location=ca.pem\nsasl.mechanisms=SCRAM-SHA-256\n" +
			"sasl.username=scrammer\nsasl.password=" + securePassword + "\n",
	} {
		c.createTopic(topic, 1, 1, nil)
		m := s.newMount(t, "SASL_SSL", config, "--log-level", "debug")
		m.cat(topic+"-0", numbers(0, 1000))
		checkEqual(t, "values in the mount", m.read(topic+"-0", "values"), numbers(0, 1000))
		checkEqual(t, "values in the broker", c.kcat(topic, 0), numbers(0, 1000))
		public := map[string][]byte{
			"the command line": readFile(t, fmt.Sprintf("/proc/%d/cmdline", m.cmd.Process.Pid)),
			"status.json":      m.read("status.json"),
			"metrics":          m.read("metrics"),
			"README":           m.read("README"),
		}
		m.umount()
		public["the log"] = []byte(m.stderr.String())
		for name, text := range public {
			if bytes.Contains(text, []byte("secret")) { // the part of the password that no quoting changes
				t.Errorf("%s contains the password:\n%s", name, text)
			}
		}
	}
}

func (s *secureBroker) mountsWithWrongPassword(t *testing.T) {
	point, addr := filepath.Join(t.TempDir(), "mnt"), s.addrs["SASL_SSL"]
	config := s.configFile(t, secureSCRAM("SCRAM-SHA-512", "secret"))
	_, stderr := runProgram(t, 1, klogfsBinary(t), "mount", "--timeout", endlessTimeout, "--command-config", config, "kafka://"+addr, point)
	secureCheckLine(t, stderr, addr, "scrammer", "password")
	if strings.Contains(stderr, "secret") {
		t.Errorf("the message contains the password: %s", stderr)
	}
	if _, err := os.Stat(point); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the mount point was created: %v", err)
	}
}

// mountsWithoutRights also checks that a new right takes effect without a new mount.
func (s *secureBroker) mountsWithoutRights(t *testing.T) {
	const topic, partition = "guarded", "guarded-0"
	c := newKafkaClient(t, s.Addr())
	c.createTopic(topic, 1, 1, nil)
	values := c.produce(randomRecords(topic, 1, 10, 10))
	s.grant(t, secureACL("only-reads", kadm.OpRead, topic), secureACL("only-writes", kadm.OpWrite, topic))

	reader := s.newMount(t, "SASL_PLAINTEXT", securePlain("only-reads"))
	reader.checkRefused(reader.echo(partition+"/write", "refused"), syscall.EACCES, topic, "Write")
	reader.checkRefused(reader.echo("topics/guarded/write", "refused"), syscall.EACCES, topic, "Write")
	reader.checkRefused(os.Mkdir(reader.path("topics", "forbidden"), 0o755), syscall.EACCES, "forbidden")
	checkEqual(t, "values", reader.read(partition, "values"), values)

	writer := s.newMount(t, "SASL_PLAINTEXT", securePlain("only-writes"))
	writer.checkRefused(writer.tryRead(partition+"/values"), syscall.EACCES, topic, "Read")
	writer.checkRefused(writer.tryRead(partition+"/offset/0"), syscall.EACCES, topic, "Read")
	for _, from := range [][]string{{writer.path()}, {"kafka://" + s.addrs["SASL_PLAINTEXT"], "--command-config", s.configFile(t, securePlain("only-writes"))}} {
		out, _ := runProgram(t, 0, klogfsBinary(t), append([]string{"topic", "list", "--long", "--json", "--topic", topic}, from...)...)
		if !strings.Contains(out, `"records":10,"bytes":null,"newestTimestamp":null`) {
			t.Errorf("topic list --long of %s prints %s", from[0], out)
		}
	}
	writer.mustEcho(partition+"/write", "first")

	s.grant(t, secureACL("only-reads", kadm.OpWrite, topic), secureACL("only-writes", kadm.OpRead, topic))
	reader.mustEcho(partition+"/write", "second")
	writer.waitForValues(partition, append(values, "first\nsecond\n"...))
}

// mountsWithLeastRights has the rights of an ordinary application. So klogfs can ask neither for the
// topic's max.message.bytes nor for the size of its log.
func (s *secureBroker) mountsWithLeastRights(t *testing.T) {
	const user, topic, partition = "application", "limited", "limited-0"
	c := newKafkaClient(t, s.Addr())
	c.createTopic(topic, 1, 1, map[string]string{"max.message.bytes": "100000"})
	s.grant(t, secureACL(user, kadm.OpRead, topic), secureACL(user, kadm.OpWrite, topic))
	var lines []byte
	for n := range 50_000 {
		lines = fmt.Appendf(lines, "%099d\n", n)
	}
	file := filepath.Join(t.TempDir(), "lines")
	fixture.WriteFile(t, file, lines)

	m := s.newMount(t, "SASL_PLAINTEXT", securePlain(user))
	// From a pipe, the requests would be smaller than max.message.bytes.
	runProgram(t, 0, "sh", "-c", `cat "$0" >> "$1"`, file, m.path(partition, "write"))
	m.checkRefused(m.echo(partition+"/write", strings.Repeat("x", 200_000)), syscall.EMSGSIZE, topic)
	m.mustEcho(partition+"/write", "last")
	lines = append(lines, "last\n"...)
	checkEqual(t, "values in the broker", c.kcat(topic, 0), lines)

	m = s.newMount(t, "SASL_PLAINTEXT", securePlain(user), "--estimate-for", "stat")
	if size := m.sizeOf(partition + "/values"); size < int64(len(lines)) {
		t.Errorf("the size is %d, but the text has %d bytes", size, len(lines))
	}
	checkEqual(t, "tail", m.output("tail -n 10", partition+"/values"), lastLines(lines, 10))
	checkEqual(t, "values in the mount", m.read(partition, "values"), lines)
	if status := m.read("topics", topic, "status.json"); !bytes.Contains(status, []byte(`"configError"`)) {
		t.Errorf("status.json doesn't say why the configuration is missing:\n%s", status)
	}
	runProgram(t, 0, "ls", "-l", m.point, m.path(partition), m.path("topics"))
}
