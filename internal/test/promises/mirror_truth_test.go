package promises

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// contents returns what Kafka's clients get from the cluster, in the form in which a mount must show it.
func (c *cluster) contents(isolation string) contents {
	c.t.Helper()
	truth := contents{}
	details, err := kadm.NewClient(c.client()).ListTopics(c.t.Context())
	check(c.t, err)
	for _, topic := range c.topics {
		var lines []byte
		for _, r := range c.consume(topic, isolation) {
			headers := [][]any{}
			for _, h := range r.Headers {
				headers = append(headers, []any{h.Key, jsonBytes(h.Value)})
			}
			lines = append(lines, jsonLine(c.t, object{
				"offset": r.Offset, "timestamp": r.Timestamp.UnixMilli(), "key": jsonBytes(r.Key), "value": jsonBytes(r.Value), "headers": headers,
			})...)
		}
		truth[topic+"-0/records.jsonl"] = lines
		id := details[topic].ID
		truth["topics/"+topic+"/status.json"] = []byte(jsonLine(c.t, object{"topicId": base64.RawURLEncoding.EncodeToString(id[:])}))
	}
	for group, topics := range mirroredOffsets {
		for topic, offset := range topics {
			truth["groups/"+group+"/"+topic+"-0/offset"] = fmt.Appendln(nil, offset)
		}
	}
	return truth
}

// jsonBytes returns a key or a value as records.jsonl has it.
func jsonBytes(b []byte) any {
	switch {
	case b == nil:
		return nil
	case utf8.Valid(b):
		return string(b)
	}
	return raw(string(b))
}

// consume returns the records that a consumer gets from partition 0.
func (c *cluster) consume(topic, isolation string) []*kgo.Record {
	c.t.Helper()
	level, listEnds := kgo.ReadUncommitted(), (*kadm.Client).ListEndOffsets
	if isolation == committed {
		level, listEnds = kgo.ReadCommitted(), (*kadm.Client).ListCommittedOffsets
	}
	// The last offset can be a marker, so the consumer has to see markers to find the end.
	client := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}),
		kgo.FetchIsolationLevel(level), kgo.KeepControlRecords())
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	ends, err := listEnds(kadm.NewClient(client), ctx, topic)
	check(c.t, errors.Join(err, ends.Error()))
	var records []*kgo.Record
	for next := int64(0); next < ends[topic][0].Offset; {
		fetches := client.PollFetches(ctx)
		check(c.t, fetches.Err())
		for _, r := range fetches.Records() {
			if next = r.Offset + 1; !r.Attrs.IsControl() {
				records = append(records, r)
			}
		}
	}
	return records
}
