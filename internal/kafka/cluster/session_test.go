package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
)

// scriptedBroker describes the fetches that it gets, and answers with the next response. Nil means a broken connection.
type scriptedBroker struct {
	responses []*kmsg.FetchResponse
	got       []string
}

func (b *scriptedBroker) send(_ context.Context, r kmsg.Request) (kmsg.Response, time.Time, error) {
	req := r.(*kmsg.FetchRequest)
	var parts []string
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			parts = append(parts, fmt.Sprintf("%d@%d", p.Partition, p.FetchOffset))
		}
	}
	for _, t := range req.ForgottenTopics {
		parts = append(parts, fmt.Sprint("not ", t.Partitions))
	}
	slices.Sort(parts)
	b.got = append(b.got, fmt.Sprintf("%d/%d %s", req.SessionID, req.SessionEpoch, parts))
	resp := b.responses[0]
	if b.responses = b.responses[1:]; resp == nil {
		return nil, time.Time{}, io.EOF
	}
	resp.Version = req.MaxVersion()
	return resp, time.Time{}, nil
}

// TestSession checks that requests have only what has changed, unless the broker may lack the rest.
func TestSession(t *testing.T) {
	b := &scriptedBroker{responses: []*kmsg.FetchResponse{
		{SessionID: 7}, {SessionID: 7}, {SessionID: 7}, nil, {SessionID: 8}, {ErrorCode: kerr.FetchSessionIDNotFound.Code}, {}, {SessionID: 9}, {},
	}}
	s := new(Client).newSession(Broker{}, b.send)
	set := func(number int32, offset int64) {
		s.Set(Partition{Number: number}, Position{Topic: "a", Offset: offset})
	}
	fetch := func(ok bool) {
		t.Helper()
		if _, err := s.Fetch(t.Context(), 1); (err == nil) != ok {
			t.Fatalf("after %q: %v", b.got, err)
		}
	}
	for number := range int32(3) {
		set(number, 0)
	}
	fetch(true)
	fetch(true)
	set(0, 0)
	set(1, 5)
	s.Remove(Partition{Number: 2})
	for _, ok := range []bool{true, false, true, true, true} {
		fetch(ok)
	}
	s.Close()
	want := []string{
		"0/0 [0@0 1@0 2@0]", "7/1 []", "7/2 [1@5 not [2]]",
		"7/3 []", "7/0 [0@0 1@5]", // the connection breaks
		"8/1 []", "8/0 [0@0 1@5]", // the broker has dropped the session
		"0/0 [0@0 1@5]", // and had no room for another
		"9/-1 []",
	}
	if !slices.Equal(b.got, want) {
		t.Errorf("requests:\n%q, want\n%q", b.got, want)
	}
}

// TestLargeSession: partitions that don't fit into one request are added by the next ones. If the broker has no room for the
// session, no later request begins one that would lack the first partitions.
func TestLargeSession(t *testing.T) {
	for id, want := range map[int32][]string{7: {"0/0", "7/1", "7/2"}, 0: {"0/0", "0/-1", "0/-1"}} {
		b := &scriptedBroker{responses: []*kmsg.FetchResponse{{SessionID: id}, {SessionID: id}, {SessionID: id}}}
		s := (&Client{config: login.Config{MaxRequestBytes: 1000}}).newSession(Broker{}, b.send)
		for number := range int32(30) {
			s.Set(Partition{Number: number}, Position{Topic: "a"})
		}
		if _, err := s.Fetch(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		hasEpoch := func(got, epoch string) bool { return strings.HasPrefix(got, epoch+" ") }
		if !slices.EqualFunc(b.got, want, hasEpoch) || strings.Count(strings.Join(b.got, ""), "@") != 30 {
			t.Errorf("got %q, want all partitions in %q", b.got, want)
		}
	}
}

// TestThrottledFetch: a broker that enforces a quota answers for no partition, although they may have records.
func TestThrottledFetch(t *testing.T) {
	topics := []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{kmsg.NewFetchResponseTopicPartition()}}}
	b := &scriptedBroker{responses: []*kmsg.FetchResponse{{ThrottleMillis: 1}, {ThrottleMillis: 1, Topics: topics}}}
	s := new(Client).newSession(Broker{}, b.send)
	s.Set(Partition{}, Position{Topic: "a"})
	if _, err := s.Fetch(t.Context(), 1); !errors.Is(err, ErrThrottled) {
		t.Errorf("got %v, want %v", err, ErrThrottled)
	}
	if answers, err := s.Fetch(t.Context(), 1); err != nil || len(answers) != 1 {
		t.Errorf("got %+v and %v, want one answer", answers, err)
	}
}

// TestManyChanges: if the changes don't fit into one request, a new session begins. The old one would answer the first request
// for the old positions of the other partitions.
func TestManyChanges(t *testing.T) {
	b := &scriptedBroker{responses: slices.Repeat([]*kmsg.FetchResponse{{SessionID: 7}}, 6)}
	s := (&Client{config: login.Config{MaxRequestBytes: 1000}}).newSession(Broker{}, b.send)
	for offset := range int64(2) {
		for number := range int32(30) {
			s.Set(Partition{Number: number}, Position{Topic: "a", Offset: offset})
		}
		if _, err := s.Fetch(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
	}
	if !strings.HasPrefix(b.got[3], "7/0 ") || strings.Count(strings.Join(b.got[3:], ""), "@1") != 30 {
		t.Errorf("got %q, want a new session with all partitions", b.got[3:])
	}
}

// TestIdleFetchInParts: without a session, each fetch of many partitions has several requests. The last one waits for records,
// or an idle caller would never rest.
func TestIdleFetchInParts(t *testing.T) {
	var waits []int32
	send := func(_ context.Context, req kmsg.Request) (kmsg.Response, time.Time, error) {
		waits = append(waits, req.(*kmsg.FetchRequest).MaxWaitMillis)
		return req.ResponseKind(), time.Time{}, nil
	}
	s := (&Client{config: login.Config{MaxRequestBytes: 1000}}).newSession(Broker{}, send)
	for number := range int32(30) {
		s.Set(Partition{Number: number}, Position{Topic: "a"})
	}
	if _, err := s.Fetch(t.Context(), 1); err != nil || !slices.Equal(waits, []int32{0, 0, 500}) {
		t.Errorf("the requests wait %v ms: %v", waits, err)
	}
}
