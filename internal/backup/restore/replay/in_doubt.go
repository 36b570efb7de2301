package replay

import (
	"context"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
)

// resolveDoubts moves the marks of the partitions that are in doubt past the batches that their logs have. It reads up to the log end
// offset, because the batches after the high watermark will probably stay. A batch that arrives even later has the sequence
// number of the next one that is sent, so the leader stores only one of them.
func (s *sender) resolveDoubts(ctx context.Context, all share) {
	epochs := map[naming.TopicPartition]int32{}
	for _, p := range all.parts {
		if p.inDoubt {
			epochs[p.TopicPartition] = p.leader.LeaderEpoch
		}
	}
	if len(epochs) == 0 {
		return
	}
	ends, cursors, doubtful := s.Cluster.LogEnds(ctx, all.broker, epochs), map[*partition]*cursor{}, share{pass: all.pass, broker: all.broker}
	for _, p := range all.parts {
		switch end := ends[p.TopicPartition]; {
		case !p.inDoubt:
		case end.Err != nil:
			all.fail(p, end.Err)
		case end.Offset >= 0 && end.Offset < p.Mark.Offset:
			all.fail(p, p.lostOffset(end.Offset))
		default:
			cursors[p], doubtful.parts = &cursor{at: p.Mark.Offset, end: end.Offset}, append(doubtful.parts, p)
		}
	}
	s.read(ctx, doubtful, func(p *partition) *cursor { return cursors[p] }, func(p *partition, h *batch.Header, bytes []byte) error {
		m, rows, err := p.markAfter(ctx, h, bytes)
		if err != nil {
			return err
		}
		s.advance(p, p.Mark.Records, m.Records)
		return s.journal.advance(p, m, rows)
	})
	for p, c := range cursors {
		p.inDoubt = !c.isDone()
	}
}
