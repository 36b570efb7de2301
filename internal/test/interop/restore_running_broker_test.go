package interop

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// brokerRestore restores the topic orders into the broker that it came from, under other names.
type brokerRestore struct {
	*kafkaClient
	broker *secureBroker
	orders *original
	// backup is a mirror. stateDir belongs to one subtest.
	backup, stateDir string
}

// TestRestoreIntoBroker has subtests that share a broker, but each has its own topics and can run alone.
func TestRestoreIntoBroker(t *testing.T) {
	t.Parallel()
	s := startRestoreBroker(t)
	c := newKafkaClient(t, s.Addr())
	c.fillOrders("orders", longAgo, map[string]string{"retention.ms": "987654321000", "min.compaction.lag.ms": "1234"})
	c.commitAt("billing", "orders", 3, 0, 130, 299, 300)
	c.commitAt("audit", "orders", 200, 1, 2, 3, 4)
	orders, m := c.readOriginal("orders", "billing", "audit"), c.newMirror()
	m.once()
	for _, test := range []struct {
		name string
		run  func(*brokerRestore)
	}{
		{"SCRAM", (*brokerRestore).withSCRAM},
		{"LeastRights", (*brokerRestore).withLeastRights},
		{"SameBytes", (*brokerRestore).keepsCompressedBytes},
		{"SinceUntil", (*brokerRestore).selectsByTime},
		{"DryRun", (*brokerRestore).onlyPlans},
		{"EmptyTopic", (*brokerRestore).fillsEmptyTopic},
		{"Append", (*brokerRestore).appends},
		{"AppendBesideProducer", (*brokerRestore).appendsBesideProducer},
		{"ActiveGroup", (*brokerRestore).leavesActiveGroup},
		{"DeletedTopic", (*brokerRestore).bringsBackDeletedTopic},
		{"Registry", (*brokerRestore).comparesWithRegistry},
		{"SchemasTopic", (*brokerRestore).fillsSchemasTopic},
		{"Access", (*brokerRestore).createsAccess},
		{"HostileDefaults", (*brokerRestore).withHostileDefaults}, // last, because they stay
	} {
		t.Run(test.name, func(t *testing.T) {
			test.run(&brokerRestore{newKafkaClient(t, s.Addr()), s, orders, m.dir, t.TempDir()})
		})
	}
}

func startRestoreBroker(t *testing.T) *secureBroker {
	k, props := kafkatest.Require(t), plainLoginProperties()
	s := &secureBroker{stores: secureStores(t)}
	maps.Copy(props, map[string]string{
		"log.retention.check.interval.ms": "200", "log.initial.task.delay.ms": "200",
		"ssl.keystore.location": filepath.Join(s.stores, "broker.p12"), "ssl.keystore.password": "secret",

		"listener.name.sasl_ssl.sasl.enabled.mechanisms":        "SCRAM-SHA-512",
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": secureSCRAMModule + ";",
	})
	s.Broker = k.NewBroker(t, t.TempDir(), props)
	s.addrs = s.AddListeners("SASL_SSL", "SASL_PLAINTEXT")
	s.Start()
	s.admin = kadm.NewClient(newClient(t, s.Addr()))
	s.addUser(t)
	return s
}

// fillOrders creates a topic with a partition for each codec, and 300 records in each. It deletes the first 10 of partition 0.
func (c *kafkaClient) fillOrders(topic string, first time.Time, config map[string]string) {
	c.createTopic(topic, len(codecTopics), 1, config)
	for n, codec := range slices.Sorted(maps.Keys(codecTopics)) {
		c.produce(variedRecords(topic, int32(n), 300, 500, first), kgo.ProducerBatchCompression(codecTopics[codec]), kgo.ProducerBatchMaxBytes(50_000))
	}
	retry(c.t, func(ctx context.Context) error { return c.deleteRecords(ctx, topic, 10) })
}

// args returns the arguments that restore orders as a topic. The last of more is the cluster.
func (r *brokerRestore) args(topic string, more ...string) []string {
	return append([]string{"restore", "--state-dir", r.stateDir, "--topic", "orders", "--rename", "orders=" + topic, r.backup}, more...)
}

// run restores orders as a topic without a login, checks the exit code, and returns the output.
func (r *brokerRestore) run(code int, topic string, flags ...string) string {
	r.t.Helper()
	out, messages := runProgram(r.t, code, klogfsBinary(r.t), r.args(topic, append(flags, r.sourceURL())...)...)
	return out + messages
}

