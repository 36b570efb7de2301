// Package oddinput sends unusual batches, names and settings to a server, and checks that it treats them as a broker of
// Kafka 4.4 does. The same tables run against klogfs and against a broker, which so confirms them.
package oddinput

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
)

// Server is a single node that lets clients create topics, and delete groups.
type Server struct {
	Addr string
	// IsBroker is false for klogfs.
	IsBroker bool
}

// choose returns the outcome that is expected of this server.
func (s Server) choose(klogfs, broker string) string {
	if s.IsBroker && broker != same {
		return broker
	}
	return klogfs
}

// Outcomes that aren't names of error codes.
const (
	taken  = "taken"
	closed = "closed"
)

// outcome returns the name of an error code.
func outcome(code int16) string {
	if code == 0 {
		return taken
	}
	return kerr.TypedErrorForCode(code).Message
}

// ask sends a request as it is, on a new connection. It returns false if the server closes that.
func ask[R kmsg.Response](t *testing.T, s Server, req kmsg.Request) (R, bool) {
	t.Helper()
	resp := req.ResponseKind().(R)
	c, err := net.Dial("tcp", s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close() //nolint:errcheck // the answer is read by then
	if _, err := c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("odd")).AppendRequest(nil, req, 1)); err != nil {
		t.Fatal(err)
	}
	var size uint32
	if binary.Read(c, binary.BigEndian, &size) != nil {
		return resp, false
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(c, frame); err != nil {
		t.Fatal(err)
	}
	body := frame[4:]
	if req.IsFlexible() {
		body = body[1:]
	}
	if err := resp.ReadFrom(body); err != nil {
		t.Fatal(err)
	}
	return resp, true
}

// mustAsk is like ask, but ends the test if there is no answer.
func mustAsk[R kmsg.Response](t *testing.T, s Server, req kmsg.Request) R {
	t.Helper()
	resp, ok := ask[R](t, s, req)
	if !ok {
		t.Fatalf("%s has no answer", kmsg.NameForKey(req.Key()))
	}
	return resp
}

// whenReady repeats a request while a broker hasn't loaded what it needs, and returns the outcome.
func whenReady(t *testing.T, try func() (code int16, answered bool)) string {
	t.Helper()
	result := closed
	fixture.Until(t, func() error {
		code, answered := try()
		if !answered {
			return nil
		}
		err := kerr.ErrorForCode(code)
		if kerr.IsRetriable(err) && !errors.Is(err, kerr.CorruptMessage) {
			return err
		}
		result = outcome(code)
		return nil
	})
	return result
}

// create creates a topic, and returns the outcome.
func (s Server) create(t *testing.T, topic string, partitions int, settings map[string]string) string {
	t.Helper()
	want := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: int32(partitions), ReplicationFactor: 1}
	for key, value := range settings {
		want.Configs = append(want.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 120_000, Topics: []kmsg.CreateTopicsRequestTopic{want}}
	return outcome(mustAsk[*kmsg.CreateTopicsResponse](t, s, req).Topics[0].ErrorCode)
}

func (s Server) mustCreate(t *testing.T, topic string, partitions int, settings map[string]string) {
	t.Helper()
	if got := s.create(t, topic, partitions, settings); got != taken {
		t.Fatalf("create %s: %s", topic, got)
	}
}
