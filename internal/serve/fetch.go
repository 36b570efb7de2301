package serve

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/partition"
)

const (
	// mostFetched limits the batches of a response, as a broker's fetch.max.bytes does.
	mostFetched = 55 << 20
	// mostInMemory is the size of converted batches from which on a response gets no more.
	mostInMemory = 1 << 20
	// longestPoll limits the wait of a fetch, because a client's machine may fail without a word.
	longestPoll = 30 * time.Second
)

// fetched is the answer for one partition.
type fetched struct {
	source.Fetched
	log  source.StoredLog
	tp   naming.TopicPartition
	from int64
	code int16
	// diverging is set if the client has records that the log doesn't.
	diverging *partition.EpochEnd
}

// fetch answers a fetch. The server keeps no sessions, so each request and each response has all partitions.
func (c *conn) fetch(req *kmsg.FetchRequest) kmsg.Response {
	if req.SessionEpoch > 0 {
		return &kmsg.FetchResponse{ErrorCode: kerr.FetchSessionIDNotFound.Code}
	}
	c.memory.release(c, trim(req))
	all := c.poll(req)
	files := heldFiles{turns: c.holding}
	defer files.release()
	r, err := build(c, func() (*fetchResponse, int) {
		if all == nil {
			files.release()
			all, _ = c.collect(req, nil)
		}
		files.hold(all)
		r := encodeFetched(c.head, req, all)
		r.traffic, all = traffic(all), nil
		return r, cap(r.b)
	})
	if c.ctx.Err() != nil { // the response may be incomplete
		return nil
	}
	if err == nil {
		c.counted.addFetched(r.traffic)
		err = c.sendFetched(r)
	}
	if err != nil {
		c.cancel(err)
	}
	return nil
}

// poll returns the answers for all partitions once they have enough bytes, or when the client's time is over.
func (c *conn) poll(req *kmsg.FetchRequest) []fetched {
	all, complete := c.collect(req, nil)
	if complete || req.MaxWaitMillis <= 0 {
		return all
	}
	ctx, cancel := context.WithTimeout(c.ctx, min(time.Duration(req.MaxWaitMillis)*time.Millisecond, longestPoll))
	defer cancel()
	c.memory.polling(c, cancel)
	defer c.memory.polling(c, nil)
	for !complete && ctx.Err() == nil {
		seen, empty := make([]source.SeenEnd, len(all)), true
		for i := range all {
			seen[i], empty = source.SeenEnd{Log: all[i].log, End: all[i].End}, empty && all[i].Size() == 0
			all[i].Bytes = nil // they don't count against the limit yet
		}
		if c.source.Await(ctx, seen); ctx.Err() != nil && empty {
			break // another look at thousands of idle logs can wait for the next fetch
		}
		all, complete = c.collect(req, all[:0])
	}
	return all
}

// trim drops what a long poll doesn't need of a request, and returns about how much memory the rest takes.
func trim(req *kmsg.FetchRequest) int64 {
	req.ForgottenTopics, req.UnknownTags = nil, kmsg.Tags{}
	bytes := elementBytes
	for i := range req.Topics {
		t := &req.Topics[i]
		t.UnknownTags, bytes = kmsg.Tags{}, bytes+len(t.Topic)+elementBytes*(1+len(t.Partitions))
		for j := range t.Partitions {
			t.Partitions[j].UnknownTags = kmsg.Tags{}
		}
	}
	return int64(bytes)
}

// collect appends the answers for all partitions. complete is set if the client must not wait for more.
func (c *conn) collect(req *kmsg.FetchRequest, all []fetched) (_ []fetched, complete bool) {
	topics, count := c.source.Catalog(false), 0
	for i := range req.Topics {
		count += len(req.Topics[i].Partitions)
	}
	all = slices.Grow(all, count)
	size, inMemory, most := int64(0), 0, min(int64(req.MaxBytes), mostFetched)
	for i := range req.Topics {
		t := topics.ByName[req.Topics[i].Topic]
		if req.Version >= withTopicIDs {
			t = topics.ByID[req.Topics[i].TopicID]
		}
		for j := range req.Topics[i].Partitions {
			want := &req.Topics[i].Partitions[j]
			if c.ctx.Err() != nil { // nobody gets the response, so read no further log
				t = nil
			}
			if inMemory >= mostInMemory {
				most = 0
			}
			// The first batch of a response may exceed the limits. Otherwise a consumer could never pass it.
			f, err := fetchFrom(t, want, source.FetchRange{
				Offset: want.FetchOffset, MaxBytes: min(int64(want.PartitionMaxBytes), most-size), AtLeastOne: size == 0,
				Committed: req.IsolationLevel == readCommitted,
			})
			if t == nil && req.Version >= withTopicIDs {
				err = kerr.UnknownTopicID
			}
			if f.code = c.code(err); err != nil {
				f.Fetched = source.Fetched{LogState: source.LogState{Start: -1, End: -1}, Stable: -1}
			}
			end := f.End
			if req.IsolationLevel == readCommitted {
				end = f.Stable
			}
			complete = complete || err != nil || f.diverging != nil || f.Next < end
			all, size, inMemory = append(all, f), size+f.Size(), inMemory+len(f.Bytes)
		}
	}
	return all, complete || size >= int64(req.MinBytes) || len(all) == 0
}

// fetchFrom returns the answer for one partition of a topic, which may be nil.
func fetchFrom(t *source.StoredTopic, want *kmsg.FetchRequestTopicPartition, r source.FetchRange) (f fetched, err error) {
	if f.log, err = findLog(t, want.Partition); err != nil {
		return f, err
	}
	if err := f.log.CheckComplete(); err != nil {
		return f, err
	}
	f.tp, f.from = naming.TopicPartition{Topic: t.Name, Partition: want.Partition}, r.Offset
	f.Fetched, err = f.log.Fetch(r)
	if err != nil && !errors.Is(err, partition.ErrOffsetOutOfRange) {
		return f, err
	}
	if fenced := checkEpoch(want.CurrentLeaderEpoch, f.LogState); fenced != nil {
		return f, fenced
	}
	if want.LastFetchedEpoch < 0 || r.Offset < f.Start {
		return f, err
	}
	// The client keeps a copy, and asks whether that is a part of this log (KIP-595).
	end, endErr := f.log.EpochEnd(want.LastFetchedEpoch)
	if endErr != nil {
		return f, endErr
	}
	if end.EndOffset < 0 {
		return f, kerr.OffsetOutOfRange
	}
	if end.LeaderEpoch < want.LastFetchedEpoch || end.EndOffset < r.Offset {
		f.Fetched, f.diverging = source.Fetched{LogState: f.LogState, Stable: f.Stable, Next: r.Offset}, &end
		return f, nil
	}
	return f, err
}
