package referee

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"sync"
	"testing"

	"klogfs/internal/test/kafkatest"
)

// A request tells a reader what to read. Programs get it as a line of JSON, and answer with a result for each part.
type request struct {
	Address   string `json:"address"`
	Isolation string `json:"isolation"`
	From      string `json:"from"`
	Time      int64  `json:"time"`
	Group     string `json:"group"`
	MaxBytes  int32  `json:"maxBytes"`
	// Follows is set if the records are yet to be written.
	Follows bool `json:"follows"`
	// Seconds is the time after which the reader gives up.
	Seconds int    `json:"seconds"`
	Parts   []part `json:"parts"`
}

func (q *request) committed() bool { return q.Isolation == isolation(true) }

// A part is a partition to read, up to a record at or after the offset Last.
type part struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Last      int64  `json:"last"`
}

type result struct {
	Records []record `json:"records"`
	Error   string   `json:"error"`
}

type record struct {
	Offset    int64       `json:"offset"`
	Timestamp int64       `json:"timestamp"`
	Key       *string     `json:"key"`
	Value     *string     `json:"value"`
	Headers   [][2]string `json:"headers"`
}

func (r *result) isDone(p part) bool {
	return r.Error != "" || len(r.Records) > 0 && r.Records[len(r.Records)-1].Offset >= p.Last
}

type readFunc func(context.Context, *request) ([]result, error)

// A reader is a program that reads logs. Its other fields say how it differs from Java's consumer, also on Kafka.
type reader struct {
	name string
	read readFunc
	// showsAborted: with read_committed, it only stops at the last stable offset.
	showsAborted bool
	// mixesUpAborts: it takes one aborted transaction from a fetch's list for each record, so the borders of fetches decide what it gets.
	mixesUpAborts       bool
	failsAtEmptyBatches bool
	// failsInCleanedBatches: it may not get past a batch whose last records a cleaner has removed, whatever follows.
	failsInCleanedBatches bool
	// searchesStable: it searches by time only below the last stable offset.
	searchesStable bool
	// filtersByTime: it leaves out older records after the first one that is new enough.
	filtersByTime bool
	lacksGroups   bool
	// excusedPercent is the largest share of its reads that may be excused as its own fault.
	excusedPercent int
}

// startClients returns Kafka's clients. Each process serves all seeds and routes. Without Kafka, there are only the clients in Go.
func startClients(t *testing.T, kafka *kafkatest.Kafka) []*reader {
	t.Helper()
	clients := []*reader{
		{name: "franz-go", read: readWithFranz},
		{name: "Sarama", read: readWithSarama},
		{
			name: "kafka-go", read: eachPart(readWithKafkaGo), showsAborted: true, failsAtEmptyBatches: true, failsInCleanedBatches: true,
			excusedPercent: 25, // 15 are usual, and 40 would be every read of a compacted log
		},
	}
	if kafka == nil {
		return clients
	}
	return append(clients,
		&reader{name: "Java", read: startProgram(t, kafka.WithPlugin(t, "testdata/Read.java").Command(t, "Read"))},
		&reader{name: "librdkafka", read: startProgram(t, kafkatest.Python(t, "testdata/read.py"))},
		&reader{
			name: "KafkaJS", read: startProgram(t, kafkatest.Node(t, "testdata/read.js")),
			mixesUpAborts: true, failsAtEmptyBatches: true, searchesStable: true,
			excusedPercent: 8, // 3 are usual, and 15 would be every committed read of a log whose aborts overlap
		},
	)
}

func startProgram(t *testing.T, cmd *exec.Cmd) readFunc {
	t.Helper()
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	p := start(t, cmd)
	requests, answers := json.NewEncoder(in), json.NewDecoder(out)
	var mu sync.Mutex
	return func(_ context.Context, q *request) (results []result, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err = requests.Encode(q); err == nil {
			err = answers.Decode(&results)
		}
		if err != nil {
			return nil, fmt.Errorf("%w\n%s", err, p.endOfLog())
		}
		return results, nil
	}
}

// eachPart returns a readFunc that reads all parts at the same time.
func eachPart(read func(context.Context, *request, part, *result) error) readFunc {
	return func(ctx context.Context, q *request) ([]result, error) {
		results := make([]result, len(q.Parts))
		var reading sync.WaitGroup
		for i, p := range q.Parts {
			reading.Go(func() {
				if err := read(ctx, q, p, &results[i]); err != nil {
					results[i].Error = err.Error()
				}
			})
		}
		reading.Wait()
		return results, nil
	}
}

// unfinished reports whether a part still lacks records.
func unfinished(parts []part, results []result) bool {
	for i, p := range parts {
		if !results[i].isDone(p) {
			return true
		}
	}
	return false
}

// resultOf returns nil for a partition that wasn't asked for.
func resultOf(parts []part, results []result, topic string, partition int32) *result {
	for i, p := range parts {
		if p.Topic == topic && p.Partition == partition {
			return &results[i]
		}
	}
	return nil
}
