package serve

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
)

// TestFetchInEveryVersion checks the response that is encoded by hand: with a file that is sent and one that is copied,
// with converted batches, aborted transactions and an error.
func TestFetchInEveryVersion(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	s := start(t, Options{}, dir)
	w, topics := s.dial(), s.source.Catalog(true)
	for version := apis[int16(kmsg.Fetch)].least; version <= apis[int16(kmsg.Fetch)].most; version++ {
		req := fetchRequest("nothing", 0)
		req.Version, req.IsolationLevel = version, readCommitted
		for _, name := range []string{"kcat-none", "append-time", "legacy-v1-gzip", "txn"} {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: name, TopicID: topics.ByName[name].ID, Partitions: req.Topics[0].Partitions})
		}
		got := ask[*kmsg.FetchResponse](w, req).Topics
		unknown := kerr.UnknownTopicOrPartition
		if version >= withTopicIDs {
			unknown = kerr.UnknownTopicID
		}
		checkCode(t, "a missing topic", got[0].Partitions[0].ErrorCode, unknown)
		for i, name := range map[int]string{1: "kcat-none-0", 2: "append-time-0"} {
			want, err := os.ReadFile(filepath.Join(dir, name, "00000000000000000000.log"))
			if batches := got[i].Partitions[0].RecordBatches; err != nil || !bytes.Equal(batches, want) || len(want) >= leastSendfile != (i == 1) {
				t.Errorf("version %d, %s: got %d bytes, want %d: %v", version, name, len(batches), len(want), err)
			}
		}
		if b := got[3].Partitions[0].RecordBatches; len(b) < batch.HeaderSize || b[16] != batch.Magic {
			t.Errorf("version %d: the old format was not converted: %.20x", version, b)
		}
		if p := got[4].Partitions[0]; len(p.AbortedTransactions) == 0 || p.LastStableOffset != p.HighWatermark {
			t.Errorf("version %d: aborted %v, stable %d, end %d", version, p.AbortedTransactions, p.LastStableOffset, p.HighWatermark)
		}
	}
}

func TestFetchLimits(t *testing.T) {
	log := testbatch.Log(t, 0, 10, "v")
	one := len(log) / 10
	w := start(t, Options{}, testbatch.Broker(t, map[int64][]byte{0: log})).dial()
	for _, c := range []struct{ all, each, first, second int }{{1 << 20, 1 << 20, 10, 10}, {1 << 20, 3*one + 5, 3, 3}, {12 * one, 1 << 20, 10, 2}, {1, 1, 1, 0}} {
		req := fetchRequest("p", 0)
		req.MaxBytes, req.Topics[0].Partitions[0].PartitionMaxBytes = int32(c.all), int32(c.each)
		req.Topics = slices.Repeat(req.Topics, 2)
		got := ask[*kmsg.FetchResponse](w, req).Topics
		if first, second := got[0].Partitions[0].RecordBatches, got[1].Partitions[0].RecordBatches; !bytes.Equal(first, log[:c.first*one]) || !bytes.Equal(second, log[:c.second*one]) {
			t.Errorf("%+v: got %d and %d bytes of batches with %d", c, len(first), len(second), one)
		}
	}
	checkCode(t, "beyond the end", w.fetch(fetchRequest("p", 11)).ErrorCode, kerr.OffsetOutOfRange)
	checkCode(t, "before the start", w.fetch(fetchRequest("p", -1)).ErrorCode, kerr.OffsetOutOfRange)
}

