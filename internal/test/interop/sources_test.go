package interop

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/internal/test/s3test"
)

// source is something that klogfs can mount, and its mounts.
type source struct {
	name string
	// from is the directory or the address that is mounted.
	from string
	// mount has the default isolation level, and other has read_uncommitted. On a cluster, other also
	// compresses with lz4.
	mount, other *mount
	// lags is true if the source shows a change only some time after the cluster has confirmed it.
	lags bool
}

// sourceSet has a klogfs store, and a broker in four ways: its disk, a mirror in a directory and in a bucket, and the cluster itself.
type sourceSet struct {
	server, logDir string
	sources        []*source
}

// TestFourSources checks that the same shell commands give the same answers on a klogfs store, on the disk
// of a running broker, on mirrors of that broker in a directory and a bucket, and on a mount of kafka://. The scripts are in
// testdata/sources, and its README explains their format. Each script has its own topics.
//
// klogfs cat prints the same bytes for a cluster, its broker's disk, its mirror and their mounts, with the records that kcat
// gets. It doesn't create a topic that is missing.
func TestFourSources(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "bash", "busybox", "cmp", "flock", "getfattr", "jq")
	set := startSources(t)
	scripts, err := filepath.Glob("testdata/sources/*.txt")
	if err != nil || len(scripts) == 0 {
		t.Fatalf("found %d scripts: %v", len(scripts), err)
	}
	for _, script := range scripts {
		name := strings.TrimSuffix(filepath.Base(script), ".txt")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			set.runScript(t, script)
		})
	}
	for name, test := range map[string]func(*testing.T, *sourceSet){
		"transactions": testSourceTransactions, "cat_orders": testCatOfOrders, "cat_times": testCatOfTimes,
		"cat_table": testCatOfTable, "selection": testSelection,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, set)
		})
	}
	t.Run("forms", func(t *testing.T) {
		cluster := set.sources[1]
		runKlogfs(t, "topic", "create", "--bootstrap-server", set.server, "--topic", "forms")
		cluster.mount.in(t).mustEcho("forms-0/write", "x")
		for _, from := range [][]string{{cluster.from}, {"--bootstrap-server", set.server}, {cluster.mount.path()}, {"--mount", cluster.mount.path()}} {
			for _, command := range []string{"cat # forms", "top -n 1 --interval 100ms #", "topic describe # --topic forms", "groups # --list"} {
				words := strings.Fields(command)
				i := slices.Index(words, "#")
				runKlogfs(t, slices.Replace(words, i, i+1, from...)...)
			}
		}
	})
	t.Run("schemas", func(t *testing.T) { testSchemas(t, set) })
	for _, s := range set.sources {
		if slices.Contains(sourcePrompts["write"], s.name) {
			t.Run("signals/"+s.name, func(t *testing.T) { testSourceSignals(t, s.mount.in(t)) })
		}
	}
}

func startSources(t *testing.T) *sourceSet {
	t.Helper()
	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), map[string]string{
		"log.cleaner.backoff.ms": "100",
		// The broker's disk shows a new log start offset only after the broker has saved it.
		"log.initial.task.delay.ms":                     "100",
		"log.flush.start.offset.checkpoint.interval.ms": "100",
	})
	b.Start()
	mirror := newKafkaClient(t, b.Addr()).newMirror()
	mirror.follow()
	s3 := s3test.Start(t)
	s3test.Setenv(t, s3.Env()...)
	bucket := newKafkaClient(t, b.Addr()).newMirrorAt(s3.Address("prod"))
	bucket.follow()
	fixture.Eventually(t, func() bool { return exec.Command(klogfsBinary(t), "topic", "list", bucket.dir).Run() == nil })

	url, store := "kafka://"+b.Addr(), filepath.Join(t.TempDir(), "store")
	uncommitted := func(from string, flags ...string) *mount {
		return newMount(t, from, append(flags, "--isolation", readUncommitted)...)
	}
	own := newMount(t, store, "--create", "--allow-delete", "-c", "offsets.topic.num.partitions=1", "-c", "log.cleaner.backoff.ms=100")
	return &sourceSet{b.Addr(), b.LogDir(), []*source{
		{name: "store", from: store, mount: own, other: uncommitted(store, "--read-only")},
		{name: "cluster", from: url, mount: newMount(t, url, "--allow-delete"), other: uncommitted(url, "--compression", "lz4")},
		{name: "disk", from: b.LogDir(), mount: newMount(t, b.LogDir()), other: uncommitted(b.LogDir()), lags: true},
		{name: "mirror", from: mirror.dir, mount: newMount(t, mirror.dir), other: uncommitted(mirror.dir), lags: true},
		{name: "bucket", from: bucket.dir, mount: newMount(t, bucket.dir), other: uncommitted(bucket.dir), lags: true},
	}}
}

