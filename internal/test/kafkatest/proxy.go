package kafkatest

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Proxy makes a broker look like another server. It doesn't change the broker's address in the metadata, so clients
// need a tunnel to stay with it.
type Proxy struct {
	// Versions has the newest version of each request that is offered. If it is nil, all are. A client that sends
	// another fails the test.
	Versions map[kmsg.Key]int16
	// Mechanism is set if clients must log in. Then Login gets their only message, and a session lasts SessionMillis.
	Mechanism     string
	Login         func(message []byte) error
	SessionMillis int64
	// MaxRequest is like a broker's socket.request.max.bytes, unless it is 0: a larger request closes the connection.
	MaxRequest int
	// Lose is called when the broker has answered a request, and returns how many answers get lost: none, this one, or also
	// those of requests that the client has sent meanwhile. Then Lost is called, and the connection is closed.
	Lose func(kmsg.Request) int
	Lost func()
	// Meter counts the traffic, unless it is nil.
	Meter *Meter
}

// Start returns the proxy's address. It passes requests on to a broker until the test ends.
func (p Proxy) Start(tb testing.TB, broker string) string {
	tb.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			running.Go(func() { p.serve(tb, client, broker) })
		}
	})
	tb.Cleanup(func() {
		_ = l.Close() // it only listens
		running.Wait()
	})
	return l.Addr().String()
}

// cut returns the broker's versions without those that aren't offered, and without its features.
func (p Proxy) cut(resp *kmsg.ApiVersionsResponse, correlation int32, answer []byte) ([]byte, error) {
	if binary.BigEndian.Uint16(answer[8:]) != 0 { // the client tries an older version
		return answer, nil
	}
	if err := resp.ReadFrom(answer[8:]); err != nil {
		return nil, fmt.Errorf("ApiVersions: %w", err)
	}
	cut := kmsg.NewPtrApiVersionsResponse()
	cut.Version = resp.Version
	for _, api := range resp.ApiKeys {
		if newest, offered := p.Versions[kmsg.Key(api.ApiKey)]; offered && newest >= api.MinVersion {
			api.MaxVersion = min(api.MaxVersion, newest)
			cut.ApiKeys = append(cut.ApiKeys, api)
		}
	}
	return frame(correlation, cut), nil
}

// readFrame returns a message with its size.
func readFrame(r io.Reader) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(r, frame[4:])
	return frame, err
}

func frame(correlation int32, resp kmsg.Response) []byte {
	b := kbin.AppendInt32(make([]byte, 4), correlation)
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		b = append(b, 0) // no tags
	}
	b = resp.AppendTo(b)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b
}
