package kafkatest

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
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

// serve ends if either side closes its connection.
func (p Proxy) serve(tb testing.TB, client net.Conn, address string) {
	broker, err := net.Dial("tcp", address)
	closeBoth := func() {
		if _ = client.Close(); broker != nil { // all errors only end this connection
			_ = broker.Close()
		}
	}
	defer closeBoth()
	defer context.AfterFunc(tb.Context(), closeBoth)()
	for loggedIn := p.Mechanism == ""; err == nil; {
		var request, answer []byte
		if request, err = readFrame(client); err != nil {
			return
		}
		in := kbin.Reader{Src: request[4:]}
		key, version, correlation := kmsg.Key(in.Int16()), in.Int16(), in.Int32()
		req := key.Request()
		req.SetVersion(version)
		if in.NullableString(); req.IsFlexible() {
			kmsg.SkipTags(&in)
		}
		switch newest, offered := p.Versions[key]; {
		case p.Versions != nil && key == kmsg.ApiVersions && version > newest:
			refusal := &kmsg.ApiVersionsResponse{ErrorCode: kerr.UnsupportedVersion.Code, ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: key.Int16(), MaxVersion: newest}}}
			answer = frame(correlation, refusal)
		case p.Versions != nil && (!offered || version > newest), !loggedIn && !slices.Contains([]kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate}, key):
			tb.Errorf("the proxy got %s in version %d, which it doesn't offer, or before a login", key.Name(), version)
			return
		case p.Mechanism != "" && (key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate):
			if err = req.ReadFrom(in.Src); err == nil {
				answer = frame(correlation, p.logIn(req, &loggedIn))
			}
		default:
			if _, err = broker.Write(request); err == nil {
				answer, err = readFrame(broker)
			}
			if err == nil && key == kmsg.ApiVersions && p.Versions != nil {
				answer, err = p.cut(req.ResponseKind().(*kmsg.ApiVersionsResponse), correlation, answer)
			}
		}
		if err == nil {
			_, err = client.Write(answer)
		}
	}
}

func (p Proxy) logIn(req kmsg.Request, loggedIn *bool) kmsg.Response {
	if handshake, ok := req.(*kmsg.SASLHandshakeRequest); ok {
		resp := &kmsg.SASLHandshakeResponse{Version: req.GetVersion(), SupportedMechanisms: []string{p.Mechanism}}
		if handshake.Mechanism != p.Mechanism {
			resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		}
		return resp
	}
	resp := &kmsg.SASLAuthenticateResponse{Version: req.GetVersion(), SASLAuthBytes: []byte("{}"), SessionLifetimeMillis: p.SessionMillis}
	err := p.Login(req.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes)
	if *loggedIn = err == nil; err != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new(err.Error())
	}
	return resp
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
