package replay

import (
	"context"

	"klogfs/batch"
)

// A backReader reads batches back while later ones are sent, and while the leader still has them in memory. It stops at the first
// error, because verify goes on from there, and meets the error again.
type backReader interface {
	// add tells it of stored batches. Several goroutines may call it, and it may make them wait.
	add([]span)
	// finish returns when it has stopped.
	finish()
}

// A span is the offsets of some batches that were stored together, and their size.
type span struct {
	p        *partition
	from, to int64
	bytes    int
}

// readBehind starts a reader for some partitions. If they are large, each round has enough of them for fetches of their own.
func (r *replay) readBehind(ctx context.Context, all share) backReader {
	const leastAverage, mostBehind = 512 << 10, 64 << 20
	var unsent, unread int64
	for _, p := range all.parts {
		unsent += p.source.Bytes - p.sizeOf(p.Mark.Records)
		unread += p.sizeOf(p.Mark.Records) - p.sizeOf(p.check.Records)
	}
	if unsent >= leastAverage*int64(len(all.parts)) && unread <= mostBehind {
		return r.newSpanReader(ctx, all)
	}
	return r.newSessionReader(ctx, all)
}

func addToCheck(p *partition, h *batch.Header, _ []byte) error {
	p.check.add(h)
	return nil
}

// sessionReader is a backReader that reads many partitions with each fetch.
type sessionReader struct {
	own          share
	moved, ended chan struct{}
}

func (r *replay) newSessionReader(ctx context.Context, all share) *sessionReader {
	s := &sessionReader{share{&pass{brokers: all.brokers}, all.broker, all.parts}, make(chan struct{}, 1), make(chan struct{})}
	go func() {
		defer close(s.ended)
		session := r.Cluster.NewSession(all.broker)
		defer session.Close()
		for range s.moved {
			if s.own.isOver() || s.own.hasFailed() {
				return
			}
			r.journal.mu.Lock()
			for _, p := range all.parts {
				p.check.end = p.Mark.Offset
			}
			r.journal.mu.Unlock()
			r.readIn(ctx, session, s.own, checkOf, addToCheck)
		}
	}()
	return s
}

func (s *sessionReader) add([]span) {
	select {
	case s.moved <- struct{}{}:
	default:
	}
}

func (s *sessionReader) finish() {
	s.own.stop()
	close(s.moved)
	<-s.ended
}
