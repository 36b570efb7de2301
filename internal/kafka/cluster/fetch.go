package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/recycle"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/kafka/wire"
)

// Fetched is a part of a log.
type Fetched struct {
	// LogStart is 0 if the broker doesn't tell. End is the high watermark or, for Replica.Committed, the last stable offset.
	LogStart, End int64
	// Batches begins with the batch that has the offset, or the next one. It may end within a batch.
	Batches []byte
	// Aborted has the aborted transactions with records in Batches, for Replica.Committed.
	Aborted []Aborted
	// ByID is set if the request had the ID of the topic. So even an answer without records shows that the topic exists.
	ByID bool
	// Recycle, unless it is nil, may be called once when nobody uses Batches any more.
	Recycle func()

	throttle time.Duration
}

// Aborted is an aborted transaction.
type Aborted struct{ ProducerID, FirstOffset int64 }

// hasBatch reports whether there is a whole batch. A broker promises that only for the first partition of a request.
func (f *Fetched) hasBatch() bool {
	const lengthAt, lengthEnd = 8, 12
	return len(f.Batches) >= lengthEnd && len(f.Batches)-lengthEnd >= int(binary.BigEndian.Uint32(f.Batches[lengthAt:]))
}

// Fetches of up to sharedFetchBytes share a request, which asks for at most sharedFetchesBytes.
const sharedFetchBytes, sharedFetchesBytes = 1 << 20, 4 << 20

// OneBatch is a size for Fetch that saves bytes and requests, not time. A broker tells a batch's size only by sending it, so the
// fetch begins with firstGuess, and doubles that until the batch fits into a shared request.
const OneBatch, firstGuess = -1, 4 << 10

// wanted is a fetch in a queue.
type wanted struct {
	replica  *Replica
	offset   int64
	maxBytes int
	wait     time.Duration
	alone    bool
	// isThrifty is set for OneBatch.
	isThrifty bool
}

// Fetch returns about maxBytes of a log from an offset on, but at least one batch. The broker may take as long as given to find
// it, and holds up other fetches meanwhile: to wait for new records, use Poll.
func (c *Client) Fetch(ctx context.Context, r Replica, offset int64, maxBytes int, wait time.Duration) (Fetched, error) {
	w := wanted{replica: &r, offset: offset, maxBytes: maxBytes, wait: wait, alone: maxBytes > sharedFetchBytes}
	if maxBytes == OneBatch {
		w.maxBytes, w.isThrifty = firstGuess, true
	}
	since := time.Now()
	var throttled time.Duration
	for wasCutOff := false; ; {
		f, wasShared, err := c.fetchOnce(ctx, w, since)
		switch {
		case isCutOff(err) && !wasCutOff: // as in direct.Request
			wasCutOff = true
		case errors.Is(err, ErrThrottled) && throttled > wire.QuotaWindow:
			stepAside(ctx)
			since = time.Now()
			throttled = 0
		case errors.Is(err, ErrThrottled):
			// A broker sends all of a fetch or nothing, so a smaller one gets through sooner.
			w.maxBytes = max(w.maxBytes/2, 1)
			w.alone = true
			throttled += f.throttle
		case err == nil && wasShared && offset < f.End && !f.hasBatch():
			f.Recycle()
			w.alone = !w.isThrifty || w.maxBytes >= sharedFetchBytes
			if !w.alone {
				w.maxBytes *= 2
			}
		default:
			return f, err
		}
	}
}

// stepAside pauses a fetch that a quota has refused for so long that its batch may be too large for the quota. Each attempt
// makes all other fetches wait.
func stepAside(ctx context.Context) {
	const pause = 2 * wire.QuotaWindow
	timelimit.StopUntil(ctx, time.Now().Add(pause))
	_ = timelimit.Sleep(ctx, pause) // the next attempt returns the error
}

// fetchOnce puts a fetch into the queue, before those that began after a time.
func (c *Client) fetchOnce(ctx context.Context, w wanted, since time.Time) (_ Fetched, wasShared bool, _ error) {
	r := w.replica
	key := queueKey{r.Broker.Address, wire.Fetch, int(r.isolation()), r.TopicID == [16]byte{}}
	q := queueFor(c, key, func(b *wire.Broker) *queue[wanted] {
		return &queue[wanted]{broker: b, kind: key.kind, byName: key.byName, rules: fetchRules{c.requestRoom()}}
	})
	p := newPart(ctx, w)
	p.since = since
	p.isUrgent, p.isPatient = w.alone, w.isThrifty
	q.add(p)
	resp, err := q.wait(ctx, p)
	if err != nil {
		return Fetched{}, false, c.explain(r.Broker.String(), err)
	}
	f, err := c.fetched(ctx, resp.(*kmsg.FetchResponse), r, w.offset)
	f.throttle = time.Duration(resp.(*kmsg.FetchResponse).ThrottleMillis) * time.Millisecond
	wasShared = len(p.request.parts) > 1
	f.Recycle = p.request.call.Recycler()
	if own := f.Batches; wasShared {
		f.Recycle = func() { recycle.Put(own) }
	}
	return f, wasShared, err
}

