package load

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"

	"klogfs/logstore/produce"
	"klogfs/logstore/segment"
)

type sending = interface {
	Wait(ctx context.Context) (int, error)
}

// rotatingTopic is a topic of a cluster that gives each chunk to the next partition. No result is known until two chunks
// are sent.
type rotatingTopic struct {
	*fakeTopic
	parts   []produce.Log
	sends   int
	twoSent chan struct{}
}

func newRotatingTopic(partitions int) *rotatingTopic {
	t := &rotatingTopic{fakeTopic: newTopic(partitions, nil), twoSent: make(chan struct{})}
	for _, l := range t.logs {
		t.parts = append(t.parts, clusterLog{l, t})
	}
	return t
}

func (t *rotatingTopic) Choose(int) ([]produce.Log, int, error) {
	return t.parts, t.sends % len(t.parts), nil
}

// clusterLog stores batches when they are sent.
type clusterLog struct {
	*fakeLog
	topic *rotatingTopic
}

func (l clusterLog) Encoding() produce.Encoding {
	e := l.fakeLog.Encoding()
	e.RequestBytes = 1 << 20
	return e
}

func (l clusterLog) SendBatches(data []byte, batches []segment.Batch, now int64, after sending) sending {
	result := sent{known: l.topic.twoSent, err: errors.New("after a failure")}
	if after == nil || after.(sent).err == nil {
		result.stored, result.err = l.StoreBatches(context.Background(), data, batches, now)
	}
	l.topic.sends++
	if l.topic.sends == 2 {
		close(l.topic.twoSent)
	}
	return result
}

type sent struct {
	stored int
	err    error
	known  <-chan struct{}
}

func (s sent) Wait(context.Context) (int, error) {
	<-s.known
	return s.stored, s.err
}

// TestFailureWithChunkInFlight fails the first input while the second one is in flight. The doubt must reach as far as a
// partition may have stored lines, and no further.
func TestFailureWithChunkInFlight(t *testing.T) {
	for _, test := range []struct {
		partitions      int
		cause           error
		records, result string
	}{
		{1, syscall.EACCES, "", "no records were stored"},
		{1, produce.ErrUnconfirmed, "", "no record is known to be stored; lines 1 to 2 of a are in doubt, and nothing later was stored"},
		{2, syscall.EACCES, "3", "…; the records from line 1 of a to line 1 of b are in doubt, and nothing later was stored"},
	} {
		to := newRotatingTopic(test.partitions)
		to.logs[0].err = test.cause
		inputs := []*Input{{name: "a", stdin: strings.NewReader("1\n2\n")}, {name: "b", stdin: strings.NewReader("3\n")}}
		r, err := run(t.Context(), &topic{Destination: to, name: "t", config: &to.logs[0].config}, inputs, Options{}, 64<<10)
		if !errors.Is(err, test.cause) || to.String() != test.records {
			t.Errorf("%d partitions: %v, and the topic has %q", test.partitions, err, to)
		}
		checkMessage(t, r.String(), test.result)
	}
}
