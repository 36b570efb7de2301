package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/fs"
	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// newPageShell returns a shell for the commands of the documentation, with klogfs and Kafka's tools. The example
// brokers become those of the client, and /mnt and /backup are in dir. oldnew has more replacements, which come first.
// What is mounted in dir is detached when the test ends.
func (c *kafkaClient) newPageShell(dir string, oldnew ...string) *console.Shell {
	t := c.t
	fixture.MkdirAll(t, filepath.Join(dir, "mnt"))
	fixture.MkdirAll(t, filepath.Join(dir, "backup"))
	t.Cleanup(func() { detachAll(t, dir) })
	path := filepath.Dir(klogfsBinary(t)) + ":" + kafkatest.Require(t).Scripts(t) + ":" + os.Getenv("PATH")
	return console.NewShell(t, dir, append(os.Environ(), "PATH="+path, "HOME="+dir, "XDG_CONFIG_HOME=", "LC_ALL=C"), slices.Concat(oldnew, []string{
		"broker:9092", c.seeds[0], "broker1:9092", c.seeds[0], "broker2:9092", c.seeds[len(c.seeds)-1],
		"/mnt/", dir + "/mnt/", "/backup/", dir + "/backup/",
	})...)
}

func detachAll(t *testing.T, dir string) {
	for line := range strings.Lines(string(readFile(t, "/proc/self/mounts"))) {
		if point := strings.Fields(line)[1]; strings.HasPrefix(point, dir+"/") {
			if err := fs.Detach(point); err != nil {
				t.Error(err)
			}
		}
	}
}

// createOrders creates the topic that the pages use. It has two records, and the group billing
// has read the first one.
func (c *kafkaClient) createOrders() {
	c.createTopic("orders", 1, 1, nil)
	c.produce([]*kgo.Record{
		{Topic: "orders", Value: []byte(`{"id":1,"item":"tea"}`)},
		{Topic: "orders", Value: []byte(`{"id":2,"item":"milk"}`)},
	})
	c.commitOrders("1")
}

func (c *kafkaClient) commitOrders(offset string) {
	runKlogfs(c.t, "groups", c.sourceURL(), "--reset-offsets", "--group", "billing", "--topic", "orders", "--to-offset", offset, "--execute")
}

// TestPages runs the commands of the documentation that need one broker. Other sections need several brokers,
// TLS or a restore, and are run by the tests that have these.
func TestPages(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse", "bash", "cmp", "jq")
	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	for _, page := range []struct {
		name string
		run  func(*testing.T, *kafkaClient)
	}{
		{"mirror", testMirrorPage},
		{"restore", testRestorePage},
	} {
		t.Run(page.name, func(t *testing.T) {
			c := newKafkaClient(t, b.Addr())
			defer c.deleteTopic("orders")
			page.run(t, c)
		})
	}
	t.Run("dead broker", func(t *testing.T) { testDeadBroker(t, b) })
}

// testDeadBroker kills the broker, and runs the sections that use its disk.
func testDeadBroker(t *testing.T, b *kafkatest.Broker) {
	c := newKafkaClient(t, b.Addr())
	c.createTopic("app-logs", 2, 1, nil)
	line := func(partition int32, age time.Duration, text string) *kgo.Record {
		return &kgo.Record{Topic: "app-logs", Partition: partition, Timestamp: time.Now().Add(-age), Key: []byte("billing"), Value: []byte(text)}
	}
	c.produce([]*kgo.Record{
		line(1, 2*time.Hour, "ERROR payment 3 timed out"), line(1, 30*time.Minute, "ERROR payment 17 timed out"),
		line(0, 20*time.Minute, "INFO payment 18 done"), line(0, time.Minute, "java.io.IOException: No space left on device"),
	})
	cluster := c.mountWithTimeout(endlessTimeout)
	for _, topic := range []string{"_schemas", "payments"} {
		c.createTopic(topic, 1, 1, nil)
		cluster.waitForTopic(topic)
		fixture.WriteFile(t, cluster.path(topic+"-0", "write.jsonl"), readFile(t, filepath.Join(schemaSamples, topic+".jsonl")))
	}
	fixture.WriteFile(t, cluster.path("groups", "billing", "payments-0", "offset"), []byte("2\n"))
	cluster.umount()
	b.Kill()
	shell := c.newPageShell(t.TempDir(), "/var/lib/kafka/data", b.LogDir())
	shell.MustRun(t, console.Load(t, "docs/sources.md", "A broker's disk")...)
	shell.MustRun(t, console.Load(t, "docs/cookbook.md", "Search the last hour of a dead broker")...)
	shell.MustRun(t, console.Load(t, "docs/store.md", "Adopt a broker's directory")...)
}

