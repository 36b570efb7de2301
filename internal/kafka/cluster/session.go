package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/wire"
)

// Partition identifies a partition. Topics with the same name never have the same ID.
type Partition struct {
	TopicID [16]byte
	Number  int32
}

// Position tells what to fetch from a partition.
type Position struct {
	// Topic is the name of the topic.
	Topic string
	// Offset is the next offset. LastEpoch is the leader epoch of the record before it (−1 if unknown). The
	// leader uses it to check that its log has that record.
	Offset    int64
	LastEpoch int32
	// LeaderEpoch is the current one according to the metadata.
	LeaderEpoch int32
	// ByName is set if the cluster doesn't know the TopicID, which then only tells partitions apart.
	ByName bool
	// Peek asks for as few records as possible. The high watermark tells whether there are any.
	Peek bool
}

// Answer is the result of a fetch for one partition.
type Answer struct {
	Partition
	// Asked is the position that was fetched.
	Asked Position
	// Err is the reason if the fields below aren't set. With ErrOutOfRange, LogStart is.
	Err                     error
	LogStart, HighWatermark int64
	// Batches begins with the batch that has the offset, or the next one. It may end within a batch.
	Batches []byte
	// Diverging is set if the leader doesn't have the record before the offset.
	Diverging *EpochEnd
}

// EpochEnd is the newest leader epoch of a log that isn't above the one that was asked for, and where it ends.
type EpochEnd struct {
	LeaderEpoch int32
	EndOffset   int64
}

// Session fetches partitions from their leader. Requests and answers contain only the partitions that have changed
// (KIP-227), so idle ones cost nothing. A Session is not safe for concurrent use.
type Session interface {
	// Set adds a partition, or changes its position.
	Set(Partition, Position)
	// Remove removes a partition.
	Remove(Partition)
	// Reset makes the next Fetch answer at once, and for all partitions.
	Reset()
	// Reorder gives the partitions a random order. A broker otherwise leaves one in front for as long as it sends no records of it.
	Reorder()
	// LocalStarts returns EarliestLocal for those of some partitions of the session for which the broker tells it.
	LocalStarts(context.Context, []Partition) map[Partition]int64
	// Fetch waits up to half a second for records, and returns about maxBytes of them at most. A partition has no
	// answer if it has no records and the rest of its last answer still holds.
	Fetch(ctx context.Context, maxBytes int) ([]Answer, error)
	// Recycle lets later fetches use the memory of the last one. Nobody may use its batches afterwards.
	Recycle()
	// Close frees the session in the broker, which can have only a limited number.
	Close()
}

// NewSession returns a session without partitions.
func (c *Client) NewSession(b Broker) Session {
	leader := c.pool.Broker(b.Address)
	s := c.newSession(b, nil)
	s.leader = func(ctx context.Context, req kmsg.Request) (kmsg.Response, time.Time, error) {
		call := leader.Start(wire.Request{Request: req, Kind: wire.Poll, Wait: pollTime})
		resp, err := call.Wait(ctx)
		if err != nil {
			return nil, time.Time{}, err
		}
		s.recycle = call.Recycler()
		return resp, call.Connected(), nil
	}
	return s
}

// A sessionSender sends a request. It also returns when the connection was opened.
type sessionSender func(context.Context, kmsg.Request) (_ kmsg.Response, connected time.Time, _ error)

func (c *Client) newSession(b Broker, leader sessionSender) *session {
	return &session{c: c, broker: b, leader: leader, positions: map[Partition]Position{}, changed: map[Partition]string{}}
}

type session struct {
	c      *Client
	broker Broker
	leader sessionSender
	// id is 0 if the broker has no session. A request with epoch 0 has all partitions, and begins a new one.
	id, epoch int32
	positions map[Partition]Position
	changed   map[Partition]string // the topics of those that were set or removed since the last request
	byName    bool                 // set once a position has ByName
	hurry     bool                 // set by Reset
	// halvings says how much less is fetched because of a quota. A broker sends all of a fetch or nothing.
	halvings int
	// answered is when the broker last answered, or zero if it hasn't since there were no positions.
	answered time.Time
	// recycle is for the last answer, or nil.
	recycle func()
}

// Set implements Session.
func (s *session) Set(p Partition, at Position) {
	if s.positions[p] != at {
		s.positions[p] = at
		s.changed[p] = at.Topic
		s.byName = s.byName || at.ByName
	}
}

// Remove implements Session.
func (s *session) Remove(p Partition) {
	if at, ok := s.positions[p]; ok {
		delete(s.positions, p)
		s.changed[p] = at.Topic
	}
	if len(s.positions) == 0 {
		s.answered = time.Time{}
	}
}

// Reset implements Session.
func (s *session) Reset() {
	s.epoch = 0
	s.hurry = true
}

// Reorder implements Session.
func (s *session) Reorder() { s.epoch = 0 }

// Recycle implements Session.
func (s *session) Recycle() {
	if s.recycle != nil {
		s.recycle()
		s.recycle = nil
	}
}

// Close implements Session.
func (s *session) Close() {
	if s.id == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	req := kmsg.NewPtrFetchRequest()
	req.SessionID, req.SessionEpoch = s.id, -1
	_, _, _ = s.send(ctx, req) // otherwise the broker frees it when it needs room
}

func (s *session) send(ctx context.Context, fetch *kmsg.FetchRequest) (_ *kmsg.FetchResponse, connected time.Time, _ error) {
	req := kmsg.Request(fetch)
	if s.byName {
		req = byName{req, fetchWithIDs}
	}
	resp, connected, err := s.leader(ctx, req)
	if err != nil {
		return nil, connected, err
	}
	return resp.(*kmsg.FetchResponse), connected, nil
}