// TestLongPoll checks that a fetch waits until another process has written enough.
func TestLongPoll(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 2, "v"))
	s := start(t, Options{}, b.Dir)
	w, req, want := s.dial(), fetchRequest("p", 2), testbatch.Log(t, 2, 4, "v")
	req.MaxWaitMillis, req.MinBytes = 30_000, int32(len(want))
	w.send(encodeRequest(req))
	fixture.Eventually(t, func() bool { return s.counted.requests[kmsg.Fetch].Load() == 1 })
	b.Append(0, want[:len(want)/2])
	b.Append(0, want[len(want)/2:])
	if got := receive[*kmsg.FetchResponse](w, req).Topics[0].Partitions[0]; !bytes.Equal(got.RecordBatches, want) || got.HighWatermark != 4 {
		t.Errorf("got %d bytes up to offset %d, want %d bytes", len(got.RecordBatches), got.HighWatermark, len(want))
	}
	req = fetchRequest("p", 4)
	req.MaxWaitMillis = 20
	if got := w.fetch(req); got.ErrorCode != 0 || len(got.RecordBatches) > 0 {
		t.Errorf("at the end: %+v", got)
	}
}

func TestDamageIsAnError(t *testing.T) {
	log := testbatch.Log(t, 0, 3, "value")
	log[len(log)/3*2-3] ^= 1
	s := start(t, Options{}, testbatch.Broker(t, map[int64][]byte{0: log}))
	w := s.dial()
	if got := w.fetch(fetchRequest("p", 0)).RecordBatches; !bytes.Equal(got, log[:len(log)/3]) {
		t.Errorf("before the damage: got %d of %d bytes", len(got), len(log))
	}
	checkCode(t, "the damage", w.fetch(fetchRequest("p", 1)).ErrorCode, kerr.CorruptMessage)
	if got := w.fetch(fetchRequest("p", 2)).RecordBatches; !bytes.Equal(got, log[len(log)/3*2:]) {
		t.Errorf("after the damage: got %d of %d bytes", len(got), len(log))
	}
	if n := s.Status().CorruptBatches; n != 1 || !strings.Contains(s.log.String(), "partition=p-0 segment=0 position=") {
		t.Errorf("%d corrupt batches; the log is\n%s", n, s.log.String())
	}
}

// TestLeaderEpochs compares the answers with the broker's leader-epoch-checkpoint.
func TestLeaderEpochs(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	checkpoint, err := os.ReadFile(filepath.Join(dir, "epochs-0", "leader-epoch-checkpoint"))
	if err != nil {
		t.Fatal(err)
	}
	lines, w := strings.Split(strings.TrimSpace(string(checkpoint)), "\n")[2:], start(t, Options{}, dir).dial()
	var epoch, next int32
	var begins int64
	for i := range len(lines) - 1 {
		if _, err := fmt.Sscan(lines[i]+" "+lines[i+1], &epoch, &begins, &next, &begins); err != nil {
			t.Fatal(err)
		}
		got := ask[*kmsg.OffsetForLeaderEpochResponse](w, &kmsg.OffsetForLeaderEpochRequest{Version: 4, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: "epochs", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: epoch}}},
		}}).Topics[0].Partitions[0]
		if got.ErrorCode != 0 || got.LeaderEpoch != epoch || got.EndOffset != begins {
			t.Errorf("epoch %d: got %+v, want the end %d", epoch, got, begins)
		}
		req := fetchRequest("epochs", begins+1) // a copy with one record too many of that epoch
		req.Topics[0].Partitions[0].LastFetchedEpoch = epoch
		if p := w.fetch(req); p.DivergingEpoch.Epoch != epoch || p.DivergingEpoch.EndOffset != begins || len(p.RecordBatches) > 0 {
			t.Errorf("epoch %d: diverges at %+v, want %d", epoch, p.DivergingEpoch, begins)
		}
	}
	if next == 0 {
		t.Fatal("the fixture has only one epoch")
	}
	for known, want := range map[int32]error{next - 1: kerr.FencedLeaderEpoch, next: nil, next + 1: kerr.UnknownLeaderEpoch} {
		req := fetchRequest("epochs", 0)
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = known
		checkCode(t, fmt.Sprint("a client with epoch ", known), w.fetch(req).ErrorCode, want)
	}
}
