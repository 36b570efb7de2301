package replay

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
)

// beginAnew returns the advice if the cluster doesn't have what was sent.
func (p *partition) beginAnew() string {
	if p.topic.Append {
		return fmt.Sprintf("the restore has written from offset %d on; the topic has other records, too, so restore into a new one with --rename", p.Start)
	}
	return "delete the topic, and run the command again"
}

func (p *partition) lostOffset(offset int64) error {
	return fmt.Errorf("the cluster has deleted or lost offset %d: %s", offset, p.beginAnew())
}

var errWithheld = cluster.Again(errors.New("the leader withholds its newest records: start the brokers whose replicas are out of sync"))

// cursor reads a log of the cluster at least up to end, or for −1 up to the high watermark.
type cursor struct {
	at, end int64
	// foreign is set after a batch of another producer, and foreignRecords unless all such batches were markers. mixed is set if
	// a batch of the restore has followed foreign records.
	foreign, foreignRecords, mixed bool
	suspects                       suspects
	// highWatermark is that of the last answer.
	highWatermark int64
	// others, if not nil, gets the batches of other producers.
	others visitor
}

func (c *cursor) isDone() bool { return c.end >= 0 && c.at >= c.end }

// visitor gets a batch of the restore's producer, whose checksum is right.
type visitor func(p *partition, h *batch.Header, bytes []byte) error

// read reads the logs of a share until their cursors are done, or they fail.
func (r *replay) read(ctx context.Context, s share, cursorOf func(*partition) *cursor, visit visitor) {
	session := r.Cluster.NewSession(s.broker)
	defer session.Close()
	r.readIn(ctx, session, s, cursorOf, visit)
}

// readIn is read with a session. That can be used again if all cursors are done.
func (r *replay) readIn(ctx context.Context, session cluster.Session, s share, cursorOf func(*partition) *cursor, visit visitor) {
	reading := map[cluster.Partition]*partition{}
	for _, p := range s.parts {
		if c := cursorOf(p); !c.isDone() {
			reading[p.fetchID()] = p
			session.Set(p.fetchID(), p.position(c.at))
		}
	}
	for more := true; more && len(reading) > 0; more = !s.isOver() {
		answers, err := session.Fetch(ctx, bytesAtOnce(s.brokers, r.readLimit))
		bytes, moved := 0, false
		for _, a := range answers {
			p := reading[a.Partition]
			c := cursorOf(p)
			failed := r.readAnswer(p, c, &a, visit)
			if bytes, moved = bytes+len(a.Batches), moved || failed != nil || c.isDone() || c.at > a.Asked.Offset; failed != nil {
				s.fail(p, failed)
			}
			if failed != nil || c.isDone() {
				delete(reading, a.Partition)
				session.Remove(a.Partition)
			} else {
				session.Set(a.Partition, p.position(c.at))
			}
		}
		if !moved {
			for _, p := range reading {
				c := cursorOf(p)
				if err == nil && p.topic.Compacts && c.end >= 0 && c.highWatermark >= c.end {
					c.at = c.end // the cleaner has removed the last batches
					session.Remove(p.fetchID())
					continue
				}
				s.fail(p, cmp.Or(err, errWithheld))
			}
			return
		}
		r.readLimit.Wait(ctx, bytes, r.progress)
	}
}

// fetchID identifies the partition in a session, also if the cluster has no topic IDs.
func (p *partition) fetchID() cluster.Partition {
	id := p.leader.Partition
	if id.TopicID == [16]byte{} {
		binary.BigEndian.PutUint64(id.TopicID[:], uint64(p.topic.parts[0].index)+1)
	}
	return id
}

func (p *partition) position(offset int64) cluster.Position {
	return cluster.Position{Topic: p.Topic, Offset: offset, LastEpoch: -1, LeaderEpoch: p.leader.LeaderEpoch, ByName: p.leader.TopicID == [16]byte{}}
}

// readAnswer moves a cursor past the batches of an answer.
func (r *replay) readAnswer(p *partition, c *cursor, a *cluster.Answer, visit visitor) error {
	switch {
	case errors.Is(a.Err, cluster.ErrOutOfRange):
		return p.lostOffset(c.at)
	case a.Err != nil:
		return a.Err
	case c.end < 0:
		c.end = a.HighWatermark
	}
	c.highWatermark = a.HighWatermark
	for h, bytes := range batch.All(a.Batches) {
		switch {
		case h.NextOffset() <= c.at:
			continue
		case h.ProducerID != *r.journal.Producer:
			c.foreign = true
			c.foreignRecords = c.foreignRecords || !h.Attributes.Control()
			if err := c.suspects.add(h, bytes, p.source.Newest); err != nil {
				return err
			}
			if c.others == nil {
				break
			}
			if err := c.others(p, h, bytes); err != nil {
				return err
			}
		case !batch.VerifyCRC(bytes, h):
			return fmt.Errorf("the cluster's batch at offset %d is damaged: %s", h.BaseOffset, p.beginAnew())
		default:
			if err := visit(p, h, bytes); err != nil {
				return err
			}
			c.mixed = c.foreignRecords
			r.progress()
		}
		c.at = h.NextOffset()
	}
	return nil
}