func (r *brokerRestore) withSCRAM() {
	t, url := r.t, "kafka://"+r.broker.addrs["SASL_SSL"]
	file := r.broker.configFile(t, secureSCRAM("SCRAM-SHA-512", secureJAASPassword))
	home := t.TempDir()
	fixture.MkdirAll(t, filepath.Join(home, "klogfs"))
	named := append([]byte("bootstrap.servers="+r.broker.addrs["SASL_SSL"]+"\n"), readFile(t, file)...)
	if err := os.WriteFile(filepath.Join(home, "klogfs", "prod.properties"), named, 0o600); err != nil {
		t.Fatal(err)
	}
	for topic, target := range map[string][]string{"by-file": {"--command-config", file, url}, "by-name": {"@prod"}} {
		r.stateDir = t.TempDir()
		env := "XDG_CONFIG_HOME=" + home
		_, messages := runProgram(t, 0, "env", append([]string{env, klogfsBinary(t)}, r.args(topic, target...)...)...)
		r.checkRestored(r.orders, topic, r.stateDir)
		r.awaitConfig(topic, withoutRetention(r.orders.config))
		runPrinted(t, messages, "retention is off", env)
		r.awaitConfig(topic, r.orders.config)
		runProgram(t, 1, "grep", "-r", "secret", r.stateDir)
	}
}

// withLeastRights withholds each right that the help names. The error must name it, and the same command must go on with it.
func (r *brokerRestore) withLeastRights() {
	const user = "application"
	for _, missing := range []string{"Create", "Write", "Read", "AlterConfigs", "Alter", "group"} {
		r.t.Run(missing, func(t *testing.T) {
			r := &brokerRestore{newKafkaClient(t, r.seeds...), r.broker, r.orders, r.backup, t.TempDir()}
			topic, advice := "least-"+strings.ToLower(missing), []string{"User:" + user, missing + " "}
			acls := map[string]*kadm.ACLBuilder{
				"Create": secureACL(user, kadm.OpCreate, topic), "Write": secureACL(user, kadm.OpWrite, topic), "Read": secureACL(user, kadm.OpRead, topic),
				"AlterConfigs": secureACL(user, kadm.OpAlterConfigs, topic), "group": groupACL(user, "billing").Operations(kadm.OpRead),
			}
			switch missing {
			case "Alter":
				r.createTopic(topic, 1, 1, nil)
				acls[missing] = secureACL(user, kadm.OpAlter, topic)
			case "AlterConfigs": // it includes DescribeConfigs, which is needed first
				advice[1] = "Configs "
			case "group":
				advice = []string{"User:" + user, "Read ", "billing"}
			}
			last := acls[missing]
			r.broker.revoke(t, acls["group"]) // of the previous subtest
			delete(acls, missing)
			r.broker.grant(t, append(slices.Collect(maps.Values(acls)), groupACL(user, "audit").Operations(kadm.OpRead))...)
			args := r.args(topic, "--command-config", privateFile(t, securePlain(user)), "kafka://"+r.broker.addrs["SASL_PLAINTEXT"])
			_, messages := runProgram(t, 1, klogfsBinary(t), args...)
			secureCheckLine(t, messages, advice...)
			r.broker.grant(t, last)
			runKlogfs(t, args...)
			r.checkRestored(r.orders, topic, r.stateDir)
			r.awaitConfig(topic, withoutRetention(r.orders.config))
		})
	}
}

// payloads returns the codec and the bytes after the header for each batch in the broker's files of a partition.
func (r *brokerRestore) payloads(topic string, n int) (all []string) {
	const headerSize = 61
	log, err := readReplica(filepath.Join(r.broker.LogDir(), fmt.Sprint(topic, "-", n)), 0)
	if err != nil {
		r.t.Fatal(err)
	}
	for h, bytes := range batch.All(log.log) {
		all = append(all, h.Attributes.Codec().String()+" "+string(bytes[headerSize:]))
	}
	return all
}

func (r *brokerRestore) keepsCompressedBytes() {
	r.run(0, "same")
	for n := range r.orders.logs {
		got, want := r.payloads("same", n), r.payloads("orders", n)
		if n == 0 { // its first batch has deleted records
			got, want = got[1:], want[1:]
		}
		if len(want) == 0 || !slices.Equal(got, want) {
			r.t.Errorf("the %d batches of partition %d differ from the %d original ones", len(got), n, len(want))
		}
	}
}

