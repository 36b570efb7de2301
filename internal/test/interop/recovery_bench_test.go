package interop

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/kafkatest"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// crash is a script that makes a log directory look as after a crash. It removes all indexes and
// the files that a clean shutdown writes.
const crash = `cd "$1" && rm -f recovery-point-offset-checkpoint .kafka_cleanshutdown r-0/*index r-0/*text r-0/*.snapshot`

// BenchmarkRecovery compares how fast a broker and klogfs recover the same log after a crash
// that has removed all indexes. The log has 1 GiB in eight segments, which are in the page
// cache.
func BenchmarkRecovery(b *testing.B) {
	k := kafkatest.Require(b)
	broker := k.NewBroker(b, filepath.Join(b.TempDir(), "logs"), nil)
	broker.Start()
	broker.CreateTopic("r", 1, map[string]string{"segment.bytes": "134217728"})
	broker.Kill()
	store := filepath.Join(b.TempDir(), "store")
	size := makeLog(b, store)
	shell(b, `rm "$1"/r-0/*.log && cp "$2"/r-0/*.log "$1"/r-0`, broker.LogDir(), store)
	shell(b, crash, broker.LogDir())
	broker.Start()
	took := regexp.MustCompile(`Completed load of Log\(dir=[^ ]*/r-0,.* in (\d+)ms`).FindAllSubmatch(broker.Log(), -1)
	if len(took) == 0 {
		b.Fatal("the broker has not logged how long it took to load the log")
	}
	ms, err := strconv.ParseFloat(string(took[len(took)-1][1]), 64)
	if err != nil {
		b.Fatal(err)
	}
	broker.Kill()
	b.SetBytes(size)
	for b.Loop() {
		b.StopTimer()
		shell(b, crash, store)
		b.StartTimer()
		s, err := logstore.Open([]string{store}, logstore.Options{})
		if err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		if err := s.Close(); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
	b.ReportMetric(float64(size)/1e3/ms, "broker-MB/s")
}

// makeLog creates a store with a log of 1 GiB, and returns the exact size of the log.
func makeLog(b *testing.B, dir string) int64 {
	b.Helper()
	s, err := logstore.Open([]string{dir}, logstore.Options{})
	if err != nil {
		b.Fatal(err)
	}
	if err := s.CreateTopic("r", 1, map[string]string{"segment.bytes": "134217728"}); err != nil {
		b.Fatal(err)
	}
	p, err := s.Partition(naming.TopicPartition{Topic: "r"})
	if err != nil {
		b.Fatal(err)
	}
	request := bytes.Repeat(append(bytes.Repeat([]byte("x"), 97), '\n'), 8000)
	w := produce.NewLineWriter(p, format.Values)
	for p.Bytes() < 1<<30 {
		if _, err := w.Write(request); err != nil {
			b.Fatal(err)
		}
	}
	size := p.Bytes()
	if err := s.Close(); err != nil {
		b.Fatal(err)
	}
	return size
}

func shell(b *testing.B, line string, args ...string) {
	b.Helper()
	if out, err := exec.Command("bash", append([]string{"-c", line, "bash"}, args...)...).CombinedOutput(); err != nil {
		b.Fatalf("%s: %v\n%s", line, err, out)
	}
}
