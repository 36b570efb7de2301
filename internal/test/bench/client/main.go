// Command client prints or produces the lines of a topic with franz-go. It is the fastest peer of klogfs that we know.
//
//	client BROKER TOPIC consume COUNT
//	client BROKER TOPIC produce CODEC < lines
//	client BROKER TOPIC spread CODEC < lines    gives all partitions the same share
//	client BROKER TOPIC keyed CODEC < lines     takes the key from before a tab
//	client BROKER TOPIC fill CODEC < lines      takes a timestamp and a key from before two tabs
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	actions := map[string]func(seed kgo.Opt, topic, arg string) error{
		"consume": consume, "produce": produce, "spread": spread, "keyed": keyed, "fill": fill,
	}
	if len(os.Args) != 5 || actions[os.Args[3]] == nil {
		log.Fatal("usage: client BROKER TOPIC consume COUNT | produce CODEC | spread CODEC | keyed CODEC | fill CODEC")
	}
	if err := actions[os.Args[3]](kgo.SeedBrokers(os.Args[1]), os.Args[2], os.Args[4]); err != nil {
		log.Fatal(err)
	}
}

// consume prints values until it has count of them. Knowing the count saves it the wait at the end of the log.
func consume(seed kgo.Opt, topic, count string) error {
	left, err := strconv.Atoi(count)
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(seed, kgo.ConsumeTopics(topic), kgo.FetchMaxPartitionBytes(8<<20))
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(os.Stdout, 64<<10)
	for left > 0 {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			// Flush returns the errors of these writes.
			_, _ = out.Write(record.Value)
			_ = out.WriteByte('\n')
		}
		left -= fetches.NumRecords()
	}
	return out.Flush()
}

// produce sends each line of standard input as a value, idempotently and with acks=all.
func produce(seed kgo.Opt, topic, codecName string) error {
	return produceWith(topic, codecName, kgo.StringRecord, seed)
}

// keyed is like produce, for lines with a key and a tab before the value.
func keyed(seed kgo.Opt, topic, codecName string) error {
	record := func(line string) *kgo.Record {
		key, value, _ := strings.Cut(line, "\t")
		return kgo.KeyStringRecord(key, value)
	}
	return produceWith(topic, codecName, record, seed)
}

// fill is like keyed, for lines that begin with a timestamp and a tab. An empty key is null.
func fill(seed kgo.Opt, topic, codecName string) error {
	record := func(line string) *kgo.Record {
		timestamp, line, _ := strings.Cut(line, "\t")
		key, value, _ := strings.Cut(line, "\t")
		millis, err := strconv.ParseInt(timestamp, 10, 64)
		if err != nil {
			log.Fatal(err)
		}
		r := kgo.StringRecord(value)
		r.Timestamp = time.UnixMilli(millis)
		if key != "" {
			r.Key = []byte(key)
		}
		return r
	}
	return produceWith(topic, codecName, record, seed)
}

// spread is like produce, but uses all partitions. By default, the client fills few of them with large batches.
func spread(seed kgo.Opt, topic, codecName string) error {
	return produceWith(topic, codecName, kgo.StringRecord, seed, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
}

func produceWith(topic, codecName string, record func(line string) *kgo.Record, opts ...kgo.Opt) error {
	codec, ok := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
		"snappy": kgo.SnappyCompression(), "gzip": kgo.GzipCompression(),
	}[codecName]
	if !ok {
		return fmt.Errorf("unknown codec %q", codecName)
	}
	client, err := kgo.NewClient(append(opts, kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(codec), kgo.MaxBufferedRecords(200_000))...)
	if err != nil {
		return err
	}
	check := func(_ *kgo.Record, err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(make([]byte, 1<<20), 1<<20)
	for lines.Scan() {
		client.Produce(context.Background(), record(lines.Text()), check)
	}
	return errors.Join(lines.Err(), client.Flush(context.Background()))
}
