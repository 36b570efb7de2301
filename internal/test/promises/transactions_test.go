package promises

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// transactionsSource is like storeSource, for the archives with transactions.
const transactionsSource = "-c log.retention.ms=-1 -c log.cleaner.enable=false data"

// producersFile is the file in such an archive that has its producers.
const producersFile = "want/producers.json"

// producers has the producers that have written an archive.
type producers struct {
	// Early has the only batch at offset 1 of events. Busy has the last ten ones, in its second epoch.
	Early, Busy producer
	// Silent has the highest ID, and has sent nothing. So no log knows it.
	Silent producer
	// Each of these has a transaction with two batches in both orders and payments, and an offset of the group billing.
	Committed, Aborted, Fenced, Open producer
	// Successor has taken the transactional ID of Fenced, and so has aborted its transaction.
	Successor producer
}

// The committed values in orders and payments, and the commit of billing, as long as Open hasn't committed.
const committedValues, committedOffset = "committed 0\ncommitted 1\n", "2"

// TestTransactionsGoOn lets producers go on with the stores that earlier commits have served to them.
func TestTransactionsGoOn(t *testing.T) {
	if *writer != "" {
		writeTransactions(t, program(*writer))
	}
	transactionsFormat.forEach(t, func(t *testing.T, dir string) {
		current.run(t, dir, "klogfs check data")
		for _, isolation := range []string{uncommitted, committed} {
			m := current.mount(t, dir, "--read-only --isolation "+isolation+" "+transactionsSource)
			wanted(t, dir, isolation).compare(t, isolation, m.contents())
			m.stop()
		}
		var all producers
		check(t, readJSON(filepath.Join(dir, producersFile), &all))

		for _, start := range []struct {
			name     string
			written  time.Time
			sameBoot bool
			goOn     func(*server, producers)
			// values and offset are like committedValues and committedOffset, at the end.
			values, offset string
		}{
			{"upgrade", time.Now(), true, commitOpen, committedValues + "open 0\nopen 1\nopen 2\n", "8"},
			{"reboot", time.Now(), false, checkOpenIsFenced, committedValues, committedOffset},
			{"timeout", time.Now().Add(-2 * transactionTimeout), true, checkOpenIsFenced, committedValues, committedOffset},
			{"expiry", longAgo, false, checkNewProducer, committedValues, committedOffset},
		} {
			t.Run(start.name, func(t *testing.T) {
				dir := fixture.Copy(t, dir)
				setWriteTime(t, dir, start.written)
				if start.sameBoot {
					replaceBoot(t, dir, otherBoot, thisBoot(t, dir))
				}
				s := current.serve(t, dir, transactionsSource)
				start.goOn(s, all)
				checkEqual(t, "the commits of billing", s.awaitCommits("billing"), commits{"events-0": start.offset})
				s.stop()
				checkCommitted(t, dir, start.values)
			})
		}
	})
}

// commitOpen checks that all producers go on, and commits the open transaction.
func commitOpen(s *server, all producers) {
	checkProducers(s, all)
	_, err := s.stableCommits("billing")
	checkRefused(s.t, "the commits of billing during the transaction", err, kerr.UnstableOffsetCommit)
	for _, topic := range []string{"orders", "payments"} {
		const lastOffset = 10
		checkEqual(s.t, "the offset of a repeated batch in "+topic, s.mustSend(all.Open, topic, 1, "open"), lastOffset)
		s.mustSend(all.Open, topic, 2, "open")
	}
	check(s.t, s.endTransaction(all.Open, batch.ControlCommit))
}

// checkOpenIsFenced checks that the server aborts the open transaction, and that the other producers go on.
func checkOpenIsFenced(s *server, all producers) {
	s.awaitCommits("billing")
	checkFenced(s, all.Open)
	checkProducers(s, all)
}

func checkProducers(s *server, all producers) {
	checkNewProducer(s, all)
	checkIdempotent(s, all)
	checkEnded(s, all)
}

// checkNewProducer checks that no producer ID is given out again.
func checkNewProducer(s *server, all producers) {
	if p := s.newProducer(nil); p.ID <= all.Silent.ID {
		s.t.Errorf("a new producer has the ID %d, but those up to %d were given out", p.ID, all.Silent.ID)
	}
}

// checkIdempotent checks that the log of events knows the epochs and sequence numbers of its producers.
func checkIdempotent(s *server, all producers) {
	const end = 13
	earlier := all.Busy
	earlier.Epoch--
	_, err := s.send(earlier, "events", 1, "first epoch")
	checkRefused(s.t, "a batch of an earlier epoch", err, kerr.InvalidProducerEpoch)

	_, err = s.send(all.Busy, "events", 11, "busy")
	checkRefused(s.t, "a batch after a gap", err, kerr.OutOfOrderSequenceNumber)

	checkEqual(s.t, "the offset of a repeated early batch", s.mustSend(all.Early, "events", 0, "early"), 1)
	checkEqual(s.t, "the offset of the repeated last batch", s.mustSend(all.Busy, "events", 9, "busy"), end-1)
	checkEqual(s.t, "the offset of the next batch", s.mustSend(all.Busy, "events", 10, "busy"), end)
}

// checkEnded checks that the coordinator knows how transactions have ended, and who owns each transactional ID.
func checkEnded(s *server, all producers) {
	check(s.t, s.endTransaction(all.Committed, batch.ControlCommit)) // as if it had missed the answer
	checkRefused(s.t, "the commit of an aborted transaction", s.endTransaction(all.Aborted, batch.ControlCommit), kerr.InvalidTxnState)
	checkFenced(s, all.Fenced)

	check(s.t, s.addPartition(all.Successor, "orders"))
	check(s.t, s.endTransaction(all.Successor, batch.ControlAbort))

	next := all.Committed
	next.Epoch++
	checkEqual(s.t, "the next producer with a transactional ID", s.newProducer(next.TransactionalID), next)
	checkFenced(s, all.Committed)
}

func checkFenced(s *server, p producer) {
	s.t.Helper()
	_, err := s.send(p, "orders", 2, "zombie")
	checkRefused(s.t, "a batch of "+*p.TransactionalID, err, kerr.InvalidProducerEpoch)
	checkRefused(s.t, "a commit of "+*p.TransactionalID, s.endTransaction(p, batch.ControlCommit), kerr.ProducerFenced)
}

// checkCommitted checks the committed values of a stopped store, and that no transaction holds its readers back.
func checkCommitted(t *testing.T, dir, values string) {
	t.Helper()
	current.run(t, dir, "klogfs check data")
	m := current.mount(t, dir, "--read-only --isolation "+committed+" "+transactionsSource)
	for _, partition := range []string{"orders-0", "payments-0"} {
		checkEqual(t, "the committed values of "+partition, string(m.read(partition+"/values")), values)
		var status struct{ LastStableOffset, LogEndOffset int64 }
		check(t, readJSON(m.path(partition+"/status.json"), &status))
		checkEqual(t, "the last stable offset of "+partition, status.LastStableOffset, status.LogEndOffset)
	}
	m.stop()
}
