package referee

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
)

// noOffsetForTime is the error of each reader if a search by time finds nothing.
const noOffsetForTime = "no offset for that time"

// brokerFindsNothing is the only excuse for Kafka. The others are for a client.
const brokerFindsNothing = "the original broker finds no record by that time"

// excuse returns why a fault is the client's or Kafka's, or "" if klogfs is to blame.
func (r *run) excuse(t *testing.T, g *reading, x *expectation, got *result, f *fault) string {
	t.Helper()
	o, rd, q := g.outlet, g.reader, g.question
	isOriginalBroker := o.isKafka && o == r.original
	misjudges := f.kind == wrongOutcome || f.kind == stopped && x.lacksOnlyTransactions(f.at)
	stumbles := f.kind == stopped || f.kind == wentBack
	switch {
	case o.isRenumbered():
	case rd.mixesUpAborts && q.committed && x.log.abortsOverlap && misjudges:
		return "aborted transactions overlap"
	case isOriginalBroker && got.Error == noOffsetForTime:
		return brokerFindsNothing
	case rd.failsAtEmptyBatches && x.log.compacted && stumbles:
		headers, err := fetchHeaders(t.Context(), o.client, x.log)
		check(t, err)
		// Neither klogfs nor a broker on a restore sends an empty batch alone, which is enough for KafkaJS.
		mayFail := isOriginalBroker || rd.failsInCleanedBatches
		if mayFail && isAtKeptBatch(headers, f.at) {
			return "an empty batch that Kafka would keep"
		}
		isInCleaned := func(h batch.Header) bool {
			return h.BaseOffset < f.at && f.at < h.NextOffset() && h.Count > 0 && h.Count <= h.LastOffsetDelta
		}
		if rd.failsInCleanedBatches && strings.Contains(got.Error, "again and again") && slices.ContainsFunc(headers, isInCleaned) {
			return "a batch without its last records"
		}
		if mayFail && !slices.Equal(headers, g.headersBefore[x.log]) { // the batch at which it has failed may be gone
			return "the log was cleaned during the read"
		}
	}
	return ""
}

// noteHeaders keeps the batches of the logs in which the reader may need an excuse. It must be called before the read.
func (g *reading) noteHeaders(ctx context.Context) (err error) {
	g.headersBefore = map[*log][]batch.Header{}
	if !g.reader.failsAtEmptyBatches || g.outlet.isRenumbered() {
		return nil
	}
	for _, x := range filter(g.expected, func(x *expectation) bool { return x.log.compacted }) {
		if g.headersBefore[x.log], err = fetchHeaders(ctx, g.outlet.client, x.log); err != nil {
			return err
		}
	}
	return nil
}

// A tally counts a reader's reads of partitions, and those that were excused as its own fault.
type tally struct{ reads, excused int }

// limitExcuses fails if a client was excused so often that its excuses could hide a fault of klogfs.
// The share varies widely between single histories and routes, so the limits hold only for the runs of the three tiers.
func (s *tools) limitExcuses(t *testing.T, histories uint64) {
	isTier := os.Getenv("REFEREE_ROUTE") == "" && (fixture.Seed() == 0 || histories >= soakHistories)
	if !isTier {
		t.Logf("excuses are limited only on a tier's routes, with seed 0 or %d histories", soakHistories)
		return
	}
	for _, client := range s.clients {
		got := s.tallies[client]
		if got.excused*100 > got.reads*client.excusedPercent {
			t.Errorf("%s was excused in %d of %d reads, want at most %d%%", client.name, got.excused, got.reads, client.excusedPercent)
		}
	}
}

// isAtKeptBatch reports whether empty batches are next from an offset on, and Kafka's cleaner would keep each of them.
func isAtKeptBatch(headers []batch.Header, offset int64) bool {
	cleaned := cleanedPart(headers)
	found := false
	for i, h := range cleaned {
		if h.NextOffset() <= offset {
			continue
		}
		if h.Count > 0 {
			if h.BaseOffset >= offset && !h.Attributes.Control() {
				break
			}
			continue
		}
		later := cleaned[i+1:]
		isNewerData := func(l batch.Header) bool { return l.ProducerID == h.ProducerID && !l.Attributes.Control() }
		endsRound := len(later) == 0
		isProducersLast := h.ProducerID >= 0 && !slices.ContainsFunc(later, isNewerData)
		if !endsRound && !isProducersLast {
			return false
		}
		found = true
	}
	return found
}

// cleanedPart returns the batches up to the last one in or before which a cleaner has removed something.
func cleanedPart(headers []batch.Header) []batch.Header {
	for i, h := range slices.Backward(headers) {
		if h.Count <= h.LastOffsetDelta || i > 0 && headers[i-1].NextOffset() < h.BaseOffset {
			return headers[:i+1]
		}
	}
	return nil
}

func TestKeptBatches(t *testing.T) {
	one := func(offset, producer int64, records int32) batch.Header {
		return batch.Header{BaseOffset: offset, ProducerID: producer, Count: records}
	}
	headers := []batch.Header{one(1, -1, 0), one(2, -1, 1), one(3, 7, 0), one(4, 7, 1), one(5, 8, 0), one(6, -1, 1), one(8, -1, 0), one(9, 8, 1)}
	for offset, want := range map[int64]bool{0: false, 2: false, 3: false, 5: true, 6: false, 7: true, 9: false} {
		if got := isAtKeptBatch(headers, offset); got != want {
			t.Errorf("at offset %d: got %v, want %v", offset, got, want)
		}
	}
}
