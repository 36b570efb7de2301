package interop

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// kcatProducer is as safe as a mount.
const kcatProducer = `kcat -P -b "$brokers" -p 0 -X enable.idempotence=true -X acks=all`

// BenchmarkMountOfCluster compares a mount with kcat, on three nodes with three replicas. It prints
// a Markdown table with the medians of $ROUNDS rounds, by default 5. With -short, it has a twentieth
// of the data. Otherwise it needs 10 GB in $TMPDIR.
//
//	go test ./internal/test/interop -run '^$' -bench MountOfCluster -timeout 30m
func BenchmarkMountOfCluster(b *testing.B) {
	rounds, err := strconv.Atoi(os.Getenv("ROUNDS"))
	if err != nil {
		rounds = 5
	}
	lines := 2_000_000
	if testing.Short() {
		lines /= 20
	}
	for b.Loop() {
		r := newClusterBench(b, lines)
		r.stream(0) // warms up the brokers
		r.rows, r.times = nil, map[benchCell][]time.Duration{}
		for round := range rounds {
			r.stream(round + 1)
		}
		// These are the batch sizes of Kafka's producer and of kcat.
		for _, batchBytes := range []int32{16_384, 1_000_000} {
			topic := r.fill(5*lines, batchBytes)
			for round := range rounds {
				r.look(topic, 5*lines, fmt.Sprintf("batches of %d KB", batchBytes/1000), round)
			}
		}
		r.print()
	}
}

// clusterBench is a cluster, a mount of it, and the times that were measured.
type clusterBench struct {
	b     *testing.B
	nodes *kafkatest.Cluster
	admin *kadm.Client
	// dir has the file lines and the mount point mnt. Commands run there.
	dir, binary string
	lines       int
	rows        []string
	times       map[benchCell][]time.Duration
}

type benchCell struct{ row, column string }

func newClusterBench(b *testing.B, lines int) *clusterBench {
	fixture.Require(b, "/dev/fuse", "bash", "python3", "cmp")
	binary, err := buildKlogfs()
	if err != nil {
		b.Fatal(err)
	}
	r := &clusterBench{b: b, dir: b.TempDir(), binary: binary, lines: lines, times: map[benchCell][]time.Duration{}}
	r.nodes = kafkatest.Require(b).NewCluster(b, map[string]string{"min.insync.replicas": "2", "log.segment.delete.delay.ms": "100"})
	r.nodes.Start()
	r.admin = kadm.NewClient(r.connect())
	r.run(fmt.Sprintf("python3 %q %d > lines", filepath.Join(fixture.Root(b), "internal/test/bench/lines.py"), lines))
	r.mount()
	b.Cleanup(func() { r.run(`"$klogfs" umount mnt`) })
	return r
}

func (r *clusterBench) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.nodes.Addrs()...))...)
	if err != nil {
		r.b.Fatal(err)
	}
	r.b.Cleanup(client.Close)
	return client
}

// run runs a command line, and returns how long that took without the start of the shell.
func (r *clusterBench) run(line string) time.Duration {
	r.b.Helper()
	cmd := exec.Command("bash", "-ec", "set -o pipefail; from=${EPOCHREALTIME/[.,]/}; { "+line+"; } > /dev/null; echo $((${EPOCHREALTIME/[.,]/} - from))us")
	var stderr strings.Builder
	cmd.Dir, cmd.Stderr = r.dir, &stderr
	cmd.Env = append(os.Environ(), "klogfs="+r.binary, "brokers="+strings.Join(r.nodes.Addrs(), ","))
	out, err := cmd.Output()
	if err != nil {
		r.b.Fatalf("%s: %v\n%s", line, err, &stderr)
	}
	took, err := time.ParseDuration(strings.TrimSpace(string(out)))
	if err != nil {
		r.b.Fatal(err)
	}
	return took
}

func (r *clusterBench) mount() {
	r.run(`"$klogfs" mount --daemon --log-file log "kafka://$brokers" mnt`)
}

// remount empties the cache, and closes all connections.
func (r *clusterBench) remount() {
	r.run(`"$klogfs" umount mnt`)
	r.mount()
}

func (r *clusterBench) createTopic(topic string) {
	if _, err := r.admin.CreateTopic(r.b.Context(), 1, 3, nil, topic); err != nil {
		r.b.Fatal(err)
	}
	// Then all replicas exist, and nobody has to wait for a retry.
	r.run("echo first | " + kcatProducer + " -t " + topic)
}

func (r *clusterBench) add(row, column string, took time.Duration) {
	if !slices.Contains(r.rows, row) {
		r.rows = append(r.rows, row)
	}
	r.times[benchCell{row, column}] = append(r.times[benchCell{row, column}], took)
}

