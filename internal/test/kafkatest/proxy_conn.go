package kafkatest

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errHangUp is returned when the proxy closes a connection on purpose.
var errHangUp = errors.New("the proxy hangs up")

// beforeLogin has the requests that need no login.
var beforeLogin = []kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate}

// proxyConn is a client's connection through a Proxy. Like a broker, it takes one request at a time.
type proxyConn struct {
	Proxy
	tb             testing.TB
	client, broker net.Conn
	loggedIn       bool
}

// request is a request with its header.
type request struct {
	kmsg.Request
	correlation int32
	// frame has all its bytes.
	frame []byte
}

// serve ends if either side closes its connection. An error only ends this connection.
func (p Proxy) serve(tb testing.TB, client net.Conn, address string) {
	broker, err := net.Dial("tcp", address)
	if err != nil {
		_ = client.Close()
		return
	}
	closeBoth := func() {
		_ = client.Close()
		_ = broker.Close()
	}
	defer closeBoth()
	defer context.AfterFunc(tb.Context(), closeBoth)()
	c := &proxyConn{Proxy: p, tb: tb, client: client, broker: broker, loggedIn: p.Mechanism == ""}
	for err == nil {
		err = c.serveRequest()
	}
}

func (c *proxyConn) serveRequest() error {
	req, err := c.read()
	if err != nil {
		return err
	}
	key := kmsg.Key(req.Key())
	newest, offered := c.Versions[key]
	tooNew := c.Versions != nil && (!offered || req.GetVersion() > newest)
	switch {
	case tooNew && key == kmsg.ApiVersions:
		own := []kmsg.ApiVersionsResponseApiKey{{ApiKey: key.Int16(), MaxVersion: newest}}
		return c.answer(req, &kmsg.ApiVersionsResponse{ErrorCode: kerr.UnsupportedVersion.Code, ApiKeys: own})
	case tooNew, !c.loggedIn && !slices.Contains(beforeLogin, key):
		c.tb.Errorf("the proxy got %s in version %d, which it doesn't offer, or before a login", key.Name(), req.GetVersion())
		return errHangUp
	case c.Mechanism != "" && key == kmsg.SASLHandshake:
		return c.shakeHands(req)
	case c.Mechanism != "" && key == kmsg.SASLAuthenticate:
		return c.logIn(req)
	}
	return c.pass(req)
}

// read returns the client's next request.
func (c *proxyConn) read() (request, error) {
	frame, err := readFrame(c.client)
	if err != nil {
		return request{}, err
	}
	in := kbin.Reader{Src: frame[4:]}
	c.Meter.addSize(len(in.Src))
	if c.MaxRequest > 0 && len(in.Src) > c.MaxRequest {
		return request{}, errHangUp
	}
	req := request{Request: kmsg.RequestForKey(in.Int16()), frame: frame}
	req.SetVersion(in.Int16())
	req.correlation = in.Int32()
	in.NullableString() // the client ID
	if req.IsFlexible() {
		kmsg.SkipTags(&in)
	}
	return req, req.ReadFrom(in.Src)
}

// answer sends a response of the proxy's own.
func (c *proxyConn) answer(req request, resp kmsg.Response) error {
	_, err := c.client.Write(frame(req.correlation, resp))
	return err
}

func (c *proxyConn) shakeHands(req request) error {
	resp := &kmsg.SASLHandshakeResponse{Version: req.GetVersion(), SupportedMechanisms: []string{c.Mechanism}}
	if req.Request.(*kmsg.SASLHandshakeRequest).Mechanism != c.Mechanism {
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
	}
	return c.answer(req, resp)
}

// logIn closes the connection after a refusal, as a broker does.
func (c *proxyConn) logIn(req request) error {
	resp := &kmsg.SASLAuthenticateResponse{Version: req.GetVersion(), SASLAuthBytes: []byte("{}"), SessionLifetimeMillis: c.SessionMillis}
	refusal := c.Login(req.Request.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes)
	c.loggedIn = refusal == nil
	c.Meter.addLogin(c.loggedIn)
	if refusal != nil {
		resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		resp.ErrorMessage = new(refusal.Error())
	}
	return errors.Join(c.answer(req, resp), refusal)
}

// pass sends a request to the broker, and its answer to the client.
func (c *proxyConn) pass(req request) error {
	answer, err := c.ask(req)
	if err != nil {
		return err
	}
	if c.Lose != nil {
		if count := c.Lose(req.Request); count > 0 {
			return c.lose(count)
		}
	}
	if resp, ok := req.ResponseKind().(*kmsg.ApiVersionsResponse); ok && c.Versions != nil {
		answer, err = c.cut(resp, req.correlation, answer)
		if err != nil {
			return err
		}
	}
	_, err = c.client.Write(answer)
	return err
}

// ask returns the broker's answer to a request.
func (c *proxyConn) ask(req request) ([]byte, error) {
	if _, err := c.broker.Write(req.frame); err != nil {
		return nil, err
	}
	c.Meter.addRequest(req.Request)
	answer, err := readFrame(c.broker)
	if err != nil {
		return nil, err
	}
	c.Meter.addAnswer(req.Request, answer)
	return answer, nil
}

// lose lets the broker get the requests that are on their way, until count answers are lost. It always returns an error.
func (c *proxyConn) lose(count int) error {
	const onTheWay = 200 * time.Millisecond
	c.Meter.addLoss()
	err := c.client.SetReadDeadline(time.Now().Add(onTheWay))
	for ; count > 1 && err == nil; count-- {
		var req request
		req, err = c.read()
		if err == nil {
			_, err = c.ask(req)
		}
	}
	if c.Lost != nil {
		c.Lost()
	}
	return errHangUp
}