// Fetch implements Session.
func (s *session) Fetch(ctx context.Context, maxBytes int) ([]Answer, error) {
	s.recycle = nil
	parts := s.takeParts()
	if len(parts) > 1 && s.epoch > 0 { // the first request would be answered for the old positions of the other parts
		s.epoch = 0
		parts = s.takeParts()
	}
	wait := pollTime
	if s.hurry {
		wait = 0
	}
	s.hurry = false
	var answers []Answer
	var err error
	if len(parts) <= 1 {
		answers, err = s.exchange(ctx, s.request(first(parts), maxBytes, wait))
	} else {
		answers, err = s.fetchInParts(ctx, parts, maxBytes, wait)
	}
	if errors.Is(err, errSessionDropped) {
		return s.Fetch(ctx, maxBytes)
	}
	return answers, err
}

// fetchInParts begins a session with more partitions than fit into a request. Each partition gets one answer.
func (s *session) fetchInParts(ctx context.Context, parts [][]change, maxBytes int, wait time.Duration) (all []Answer, _ error) {
	places := map[Partition]int{}
	left := maxBytes
	for hasNoSession := false; len(parts) > 0; {
		req := s.request(parts[0], maxBytes, 0)
		req.MaxBytes = min(req.MaxBytes, int32(max(left, 1)))
		if len(parts) == 1 && left == maxBytes { // no partition has records
			req.MaxWaitMillis = int32(wait.Milliseconds())
		}
		if hasNoSession { // one that began now would lack the earlier parts
			req.SessionEpoch = -1
		}
		answers, err := s.exchange(ctx, req)
		if errors.Is(err, ErrThrottled) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, a := range answers {
			i, isKnown := places[a.Partition]
			switch {
			case !isKnown:
				places[a.Partition] = len(all)
				all = append(all, a)
			case len(all[i].Batches) == 0 || a.Err != nil:
				all[i] = a
			}
			left -= len(a.Batches)
		}
		hasNoSession = s.id == 0
		parts = parts[1:]
	}
	return all, nil
}

// errSessionDropped means that the next request must have all partitions.
var errSessionDropped = errors.New("the broker has dropped the fetch session")

// exchange sends one request of the session.
func (s *session) exchange(ctx context.Context, req *kmsg.FetchRequest) ([]Answer, error) {
	s.epoch = 0 // after an error, the broker's state is unknown
	resp, connected, err := s.send(ctx, req)
	hasReconnected := !s.answered.IsZero() && connected.After(s.answered)
	if err == nil && hasReconnected && (req.SessionEpoch <= 0 || resp.ErrorCode != 0) {
		err = io.EOF // only a session that goes on proves that the broker wasn't started again, with another log
	}
	if err != nil {
		s.answered = time.Time{}
		return nil, s.c.explain(s.broker.String(), err)
	}
	s.answered = time.Now()
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		if req.SessionEpoch > 0 {
			return nil, errSessionDropped
		}
		return nil, fmt.Errorf("fetch from %s: %w", s.broker, readError(s.broker, err))
	}
	s.id = resp.SessionID
	if s.id != 0 {
		s.epoch = req.SessionEpoch%math.MaxInt32 + 1
	}
	if resp.ThrottleMillis > 0 && len(resp.Topics) == 0 {
		s.halvings = min(s.halvings+1, 30)
		return nil, s.c.throttled(s.broker, wire.FetchQuota)
	}
	s.halvings = max(s.halvings-1, 0)
	answers := s.answers(resp)
	s.findLogStarts(ctx, answers, resp.Version < fetchWithLogStart)
	if resp.Version < fetchWithIDs {
		s.confirmTopics(ctx, answers)
	}
	return answers, nil
}

// A change is a partition that a request sets or removes.
type change struct {
	Partition
	topic string
}

// takeParts returns what the broker must be told, in parts that each fit into a request. The random order of the maps gives all
// partitions their turn if there is no session. In a session, the broker does that.
func (s *session) takeParts() [][]change {
	if s.epoch == 0 {
		clear(s.changed)
		for p, at := range s.positions {
			s.changed[p] = at.Topic
		}
	}
	var changes []change
	for p, topic := range s.changed {
		changes = append(changes, change{p, topic})
	}
	s.changed = map[Partition]string{}
	return slices.Collect(split(s.c, changes, func(c change) int { return partitionSize(c.topic) }))
}

// request returns the next request.
func (s *session) request(changes []change, maxBytes int, wait time.Duration) *kmsg.FetchRequest {
	req := newFetchRequest()
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	req.MaxBytes = int32(max(maxBytes>>s.halvings, 1))
	req.MaxWaitMillis = int32(wait.Milliseconds())
	wanted := map[namedID][]kmsg.FetchRequestTopicPartition{}
	forgotten := map[namedID][]int32{}
	for _, c := range changes {
		t := namedID{c.topic, c.TopicID}
		at, ok := s.positions[c.Partition]
		if !ok {
			forgotten[t] = append(forgotten[t], c.Number)
			continue
		}
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition = c.Number
		part.PartitionMaxBytes = int32(maxBytes)
		part.FetchOffset = at.Offset
		part.LastFetchedEpoch = at.LastEpoch
		part.CurrentLeaderEpoch = at.LeaderEpoch
		if at.Peek {
			part.PartitionMaxBytes = 1
		}
		wanted[t] = append(wanted[t], part)
	}
	for t, parts := range wanted {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: t.name, TopicID: t.id, Partitions: parts})
	}
	for t, numbers := range forgotten {
		topic := kmsg.FetchRequestForgottenTopic{Topic: t.name, TopicID: t.id, Partitions: numbers}
		req.ForgottenTopics = append(req.ForgottenTopics, topic)
	}
	return req
}