func (r *brokerRestore) selectsByTime() {
	since, until := longAgo.Add(100*time.Second), longAgo.Add(250*time.Second)
	r.run(0, "period", "--since", since.Format(time.RFC3339), "--until", until.Format(time.RFC3339))
	want := *r.orders
	want.logs = nil
	for _, log := range r.orders.logs {
		want.logs = append(want.logs, slices.DeleteFunc(slices.Clone(log), func(record consumedRecord) bool {
			return record.Timestamp < since.UnixMilli() || record.Timestamp > until.UnixMilli()
		}))
	}
	r.checkRestored(&want, "period", r.stateDir)
}

func (r *brokerRestore) onlyPlans() {
	r.createTopic("planned", 1, 1, nil)
	checkContains(r.t, "the plan", r.run(0, "planned", "--dry-run"), "fill topic planned from orders", "group billing")
	checkContains(r.t, "the plan", r.run(0, "unborn", "--dry-run"), "create topic unborn from orders: 5 partitions, 1 replica")
	r.createTopic("after-plan", 1, 1, nil) // now the broker has applied all earlier changes
	topics, config, commits := r.listTopics(), r.config("planned"), r.commitsIn("billing", "planned")
	if topics.Has("unborn") || len(topics["planned"].Partitions) != 1 || r.endOffset("planned") != 0 || len(config)+len(commits) > 0 {
		r.t.Errorf("the cluster has changed: topics %q, planned is %+v with %v and the commits %v", topics.Names(), topics["planned"], config, commits)
	}
	if files, err := os.ReadDir(r.stateDir); len(files) > 0 || err != nil {
		r.t.Errorf("the state directory has %v, %v", files, err)
	}
}

// fillsEmptyTopic restores into a topic that lacks partitions, and whose broker compresses each batch again.
func (r *brokerRestore) fillsEmptyTopic() {
	r.createTopic("prepared", 2, 1, map[string]string{"compression.type": "gzip"})
	r.run(0, "prepared")
	r.checkRestored(r.orders, "prepared", r.stateDir)
	want := withoutRetention(r.orders.config)
	want["compression.type"] = "gzip"
	r.awaitConfig("prepared", want)
	if first := r.payloads("prepared", 4)[0]; !strings.HasPrefix(first, "gzip ") {
		r.t.Errorf("a batch begins with %.8q", first)
	}
}

// withHostileDefaults restores a topic without settings of its own into a broker that would refuse, change and delete its records.
func (r *brokerRestore) withHostileDefaults() {
	r.fillOrders("plain", time.Now().Add(-time.Hour), nil)
	plain, m := r.readOriginal("plain"), r.newMirror("--topic", "plain")
	m.once()
	defaults := map[string]string{
		"log.message.timestamp.type": "LogAppendTime", "log.message.timestamp.before.max.ms": "60000", "log.retention.ms": "60000", "message.max.bytes": "8000",
	}
	var changes []kadm.AlterConfig
	for key, value := range defaults {
		changes = append(changes, kadm.AlterConfig{Name: key, Value: &value})
	}
	if altered, err := r.admin.AlterBrokerConfigs(r.t.Context(), changes); err != nil || altered[0].Err != nil {
		r.t.Fatalf("change the defaults: %+v, %v", altered, err)
	}
	cluster := &testCluster{kafkaClient: r.kafkaClient}
	cluster.waitForRetention("plain", 299)
	_, messages := runProgram(r.t, 0, klogfsBinary(r.t), "restore", "--state-dir", r.stateDir, "--rename", "plain=hostile", m.dir, r.sourceURL())
	r.createTopic("canary", 1, 1, map[string]string{"message.timestamp.type": "CreateTime", "message.timestamp.before.max.ms": "987654321000"})
	r.produce([]*kgo.Record{{Topic: "canary", Timestamp: longAgo}})
	cluster.waitForRetention("canary", 0) // so retention has seen the restored topic, too
	r.checkRestored(plain, "hostile", r.stateDir)
	plain.config["max.message.bytes"] = "1048588"
	r.awaitConfig("hostile", withoutRetention(plain.config))
	runPrinted(r.t, messages, "retention is off")
	plain.config["retention.ms"] = "604800000"
	r.awaitConfig("hostile", plain.config)
}
