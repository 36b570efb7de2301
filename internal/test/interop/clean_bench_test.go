package interop

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/kafkatest"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
)

// BenchmarkCleaners compares the cleaners of klogfs and of a broker. In each iteration, both
// clean a new copy of the same log, which has 2,000,000 records with 100,000 keys. They must
// keep the same records. The broker has finished when its checkpoint has the offset up to which
// klogfs has cleaned.
func BenchmarkCleaners(b *testing.B) {
	k := kafkatest.Require(b)
	dirty := b.TempDir()
	s := openWithoutCleaner(b, dirty)
	config := map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "1", "segment.bytes": "67108864"}
	if err := s.CreateTopic("c", 1, config); err != nil {
		b.Fatal(err)
	}
	appendOrders(b, onlyPartition(b, s))
	if err := s.Close(); err != nil {
		b.Fatal(err)
	}
	broker := k.NewBroker(b, filepath.Join(b.TempDir(), "logs"), map[string]string{
		"log.cleaner.backoff.ms":         "10",
		"log.cleaner.dedupe.buffer.size": "", // Kafka's default
	})
	broker.Start()
	broker.CreateTopic("c", 1, config)

	var size float64
	var klogfsTime, brokerTime time.Duration
	for b.Loop() {
		b.StopTimer()
		broker.Stop()
		shell(b, `cd "$1" && mv c-0/partition.metadata . && rm -r c-0 && cp -r "$2/c-0" . && mv partition.metadata c-0 && rm -f cleaner-offset-checkpoint`,
			broker.LogDir(), dirty)
		broker.Start()
		dir := filepath.Join(b.TempDir(), "store")
		shell(b, `cp -r "$1" "$2"`, dirty, dir)
		s := openWithoutCleaner(b, dir)
		b.StartTimer()

		begun := time.Now()
		result, err := onlyPartition(b, s).Compact(b.Context())
		if err != nil || result.KeptRecords >= result.ReadRecords/2 {
			b.Fatalf("%+v, %v", result, err)
		}
		klogfsTime += time.Since(begun)
		brokerTime += cleanWithBroker(b, broker, result.To)
		size += float64(result.ReadBytes) / 1e6

		b.StopTimer()
		if err := s.Close(); err != nil {
			b.Fatal(err)
		}
		checkEqual(b, "records kept by klogfs and by the broker", recordsAsJSON(b, dir, "c"), recordsAsJSON(b, broker.LogDir(), "c"))
		shell(b, `rm -r "$1"`, dir)
		b.StartTimer()
	}
	b.ReportMetric(size/klogfsTime.Seconds(), "klogfs-MB/s")
	b.ReportMetric(size/brokerTime.Seconds(), "broker-MB/s")
	b.ReportMetric(brokerTime.Seconds()/klogfsTime.Seconds(), "times-as-fast")
}

// openWithoutCleaner opens a store that compacts logs only when Compact is called.
func openWithoutCleaner(b *testing.B, dir string) *logstore.Store {
	b.Helper()
	s, err := logstore.Open([]string{dir}, logstore.Options{Config: config.Server{"log.cleaner.enable": "false"}})
	if err != nil {
		b.Fatal(err)
	}
	return s
}

func onlyPartition(b *testing.B, s *logstore.Store) *logstore.Partition {
	b.Helper()
	p, err := s.Partition(naming.TopicPartition{Topic: "c"})
	if err != nil {
		b.Fatal(err)
	}
	return p
}

// cleanWithBroker lets the broker clean the log, and returns how long it took to clean it up to
// the offset end.
func cleanWithBroker(b *testing.B, broker *kafkatest.Broker, end int64) time.Duration {
	b.Helper()
	client, err := kadm.NewOptClient(kgo.SeedBrokers(broker.Addr()))
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	setRatio := func(ratio string) {
		if _, err := client.AlterTopicConfigs(b.Context(), []kadm.AlterConfig{{Name: "min.cleanable.dirty.ratio", Value: &ratio}}, "c"); err != nil {
			b.Fatal(err)
		}
	}
	begun := time.Now()
	setRatio("0")
	for cleanedUpTo(broker.LogDir(), map[string]string{"c": fmt.Sprint(end)}) != nil {
		if time.Sleep(time.Millisecond); time.Since(begun) > 5*time.Minute {
			b.Fatal("the broker has not cleaned the log")
		}
	}
	took := time.Since(begun)
	setRatio("1") // so that the broker doesn't clean the next copy too early
	return took
}

// appendOrders appends records whose values look like the output of internal/test/bench/lines.py. The
// key of each record is the customer.
func appendOrders(b *testing.B, p *logstore.Partition) {
	const records, keys, perAppend = 2_000_000, 100_000, 10_000
	random := rand.New(rand.NewPCG(7, 0))
	var pending []format.ProducerRecord
	for i := range records {
		customer, at := random.IntN(keys), 1_750_000_000_000+int64(i)*37
		pending = append(pending, format.ProducerRecord{
			Timestamp: at, Key: fmt.Appendf(nil, "c%05d", customer),
			Value: fmt.Appendf(nil, `{"order_id":%d,"customer":"c%05d","sku":"SKU-%04d","qty":%d,"price":%.2f,"ts":%d}`,
				i, customer, random.IntN(10000), 1+random.IntN(8), random.Float64()*500, at),
		})
		if len(pending) == perAppend {
			if _, err := p.Append(pending...); err != nil {
				b.Fatal(err)
			}
			pending = pending[:0]
		}
	}
}
