// Command rawproduce is a producer that costs almost nothing, so that it measures a server. It writes to partition 0.
//
//	rawproduce batches ADDRESS TOPIC BYTES < lines   sends the lines in batches of a size, five in flight, and prints the milliseconds
//	rawproduce latency ADDRESS TOPIC COUNT           sends records to a waiting fetch, and prints the median and the 99th percentile in µs
//	rawproduce one ADDRESS TOPIC COUNT               sends single records, each after the last answer, and prints the records per second
//	rawproduce single ADDRESS TOPIC COUNT            does that from 16 connections
//	rawproduce transactions ADDRESS TOPIC COUNT      commits transactions of one record with franz-go, and prints the transactions per second
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
)

func main() {
	actions := map[string]func(address, topic string, n int){
		"batches": batches, "latency": latency, "one": single(1), "single": single(16), "transactions": transactions,
	}
	if len(os.Args) != 5 || actions[os.Args[1]] == nil {
		log.Fatal("usage: rawproduce batches|latency|one|single|transactions ADDRESS TOPIC NUMBER")
	}
	actions[os.Args[1]](os.Args[2], os.Args[3], must(strconv.Atoi(os.Args[4])))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

type conn struct {
	io.Writer
	in *bufio.Reader
}

func dial(address string) conn {
	c := must(net.Dial("tcp", address))
	return conn{c, bufio.NewReader(c)}
}

// dialBlocking is like dial, but a read waits in the kernel. Go's poller would add its own wake-ups to each measurement.
func dialBlocking(address string) conn {
	c := must(net.Dial("tcp", address))
	f := must(c.(*net.TCPConn).File())
	check(errors.Join(c.Close(), syscall.SetNonblock(int(f.Fd()), false)))
	return conn{f, bufio.NewReader(f)}
}

func (c conn) receive(resp kmsg.Response) {
	var size uint32
	check(binary.Read(c.in, binary.BigEndian, &size))
	b := make([]byte, size)
	must(io.ReadFull(c.in, b))
	check(resp.ReadFrom(b[4:]))
}

// acknowledged waits for the answer to a Produce, and returns its offset.
func (c conn) acknowledged() int64 {
	resp := kmsg.ProduceResponse{Version: 8}
	c.receive(&resp)
	check(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	return resp.Topics[0].Partitions[0].BaseOffset
}

// request encodes a Produce with the first lines that fit into a size, and returns the others.
func request(topic string, lines []byte, size int) (encoded, rest []byte) {
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	n := b.AppendLines(time.Now().UnixMilli(), lines, size)
	partitions := []kmsg.ProduceRequestTopicPartition{{Records: must(b.Finish())}}
	req := &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: partitions}}}
	return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1), lines[n:]
}

var line = append(bytes.Repeat([]byte("x"), 100), '\n')

func batches(address, topic string, size int) {
	const inFlight = 5
	var requests [][]byte
	for lines := must(io.ReadAll(os.Stdin)); len(lines) > 0; {
		requests = append(requests, nil)
		requests[len(requests)-1], lines = request(topic, lines, size)
	}
	c, begun := dial(address), time.Now()
	for i := range len(requests) + inFlight {
		if i >= inFlight {
			c.acknowledged()
		}
		if i < len(requests) {
			must(c.Write(requests[i]))
		}
	}
	fmt.Println(time.Since(begun).Milliseconds())
}

func latency(address, topic string, count int) {
	producer, consumer, times := dialBlocking(address), dialBlocking(address), make([]time.Duration, count)
	produce, _ := request(topic, line, len(line))
	must(producer.Write(produce))
	fetch, want := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	fetch.Version, fetch.MinBytes, fetch.MaxWaitMillis, want.PartitionMaxBytes = 11, 1, 20_000, 1<<20
	for i := range times {
		want.FetchOffset = producer.acknowledged() + 1
		fetch.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{want}}}
		must(consumer.Write(kmsg.NewRequestFormatter().AppendRequest(nil, fetch, 1)))
		time.Sleep(time.Millisecond) // until the fetch waits
		begun, resp := time.Now(), kmsg.FetchResponse{Version: fetch.Version}
		must(producer.Write(produce))
		consumer.receive(&resp)
		if times[i] = time.Since(begun); len(resp.Topics[0].Partitions[0].RecordBatches) == 0 {
			log.Fatalf("the fetch has no record: %+v", resp)
		}
	}
	slices.Sort(times)
	fmt.Println(times[count/2].Microseconds(), times[count*99/100].Microseconds())
}

func single(producers int) func(address, topic string, count int) {
	return func(address, topic string, count int) { sendSingle(address, topic, count, producers) }
}

func sendSingle(address, topic string, count, producers int) {
	produce, _ := request(topic, line, len(line))
	var running sync.WaitGroup
	begun := time.Now()
	for range producers {
		running.Go(func() {
			c := dial(address)
			for range count / producers {
				must(c.Write(produce))
				c.acknowledged()
			}
		})
	}
	running.Wait()
	fmt.Printf("%.0f\n", float64(count/producers*producers)/time.Since(begun).Seconds())
}

func transactions(address, topic string, count int) {
	ctx, client := context.Background(), must(kgo.NewClient(kgo.SeedBrokers(address), kgo.TransactionalID("bench"), kgo.ProducerLinger(0)))
	defer client.Close()
	var begun time.Time
	for i := range count + 1 {
		if i == 1 { // the first one has found the coordinator
			begun = time.Now()
		}
		check(client.BeginTransaction())
		check(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: line}).FirstErr())
		check(client.EndTransaction(ctx, kgo.TryCommit))
	}
	fmt.Printf("%.0f\n", float64(count)/time.Since(begun).Seconds())
}