// stream writes and reads all lines, and writes single ones. klogfs and kcat take turns to begin.
func (r *clusterBench) stream(round int) {
	const echoes = 200
	write, read := fmt.Sprintf("`cat lines >> write`, %d lines", r.lines), "`cat values`"
	var topic string
	turns := []func(){func() {
		r.remount()
		r.add(write, "cold", r.run("cat lines >> mnt/"+topic+"-0/write"))
		r.remount()
		r.add(read, "cold", r.run("cat mnt/"+topic+"-0/values"))
		r.add(read, "warm", r.run("cat mnt/"+topic+"-0/values"))
		r.run("tail -n +2 mnt/" + topic + "-0/values | cmp - lines")
		r.remount()
		echo := "echo line >> mnt/" + topic + "-0/write"
		r.add("one `echo`", "cold", r.run(echo))
		r.add("one `echo`", "warm", r.run(fmt.Sprintf("for ((i = 0; i < %d; i++)); do %s; done", echoes, echo))/echoes)
		r.add("one record by franz-go, without a mount", "warm", r.produceSingly(topic, echoes))
	}, func() {
		r.add(write, "kcat", r.run(kcatProducer+" -t "+topic+" -l lines"))
		// With -e instead of -c, kcat would wait for an empty fetch. With its default queue, it would pause.
		const queue = "-X queued.min.messages=10000000 -X queued.max.messages.kbytes=2097151"
		r.add(read, "kcat", r.run(fmt.Sprintf(`kcat -C -b "$brokers" %s -t %s -p 0 -q -o 1 -c %d`, queue, topic, r.lines)))
		r.add("one `echo`", "kcat", r.run("echo line | "+kcatProducer+" -t "+topic))
	}}
	for i := range turns {
		topic = fmt.Sprintf("stream%d.%d", round, i)
		r.createTopic(topic)
		r.run("sync") // or the previous turn's data would be written meanwhile
		turns[(round+i)%2]()
		if _, err := r.admin.DeleteTopic(r.b.Context(), topic); err != nil {
			r.b.Fatal(err)
		}
	}
}

// produceSingly returns how long the brokers take for a single record.
func (r *clusterBench) produceSingly(topic string, records int) time.Duration {
	client := r.connect(kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0))
	var begun time.Time
	for i := range records + 1 {
		if err := client.ProduceSync(r.b.Context(), kgo.StringRecord("line")).FirstErr(); err != nil {
			r.b.Fatal(err)
		}
		if i == 0 { // that one has opened the connection
			begun = time.Now()
		}
	}
	return time.Since(begun) / time.Duration(records)
}

// fill returns a new topic with a record for every 100 ms. The last ones are in the future, so
// that the last five minutes have records during all rounds.
func (r *clusterBench) fill(records int, batchBytes int32) string {
	topic := fmt.Sprint("large", batchBytes)
	if _, err := r.admin.CreateTopic(r.b.Context(), 1, 3, map[string]*string{"retention.ms": new("-1")}, topic); err != nil {
		r.b.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(r.dir, "lines"))
	if err != nil {
		r.b.Fatal(err)
	}
	lines := bytes.Split(text, []byte("\n"))[:r.lines]
	client := r.connect(kgo.ProducerBatchMaxBytes(batchBytes), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(100_000), kgo.ProducerLinger(100*time.Millisecond), kgo.UnknownTopicRetries(-1))
	end := time.Now().Add(30 * time.Minute)
	var result kgo.FirstErrPromise
	for i := range records {
		at := end.Add(time.Duration(i-records) * 100 * time.Millisecond)
		client.Produce(r.b.Context(), &kgo.Record{Topic: topic, Value: lines[i%len(lines)], Timestamp: at}, result.Promise())
	}
	if err := result.Err(); err != nil {
		r.b.Fatal(err)
	}
	r.run("sync")
	return topic
}

// look reads a few records of a large topic.
func (r *clusterBench) look(topic string, records int, label string, round int) {
	offset := records/2 + round*records/100
	for _, work := range []struct{ row, command, kcat string }{
		{"tail -n 10 values", "tail -n 10 %s/values", "-o -10 -c 10"},
		{"head -n 10 values", "head -n 10 %s/values", "-o beginning -c 10"},
		{"head -n 10 time/-5m..", "head -n 10 %s/time/-5m..", fmt.Sprintf("-o s@%d -c 10", time.Now().Add(-5*time.Minute).UnixMilli())},
		{"cat offset/<n>", "cat %s/offset/" + strconv.Itoa(offset), fmt.Sprintf("-o %d -c 1", offset)},
	} {
		row := fmt.Sprintf("`%s`, %d records, %s", work.row, records, label)
		r.remount()
		for _, column := range []string{"cold", "warm"} {
			r.add(row, column, r.run(fmt.Sprintf(work.command, "mnt/"+topic+"-0")))
		}
		r.add(row, "kcat", r.run(`kcat -C -b "$brokers" -p 0 -q -t `+topic+" "+work.kcat))
	}
}

func (r *clusterBench) print() {
	fmt.Println("\n| work | new mount | again | kcat | kcat / new mount |\n| --- | --- | --- | --- | --- |")
	for _, row := range r.rows {
		medians, cells := map[string]float64{}, []string{row}
		for _, column := range []string{"cold", "warm", "kcat"} {
			cell := ""
			if times := slices.Sorted(slices.Values(r.times[benchCell{row, column}])); len(times) > 0 {
				medians[column] = (times[(len(times)-1)/2] + times[len(times)/2]).Seconds() / 2 * 1000
				cell = fmt.Sprintf("%.1f ms", medians[column])
			}
			cells = append(cells, cell)
		}
		ratio := ""
		if medians["kcat"] > 0 {
			ratio = fmt.Sprintf("%.1f ×", medians["kcat"]/medians["cold"])
		}
		fmt.Printf("| %s | %s |\n", strings.Join(cells, " | "), ratio)
	}
}
