// Command members joins new groups that read the topic jobs.
//
//	members BROKER join classic|consumer     prints the milliseconds until a first and then a second member has partitions
//	members BROKER classic|consumer COUNT    lets that many groups get a member, which commits and stays
//	members BROKER producers COUNT           lets that many idempotent producers send a batch
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const topic = "jobs"

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: members BROKER join PROTOCOL | PROTOCOL COUNT | producers COUNT")
	}
	run := crowd
	if os.Args[2] == "join" {
		run = join
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		log.Fatal(err)
	}
}

func join(addr, _, protocol string) error {
	opts := []kgo.Opt{kgo.SeedBrokers(addr), kgo.ConsumerGroup(rand.Text()), kgo.ConsumeTopics(topic)}
	if protocol == "consumer" {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	first, firstTime, err := awaitPartitions(opts)
	if err != nil {
		return err
	}
	defer first.Close()
	second, secondTime, err := awaitPartitions(opts)
	if err != nil {
		return err
	}
	defer second.Close()
	_, err = fmt.Printf("%.1f %.1f\n", firstTime.Seconds()*1e3, secondTime.Seconds()*1e3)
	return err
}

// awaitPartitions starts a member, and returns how long it has had no partitions.
func awaitPartitions(opts []kgo.Opt) (*kgo.Client, time.Duration, error) {
	assigned := make(chan struct{})
	signal := sync.OnceFunc(func() { close(assigned) })
	callback := kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		if len(partitions) > 0 {
			signal()
		}
	})
	start := time.Now()
	client, err := kgo.NewClient(append(opts, callback)...)
	if err != nil {
		return nil, 0, err
	}
	select {
	case <-assigned:
		return client, time.Since(start), nil
	case <-time.After(time.Minute):
		client.Close()
		return nil, 0, errors.New("a member has got no partitions within a minute")
	}
}
