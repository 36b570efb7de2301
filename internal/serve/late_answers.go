package serve

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// A store has no replica, so only a sync can keep what acks=all asks for. The answer to such a Produce is late: it waits for the
// sync, while the connection appends the next requests. These then share the next sync, also with other connections.

// mostLate limits the topics, partitions and refused records that the late answers of one connection list.
const mostLate = 512

// lateAnswers are the answers of a connection that wait for syncs. The zero value has none.
type lateAnswers struct {
	// queue has the answers in the order of their requests. Each holds its size in room until it is sent.
	queue chan *lateAnswer
	room  *semaphore.Weighted
}

type lateAnswer struct {
	head    []byte
	resp    *kmsg.ProduceResponse
	size    int64
	syncing sync.WaitGroup
}

// unsyncedBatch is a batch that ends before an offset of a log.
type unsyncedBatch struct {
	log    *partition.Log
	end    int64
	answer *kmsg.ProduceResponseTopicPartition
}

// mustSync reports whether the answer for a partition waits for a sync. A topic's own settings for syncs take precedence.
func (c *conn) mustSync(req *kmsg.ProduceRequest, p *logstore.Partition) bool {
	const acksAll = -1
	settings := p.Env.Config.Load()
	appendSyncs := settings.FlushMessages == 1
	return req.Acks == acksAll && !c.isTemporary && !settings.HasOwnFlush && !appendSyncs
}

// answerAfterSync starts the syncs of some batches, and sends the response when they have ended.
func (c *conn) answerAfterSync(resp *kmsg.ProduceResponse, batches []unsyncedBatch) {
	a := &lateAnswer{head: slices.Clone(c.head), resp: resp, size: min(c.listedIn(resp), mostLate)}
	for _, b := range batches {
		if !c.syncing.await(c.ctx) {
			break
		}
		a.syncing.Go(func() {
			defer c.syncing.end()
			defer c.survive(c.cancel)
			if err := b.log.SyncTo(b.end); err != nil {
				b.answer.ErrorCode = c.code(err)
				b.answer.BaseOffset = -1
			}
		})
	}
	if c.late.queue == nil {
		c.late = lateAnswers{make(chan *lateAnswer, mostLate), semaphore.NewWeighted(mostLate)}
		go c.sendLateAnswers()
	}
	if c.late.room.Acquire(c.ctx, a.size) != nil { // also if the response is incomplete, because the client has gone
		a.syncing.Wait()
		return
	}
	c.late.queue <- a
	if a.size == mostLate { // only the memory that its request holds covers so large an answer
		c.late.await()
	}
}

// listedIn counts the topics, partitions and refused records of the response to the current request.
func (c *conn) listedIn(resp *kmsg.ProduceResponse) int64 {
	count := len(resp.Topics) + int(c.listedRecords.Load())
	for _, t := range resp.Topics {
		count += len(t.Partitions)
	}
	return int64(count)
}

// sendLateAnswers runs until the queue is closed.
func (c *conn) sendLateAnswers() {
	for a := range c.late.queue {
		a.syncing.Wait()
		err := c.open.Err() // a sync that has panicked left no error code
		if err == nil {
			err = c.writeNow(c.encodeAfter(a.head, a.resp))
		}
		if err != nil {
			c.cancel(err)
		}
		c.late.room.Release(a.size)
	}
}

// await waits until all answers are sent, or have failed.
func (l *lateAnswers) await() {
	if l.queue != nil {
		_ = l.room.Acquire(context.Background(), mostLate) // only a context can make it fail
		l.room.Release(mostLate)
	}
}

// isEmpty reports whether await would return at once.
func (l *lateAnswers) isEmpty() bool {
	if l.queue == nil {
		return true
	}
	if !l.room.TryAcquire(mostLate) {
		return false
	}
	l.room.Release(mostLate)
	return true
}

// close sends the remaining answers. A client that has shut down writing still waits for them.
func (l *lateAnswers) close() {
	if l.queue != nil {
		l.await()
		close(l.queue)
	}
}
