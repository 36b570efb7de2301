package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/wire"
	"klogfs/logstore/layout"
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
	// Fetch waits up to half a second for records, and returns about maxBytes of them at most. A partition has no
	// answer if it has no records and the rest of its last answer still holds.
	Fetch(ctx context.Context, maxBytes int) ([]Answer, error)
	// Close frees the session in the broker, which can have only a limited number.
	Close()
}

// NewSession returns a session without partitions.
func (c *Client) NewSession(b Broker) Session {
	leader := c.pool.Broker(b.Address)
	return c.newSession(b, func(ctx context.Context, req kmsg.Request) (kmsg.Response, time.Time, error) {
		call := leader.Start(wire.Request{Request: req, Kind: wire.Poll, Wait: pollTime})
		resp, err := call.Wait(ctx)
		if err != nil {
			return nil, time.Time{}, err
		}
		return resp, call.Connected(), nil
	})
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
	// answered is when the broker last answered, or zero if it hasn't since there were no positions.
	answered time.Time
}

// Set implements Session.
func (s *session) Set(p Partition, at Position) {
	if s.positions[p] != at {
		s.positions[p], s.changed[p], s.byName = at, at.Topic, s.byName || at.ByName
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
func (s *session) Reset() { s.epoch, s.hurry = 0, true }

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
	req := s.request(maxBytes)
	s.epoch, s.changed, s.hurry = 0, map[Partition]string{}, false // after an error, the broker's state is unknown
	resp, connected, err := s.send(ctx, req)
	hasReconnected := !s.answered.IsZero() && connected.After(s.answered)
	if err == nil && hasReconnected && (req.SessionEpoch == 0 || resp.ErrorCode != 0) {
		err = io.EOF // only a session that goes on proves that the broker wasn't started again, with another log
	}
	if err != nil {
		s.answered = time.Time{}
		return nil, s.c.explain(s.broker.String(), err)
	}
	s.answered = time.Now()
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		if req.SessionEpoch > 0 { // the broker has dropped the session
			return s.Fetch(ctx, maxBytes)
		}
		return nil, fmt.Errorf("fetch from %s: %w", s.broker, err)
	}
	if s.id = resp.SessionID; s.id != 0 {
		s.epoch = req.SessionEpoch%math.MaxInt32 + 1
	}
	if resp.ThrottleMillis > 0 && len(resp.Topics) == 0 {
		return nil, s.c.throttled(s.broker, wire.FetchQuota)
	}
	answers := s.answers(resp)
	s.findLogStarts(ctx, answers, resp.Version < fetchWithLogStart)
	if resp.Version < fetchWithIDs {
		s.confirmTopics(ctx, answers)
	}
	return answers, nil
}

// request returns the next request. The random order of the maps gives all partitions their turn if there is no
// session. In a session, the broker does that.
func (s *session) request(maxBytes int) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionID, req.SessionEpoch = -1, s.id, s.epoch
	req.MinBytes, req.MaxBytes = 1, int32(maxBytes)
	if !s.hurry {
		req.MaxWaitMillis = int32(pollTime.Milliseconds())
	}
	if s.epoch == 0 {
		clear(s.changed)
		for p, at := range s.positions {
			s.changed[p] = at.Topic
		}
	}
	type topic struct {
		id   [16]byte
		name string
	}
	wanted, forgotten := map[topic][]kmsg.FetchRequestTopicPartition{}, map[topic][]int32{}
	for p, name := range s.changed {
		t := topic{p.TopicID, name}
		at, ok := s.positions[p]
		if !ok {
			forgotten[t] = append(forgotten[t], p.Number)
			continue
		}
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition, part.PartitionMaxBytes = p.Number, req.MaxBytes
		part.FetchOffset, part.LastFetchedEpoch, part.CurrentLeaderEpoch = at.Offset, at.LastEpoch, at.LeaderEpoch
		if at.Peek {
			part.PartitionMaxBytes = 1
		}
		wanted[t] = append(wanted[t], part)
	}
	for t, parts := range wanted {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: t.name, TopicID: t.id, Partitions: parts})
	}
	for t, numbers := range forgotten {
		req.ForgottenTopics = append(req.ForgottenTopics, kmsg.FetchRequestForgottenTopic{Topic: t.name, TopicID: t.id, Partitions: numbers})
	}
	return req
}

func (s *session) answers(resp *kmsg.FetchResponse) []Answer {
	var answers []Answer
	ids := map[string][16]byte{}
	if resp.Version < fetchWithIDs && len(resp.Topics) > 0 {
		for p, at := range s.positions {
			ids[at.Topic] = p.TopicID
		}
	}
	for _, t := range resp.Topics {
		if resp.Version < fetchWithIDs {
			t.TopicID = ids[t.Topic]
		}
		for i := range t.Partitions {
			p := &t.Partitions[i]
			a := Answer{Partition: Partition{t.TopicID, p.Partition}, LogStart: p.LogStartOffset, HighWatermark: p.HighWatermark, Batches: p.RecordBatches}
			var asked bool
			if a.Asked, asked = s.positions[a.Partition]; !asked {
				continue
			}
			a.Err = s.c.fetchError(s.broker, a.Asked.Topic, p)
			if d := p.DivergingEpoch; d.EndOffset >= 0 {
				a.Diverging = &EpochEnd{d.Epoch, d.EndOffset}
			}
			answers = append(answers, a)
		}
	}
	return answers
}

// confirmTopics gives an error to the answers of a fetch by name that may be about another topic.
func (s *session) confirmTopics(ctx context.Context, answers []Answer) {
	ids := map[string][16]byte{}
	for _, a := range answers {
		if !a.Asked.ByName {
			ids[a.Asked.Topic] = a.TopicID
		}
	}
	failed := s.c.otherTopics(ctx, s.broker, ids)
	for i, a := range answers {
		if err := failed[a.Asked.Topic]; err != nil {
			answers[i] = Answer{Partition: a.Partition, Asked: a.Asked, Err: err}
		}
	}
}

// findLogStarts sets the log start offsets of the answers with ErrOutOfRange, and with all those of the successful ones.
// If that fails, it replaces their errors.
func (s *session) findLogStarts(ctx context.Context, answers []Answer, all bool) {
	var waiting []*Answer
	for i := range answers {
		if a := &answers[i]; errors.Is(a.Err, ErrOutOfRange) || all && a.Err == nil {
			waiting = append(waiting, a)
		}
	}
	if len(waiting) == 0 {
		return
	}
	slices.SortFunc(waiting, func(a, b *Answer) int { return strings.Compare(a.Asked.Topic, b.Asked.Topic) })
	replicas := make([]Replica, len(waiting))
	for i, a := range waiting {
		replicas[i] = Replica{Partition: a.Partition, Topic: a.Asked.Topic, LeaderEpoch: a.Asked.LeaderEpoch}
	}
	starts, _ := s.c.ends(ctx, s.broker, replicas, Earliest, "Read") // without an answer, all get an error
	for _, a := range waiting {
		switch start, ok := starts[layout.TopicPartition{Topic: a.Asked.Topic, Partition: a.Number}]; {
		case !ok:
			a.Err = fmt.Errorf("ask %s for the log start offset: %w", s.broker, kerr.NetworkException)
		case start.Err != nil:
			a.Err = start.Err
		default:
			a.LogStart = start.Offset
		}
	}
}
