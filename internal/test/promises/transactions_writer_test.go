package promises

import (
	"path/filepath"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// writeTransactions lets a program serve a store to producers, and packs it for each ending.
func writeTransactions(t *testing.T, old program) {
	t.Helper()
	// Small segments give the logs snapshots of their producers before the last batches.
	const flags = "--create -c log.segment.bytes=500 -c log.index.size.max.bytes=4096 " +
		"-c offsets.topic.num.partitions=2 -c transaction.state.log.num.partitions=2 "
	for ending, signal := range endings {
		dir := t.TempDir()
		s := old.serve(t, dir, flags+transactionsSource)
		for _, topic := range []string{"events", "orders", "payments"} {
			_, err := s.admin.CreateTopic(t.Context(), 1, 1, nil, topic)
			check(t, err)
		}
		all := &producers{}
		fillIdempotent(s, all)
		fillTransactional(s, all)
		all.Silent = s.newProducer(nil)
		s.end(signal)

		for _, isolation := range []string{uncommitted, committed} {
			m := old.mount(t, dir, "--read-only --isolation "+isolation+" "+transactionsSource)
			m.contents().save(t, filepath.Join(dir, "want", isolation))
			m.stop()
		}
		fixture.WriteFile(t, filepath.Join(dir, producersFile), []byte(jsonLine(t, all)))
		replaceBoot(t, dir, thisBoot(t, dir), otherBoot)
		transactionsFormat.pack(t, ending, dir, "data", "want")
	}
}

// fillIdempotent writes 13 records to the topic events.
func fillIdempotent(s *server, all *producers) {
	s.t.Helper()
	// New IDs follow the clock, and so would differ from old ones even if the store forgot these. This moves them past any clock.
	s.mustSend(producer{ID: 1 << 60}, "events", 0, "far")

	all.Early = s.newProducer(nil)
	s.mustSend(all.Early, "events", 0, "early")

	all.Busy = s.newProducer(nil)
	s.mustSend(all.Busy, "events", 0, "first epoch")
	all.Busy.Epoch++
	for sequence := range int32(10) {
		s.mustSend(all.Busy, "events", sequence, "busy")
	}
}

// fillTransactional writes transactions to the topics orders and payments. Each also commits an offset in events.
func fillTransactional(s *server, all *producers) {
	s.t.Helper()
	begin := func(id string, offset int64) producer {
		p := s.newProducer(&id)
		for _, topic := range []string{"orders", "payments"} {
			check(s.t, s.addPartition(p, topic))
			s.mustSend(p, topic, 0, id)
			s.mustSend(p, topic, 1, id)
		}
		s.commitInTransaction(p, "billing", "events", offset)
		return p
	}
	all.Committed = begin("committed", 2)
	check(s.t, s.endTransaction(all.Committed, batch.ControlCommit))

	all.Aborted = begin("aborted", 4)
	check(s.t, s.endTransaction(all.Aborted, batch.ControlAbort))

	all.Fenced = begin("fenced", 6)
	all.Successor = s.newProducer(all.Fenced.TransactionalID)

	all.Open = begin("open", 8)
}