func testMirrorPage(t *testing.T, c *kafkaClient) {
	fixture.Require(t, "restic", "rsync")
	c.createOrders()
	dir := t.TempDir()
	shell := c.newPageShell(dir, "other:/backup/kafka/", "rsync/")
	shell.MustRun(t, console.Example{Command: "export RESTIC_REPOSITORY=restic RESTIC_PASSWORD=x; restic init >&2"})
	shell.MustRun(t, console.Load(t, "docs/mirror.md", "Mirror a cluster", "Take the backup off the machine")...)
	shell.MustRun(t, console.Load(t, "docs/monitoring.md", "Mirrors")...)
	shell.MustRun(t, console.Example{Command: "kill $! && wait $!"})
	shell.MustRun(t, console.Example{Command: "restic restore latest --target restored >&2"})
	for _, copied := range []string{"restored" + dir + "/mnt/kafka/raw", "rsync"} {
		checkEqual(t, "values in "+copied, newMount(t, filepath.Join(dir, copied)).read("orders-0", "values"), c.kcat("orders", 0))
	}

	c.deleteTopic("orders")
	runKlogfs(t, "mirror", "--once", c.sourceURL(), dir+"/backup/kafka")
	strays, err := filepath.Glob(dir + "/backup/kafka/orders-0.*-stray")
	if err != nil || len(strays) != 1 {
		t.Fatalf("the mirror has set aside %v: %v", strays, err)
	}
	shell = c.newPageShell(dir, "orders-0.20261225T071500Z-stray", filepath.Base(strays[0]))
	shell.MustRun(t, console.Load(t, "docs/mirror.md", "Records that were set aside")...)
}

func testRestorePage(t *testing.T, c *kafkaClient) {
	c.createTopic("orders", 1, 1, nil)
	now := time.Now()
	c.produce([]*kgo.Record{
		{Topic: "orders", Timestamp: now.Add(-time.Hour), Key: []byte("k"), Value: []byte(`{"a":"\t"}`)},
		{Topic: "orders", Timestamp: now.Add(-2 * time.Hour), Value: []byte("\xff\n"), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}}},
	})
	c.produce([]*kgo.Record{{Topic: "orders", Timestamp: now, Key: []byte("k\t")}})
	c.commitOrders("2")

	dir := t.TempDir()
	shell := c.newPageShell(dir, "/backup/kafka", "backup", "/mnt/disk", dir+"/disk", "/var/lib/kafka/data", "earlier",
		"2026-12-17T14:00", now.Add(-time.Minute).Format("2006-01-02T15:04"),
		"kafka://new:9092", c.sourceURL()+" --topic orders --rename orders=moved",
		": start the applications", ": only a backup that is in use …; then start the applications", // no mirror runs
	)
	shell.MustRun(t, console.Example{Command: "mkdir disk1 disk2 disk3"})
	shell.MustRun(t, console.Vary(console.Load(t, "docs/restore.md", "Test a backup", "A new cluster", "An earlier time"))...)
	shell.MustRun(t, console.Example{Command: "export XDG_STATE_HOME=$PWD/state"})
	shell.MustRun(t, console.Load(t, "docs/restore.md", "A running cluster")...)
	shell.MustRun(t, console.Example{Command: "sleep 5 && klogfs mirror --once --quiet " + c.sourceURL() + " backup"}) // a move needs a quiet end
	shell.MustRun(t, console.Vary(console.Load(t, "docs/restore.md", "Move to another cluster"))...)

	checkEqual(t, "values of the earlier state", newMount(t, dir+"/earlier").read("orders-0", "values"), []byte(`{"a":"\t"}`+"\n\xff\n\n"))
	records := fmt.Sprintf("%d 1 k 10 {\"a\":\"\\t\"} \n%d -1  2 \xff\n h=1\n%d 2 k\t -1  \n",
		now.Add(-time.Hour).UnixMilli(), now.Add(-2*time.Hour).UnixMilli(), now.UnixMilli())
	checkEqual(t, "restored records", c.kcat("orders-old", 0, "-f", `%T %K %k %S %s %h\n`), []byte(records))
}

func testClusterPage(t *testing.T, c *testCluster) {
	c.createOrders()
	shell := c.newPageShell(t.TempDir())
	shell.MustRun(t, console.Load(t, "docs/sources.md", "A cluster")...)
	shell.MustRun(t, console.Load(t, "docs/commands.md", "Commands")...)
}

// runsPages runs the sections about TLS, SASL and ACLs.
func (s *secureBroker) runsPages(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "bash")
	steps := console.Load(t, "docs/login.md", "TLS and passwords")
	config := steps[0].Want
	shell := s.newPageShell(t, "ana", config)
	s.grant(t, secureACL("ana", kadm.OpRead, "orders"))
	shell.MustRun(t, steps...)

	steps = console.Load(t, "docs/mirror.md", "ACLs")
	shell = s.newPageShell(t, "backup", strings.ReplaceAll(config, `"ana"`, `"backup"`))
	shell.MustRun(t, steps[:len(steps)-1]...)
	s.waitForACL(t, secureACL("backup", kadm.OpDescribeConfigs, ""), 1)
	shell.MustRun(t, steps[len(steps)-1])
}

// newPageShell adds a user without rights. It returns a shell whose client.properties is config, with the passwords
// filled in.
func (s *secureBroker) newPageShell(t *testing.T, user, config string) *console.Shell {
	const exampleStore, password = "/etc/kafka/truststore.jks", "secret"
	users, err := s.admin.AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}})
	if err != nil || !users.Ok() {
		t.Fatalf("create the SCRAM user: %v, %v", users, err)
	}
	dir, store := t.TempDir(), filepath.Join(s.stores, "trust.jks")
	fixture.WriteFile(t, filepath.Join(dir, "client.properties"), []byte(strings.NewReplacer(exampleStore, store, "…", password).Replace(config)))
	return newKafkaClient(t, s.Addr()).newPageShell(dir, "broker1:9093", s.addrs["SASL_SSL"], exampleStore, store,
		"admin.properties", s.configFile(t, secureSCRAM("SCRAM-SHA-512", secureJAASPassword)))
}