// testSourceTransactions writes transactions, which a shell can't do, and runs a script at each stage.
func testSourceTransactions(t *testing.T, set *sourceSet) {
	c := newKafkaClient(t, set.server)
	c.createTopic("txn", 1, 1, map[string]string{"retention.ms": "-1"})
	// The value of a record ends with its offset, and its timestamp is a second for each offset.
	record := func(kind string, offset int) *kgo.Record {
		return &kgo.Record{Topic: "txn", Value: fmt.Appendf(nil, "%s %d", kind, offset), Timestamp: time.Unix(int64(offset), 0)}
	}
	begin := func(id string, records ...*kgo.Record) *kgo.Client {
		client := c.connect(kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		return client
	}
	// The broker writes the marker after it has answered. Waiting for it keeps the offsets the same in each run.
	end := func(client *kgo.Client, how kgo.TransactionEndTry, marker int64) {
		if err := client.EndTransaction(t.Context(), how); err != nil {
			t.Fatal(err)
		}
		fixture.Eventually(t, func() bool { return c.endOffset("txn") == marker+1 })
	}

	c.produce([]*kgo.Record{record("plain", 0)})
	aborted := begin("a", record("aborted", 1), record("aborted", 2))
	committed := begin("b", record("committed", 3), record("committed", 4))
	end(aborted, kgo.TryAbort, 5)
	end(committed, kgo.TryCommit, 6)
	first, second := begin("c", record("first", 7)), begin("d", record("second", 8))
	c.produce([]*kgo.Record{record("plain", 9)})
	set.runScript(t, "testdata/sources/transactions/open.txt")

	end(first, kgo.TryAbort, 10)
	end(second, kgo.TryCommit, 11)
	set.runScript(t, "testdata/sources/transactions/ended.txt")
}

// TestCookbookOnCluster runs the recipes in docs/cookbook.md with a cluster in place of the store.
func TestCookbookOnCluster(t *testing.T) {
	t.Parallel()
	fixture.Require(t, "/dev/fuse", "bash", "cmp", "jq", "python3")
	b := kafkatest.Require(t).NewBroker(t, filepath.Join(t.TempDir(), "logs"), nil)
	b.Start()
	shell := newKafkaClient(t, b.Addr()).newPageShell(t.TempDir(), " data log", " kafka://"+b.Addr()+" log")
	shell.MustRun(t, console.Load(t, "docs/cookbook.md", "Cookbook", "Instead of kcat and Kafka's scripts",
		"Produce JSON with a field as the key", "Produce headers, tombstones and binary values",
		"Run a worker", "Replay a range into another topic")...)
	shell.MustRun(t, console.Example{Command: `for t in _schemas payments-dlq; do mkdir log/topics/$t; cat ` + fixture.Root(t) +
		`/examples/schemas/${t%-dlq}.jsonl >> log/$t-0/write.jsonl; done; mkdir log/topics/payments`})
	shell.MustRun(t, console.Load(t, "docs/cookbook.md", "Repair a dead letter")...)
	shell.MustRun(t, console.Example{Command: `test $(jq -r .amount log/payments-0/decoded.jsonl) = 19.90`})
	t.Run("SQL", func(t *testing.T) {
		fixture.Require(t, "duckdb")
		shell.MustRun(t, console.Load(t, "docs/cookbook.md", "Query with DuckDB, Polars or pandas",
			"Query the current state of a table", "Export to Parquet")...)

		// The files of the recipes are measured at once. This one isn't.
		shell.MustRun(t,
			console.Example{Command: "mkdir log/topics/large && seq 1000000 >> log/large-0/write"},
			console.Example{Command: `duckdb -csv -noheader -c "SELECT count(*) FROM 'log/large-0/records.jsonl'"`, Want: "1000000\n"})
	})
}
