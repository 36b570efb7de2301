package cluster

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/quota"
	"klogfs/internal/kafka/wire"
	"klogfs/internal/test/fixture"
)

// TestFetchQuota: a fetch that a quota leaves empty is repeated after the time that the broker names, and asks for less. That
// time doesn't count on the caller's clock, and holds for other callers, too.
func TestFetchQuota(t *testing.T) {
	const throttle = 50 * time.Millisecond
	logs := newTestLogs()
	logs.batches[0] = [][]byte{testBatch(0, 0, 20)}
	var allowed atomic.Pointer[time.Time]
	allowed.Store(new(time.Now()))
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		fetch, ok := req.(*kmsg.FetchRequest)
		if ok && time.Now().Before(*allowed.Load()) {
			t.Error("a fetch has come before the end of the wait")
		}
		if !ok || fetch.MaxBytes <= 1000 {
			return logs.handle(req, resp)
		}
		allowed.Store(new(time.Now().Add(throttle)))
		*resp.(*kmsg.FetchResponse) = kmsg.FetchResponse{Version: fetch.Version, ThrottleMillis: int32(throttle.Milliseconds())}
		return true
	})
	c := b.dial(login.Config{})
	var others sync.WaitGroup
	c.OnQuota(func(quota.Status) {
		others.Go(func() {
			if _, err := c.Fetch(t.Context(), b.replica(0), 0, 1, 0); err != nil {
				t.Error(err)
			}
		})
	})
	var clock timelimit.Clock
	f, err := c.Fetch(timelimit.WithClock(t.Context(), &clock), b.replica(0), 0, 1000<<8, 0)
	others.Wait()
	if err != nil || !f.hasBatch() {
		t.Fatalf("got %+v and %v, want a batch", f, err)
	}
	if stoppedAt := clock.Now(); !stoppedAt.Before(time.Now().Add(-time.Millisecond)) {
		t.Error("the clock has run during the waits")
	}
	got := c.Quotas()
	if len(got) != 1 || got[0].Name != wire.FetchQuota.String() || got[0].WaitedSeconds < (8*throttle).Seconds() {
		t.Errorf("got %+v, want eight waits for consumer_byte_rate", got)
	}
}

// TestMutationQuota: topics that the controller's quota refuses are created later, each once.
func TestMutationQuota(t *testing.T) {
	var created []string
	requests := 0
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		create, ok := req.(*kmsg.CreateTopicsRequest)
		if !ok {
			return true
		}
		answer := resp.(*kmsg.CreateTopicsResponse)
		answer.Topics = nil
		answer.ThrottleMillis = 1
		requests++
		for i, topic := range create.Topics {
			code := kerr.ThrottlingQuotaExceeded.Code
			if i == 0 && requests%2 == 1 {
				code = 0
				created = append(created, topic.Topic)
			}
			answer.Topics = append(answer.Topics, kmsg.CreateTopicsResponseTopic{Topic: topic.Topic, ErrorCode: code})
		}
		return true
	})
	failed, err := b.dial(login.Config{}).CreateTopics(t.Context(), b.Broker, []NewTopic{{Name: "a"}, {Name: "b"}, {Name: "c"}}, false)
	b.change(func() {
		if err = errors.Join(err, failed["a"], failed["b"], failed["c"]); err != nil || !slices.Equal(created, []string{"a", "b", "c"}) {
			t.Errorf("created %q: %v", created, err)
		}
	})
}

// TestTooManyConnects: a login that MSK refuses because of its rate is tried again, and isn't blamed on the password.
func TestTooManyConnects(t *testing.T) {
	name := filepath.Join(t.TempDir(), "client.properties")
	fixture.WriteFile(t, name, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=p\n"))
	file, err := login.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	config, err := file.Config(login.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var logins atomic.Int32
	b := startTestBroker(t, func(_ kmsg.Request, resp kmsg.Response) bool {
		if answer, ok := resp.(*kmsg.SASLAuthenticateResponse); ok && logins.Add(1) != 2 {
			answer.ErrorCode = kerr.SaslAuthenticationFailed.Code
			answer.ErrorMessage = new("[1234]: Too many connects")
		}
		return true
	})
	c := b.dial(config)
	var all sync.WaitGroup
	for range 4 { // they must make do with the only connection
		all.Go(func() {
			if _, err := c.Groups(t.Context()); err != nil {
				t.Error(err)
			}
		})
		all.Go(func() {
			if err := c.Send(t.Context(), Replica{Broker: b.Broker}, nil, nil).Wait().Err; err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if testing.Short() {
		return
	}
	config.Timeout = 5 * time.Second
	_, err = Dial(t.Context(), []string{b.Address}, config)
	if !IsTemporary(err) || errors.Is(err, ErrDenied) || !strings.Contains(err.Error(), "Too many connects") {
		t.Errorf("got %v, want the broker's reason", err)
	}
}

// TestLargeCommit: the offsets of a large group are committed in several requests, and an error says how far that got.
func TestLargeCommit(t *testing.T) {
	const limit, count = 10_000, 1000
	var committed atomic.Int32
	b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
		commit, ok := req.(*kmsg.OffsetCommitRequest)
		switch {
		case ok && commit.Group == "half" && committed.Load() > 0:
			refused := []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: kerr.UnknownMemberID.Code}}
			resp.(*kmsg.OffsetCommitResponse).Topics = []kmsg.OffsetCommitResponseTopic{{Partitions: refused}}
		case ok:
			committed.Add(int32(len(commit.Topics[0].Partitions)))
		}
		return true
	})
	c := b.dial(login.Config{MaxRequestBytes: limit})
	offsets := make([]GroupOffset, count)
	for i := range offsets {
		offsets[i] = GroupOffset{Partition: Partition{Number: int32(i)}, Topic: "t", Metadata: strings.Repeat("m", 100)}
	}
	if err := c.CommitOffsets(t.Context(), "whole", offsets); err != nil || committed.Swap(0) != count {
		t.Errorf("not all offsets are committed: %v", err)
	}
	err := c.CommitOffsets(t.Context(), "half", offsets)
	if want := fmt.Sprintf("; %d of %d offsets", committed.Load(), count); !errors.Is(err, ErrActiveGroup) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
	b.change(func() {
		if b.largest > limit {
			t.Errorf("a request has %d bytes", b.largest)
		}
	})
}