// detachFetched gives each partition in the answer to a shared fetch its own memory. A slow reader must not keep the records of others.
func (r *sharedRequest[T]) detachFetched(resp kmsg.Response) bool {
	r.queue.mu.Lock()
	isShared := len(r.parts) > 1
	r.queue.mu.Unlock()
	if !isShared {
		return false
	}
	for _, t := range resp.(*kmsg.FetchResponse).Topics {
		for i := range t.Partitions {
			t.Partitions[i].RecordBatches = recycle.Clone(t.Partitions[i].RecordBatches)
		}
	}
	return true
}

// fetched returns the part of an answer that is about one partition.
func (c *Client) fetched(ctx context.Context, resp *kmsg.FetchResponse, r *Replica, offset int64) (Fetched, error) {
	p := findFetched(resp, r)
	switch {
	case resp.ErrorCode != 0:
		return Fetched{}, readError(r.Broker, kerr.ErrorForCode(resp.ErrorCode))
	case p == nil && resp.ThrottleMillis > 0:
		return Fetched{}, c.throttled(r.Broker, wire.FetchQuota)
	case p == nil:
		return Fetched{}, r.incomplete()
	}
	if resp.Version < fetchWithIDs && r.TopicID != [16]byte{} && len(p.RecordBatches) > 0 {
		if err := c.otherTopics(ctx, r.Broker, map[string][16]byte{r.Topic: r.TopicID})[r.Topic]; err != nil {
			return Fetched{}, err
		}
	}
	f := Fetched{LogStart: max(p.LogStartOffset, 0), End: r.endOf(p), Batches: p.RecordBatches, ByID: resp.Version >= fetchWithIDs}
	for _, a := range p.AbortedTransactions {
		f.Aborted = append(f.Aborted, Aborted{a.ProducerID, a.FirstOffset})
	}
	err := c.fetchError(r.Broker, r.Topic, p)
	if err == nil && resp.ThrottleMillis > 0 && len(f.Batches) == 0 && offset < f.End {
		err = c.throttled(r.Broker, wire.FetchQuota)
	}
	return f, err
}

// endOf returns the end of what can be read.
func (r *Replica) endOf(p *kmsg.FetchResponseTopicPartition) int64 {
	if r.Committed {
		return p.LastStableOffset
	}
	return p.HighWatermark
}

// findFetched returns the answer for a partition, or nil.
func findFetched(resp *kmsg.FetchResponse, r *Replica) *kmsg.FetchResponseTopicPartition {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if !r.isOf(t.Topic, t.TopicID) {
			continue
		}
		for j := range t.Partitions {
			if t.Partitions[j].Partition == r.Number {
				return &t.Partitions[j]
			}
		}
	}
	return nil
}

// fetchError returns the error in the answer for a partition, or nil.
func (c *Client) fetchError(b Broker, topic string, p *kmsg.FetchResponseTopicPartition) error {
	if p.ErrorCode == 0 && p.PreferredReadReplica >= 0 {
		return fmt.Errorf("replica.selector.class of %s refers to another replica, but klogfs reads only from leaders", b)
	}
	return readError(b, c.topicError(p.ErrorCode, "Read", topic))
}

// readError makes UNKNOWN_SERVER_ERROR temporary, as Java's consumer does. A broker gives that answer to a fetch or a search by
// time while its queue for tiered storage is full.
func readError(b Broker, err error) error {
	if !errors.Is(err, kerr.UnknownServerError) {
		return err
	}
	return Again(fmt.Errorf("%s answers UNKNOWN_SERVER_ERROR, as it does if tiered storage fails or is overloaded: see the broker's log", b))
}

// fetchRules implements queueRules for fetches.
type fetchRules struct{ room int }

func (fetchRules) newRequest() (kmsg.Request, int16) { return newFetchRequest(), fetchWithIDs }

// newFetchRequest returns a request without a session and without partitions.
func newFetchRequest() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = -1
	req.SessionEpoch = -1
	req.MinBytes = 1
	req.MaxBytes = 0
	return req
}

func (rules fetchRules) fill(empty kmsg.Request, parts []*part[wanted]) (taken []*part[wanted]) {
	req := empty.(*kmsg.FetchRequest)
	room := rules.room
	seen := map[naming.TopicPartition]bool{}
	topics := topicIndexes{}
	for _, p := range parts {
		w := &p.value
		room -= partitionSize(w.replica.Topic)
		fits := room >= 0 && int(req.MaxBytes)+w.maxBytes <= sharedFetchesBytes
		if len(taken) > 0 && (!fits || w.alone || parts[0].value.alone || seen[w.replica.name()]) {
			continue
		}
		seen[w.replica.name()] = true
		addToFetch(req, topics, w)
		taken = append(taken, p)
	}
	if len(taken) == 1 {
		req.MaxWaitMillis = int32(taken[0].value.wait.Milliseconds())
	}
	return taken
}

func addToFetch(req *kmsg.FetchRequest, topics topicIndexes, w *wanted) {
	r := w.replica
	i, isNew := topics.find(r)
	if isNew {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: r.Topic, TopicID: r.TopicID})
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition = r.Number
	p.CurrentLeaderEpoch = r.LeaderEpoch
	p.FetchOffset = w.offset
	p.PartitionMaxBytes = int32(w.maxBytes)
	req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
	req.IsolationLevel = r.isolation()
	req.MaxBytes = int32(min(int(req.MaxBytes)+w.maxBytes, max(w.maxBytes, sharedFetchesBytes)))
}
