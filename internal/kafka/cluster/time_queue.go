package cluster

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/kafka/wire"
)

// mostTimeSearches limits the partitions of a request. A broker refuses more than 100 waiting reads of tiered storage.
const mostTimeSearches = 64

// timeSearch is a search by time in a queue. A range of times needs one for each partition of its topic.
type timeSearch struct {
	replica *Replica
	at      int64
}

// searchTime is ListOffset for a time. The searches that wait for a broker share a request.
func (c *Client) searchTime(ctx context.Context, r Replica, at int64) (offset, timestamp int64, _ error) {
	key := queueKey{address: r.Broker.Address, kind: wire.Quick, index: int(r.isolation())}
	q := queueFor(c, key, func(b *wire.Broker) *queue[timeSearch] {
		return &queue[timeSearch]{broker: b, kind: key.kind, rules: timeRules{c.requestRoom()}}
	})
	search := func() (kmsg.Response, error) {
		p := newPart(ctx, timeSearch{&r, at})
		q.add(p)
		return q.wait(ctx, p)
	}
	resp, err := search()
	if isCutOff(err) { // as in direct.Request
		resp, err = search()
	}
	if err != nil {
		return 0, 0, c.explain(r.Broker.String(), err)
	}
	p := findListed(resp.(*kmsg.ListOffsetsResponse), &r)
	if p == nil {
		return 0, 0, r.incomplete()
	}
	return p.Offset, p.Timestamp, readError(r.Broker, c.topicError(p.ErrorCode, "Read", r.Topic))
}

// timeRules implements queueRules for searches by time.
type timeRules struct{ room int }

func (timeRules) newRequest() (kmsg.Request, int16) { return endsRequest(nil, 0), 0 }

// fill takes one search for each partition, because a broker refuses a request with two.
func (rules timeRules) fill(empty kmsg.Request, parts []*part[timeSearch]) (taken []*part[timeSearch]) {
	req := empty.(*kmsg.ListOffsetsRequest)
	room := rules.room
	topics := topicIndexes{}
	seen := map[naming.TopicPartition]bool{}
	for _, p := range parts {
		r := p.value.replica
		if seen[r.name()] {
			continue
		}
		room -= partitionSize(r.Topic)
		if len(taken) > 0 && room < 0 || len(taken) == mostTimeSearches {
			break
		}
		seen[r.name()] = true
		addToListOffsets(req, topics, r, p.value.at)
		taken = append(taken, p)
	}
	return taken
}
