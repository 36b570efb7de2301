package wire

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
)

// authenticate logs in with a mechanism.
func (c *conn) authenticate(mechanism sasl.Mechanism) error {
	handshake := kmsg.NewPtrSASLHandshakeRequest()
	handshake.Mechanism = mechanism.Name()
	resp, err := askBeforeStart[*kmsg.SASLHandshakeResponse](c, handshake)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	send := c.sendToken
	if handshake.Version == 0 { // before Kafka 1.0
		send = c.sendBareToken
	}
	session, token, err := mechanism.Authenticate(c.broker.pool.ctx, c.broker.address)
	for done := false; err == nil && (!done || len(token) > 0); {
		var challenge []byte
		challenge, err = send(token, done)
		if err != nil || done {
			break
		}
		done, token, err = session.Challenge(challenge)
	}
	return err
}

// sendToken sends a message of the mechanism, and returns the broker's.
func (c *conn) sendToken(token []byte, _ bool) ([]byte, error) {
	req := kmsg.NewPtrSASLAuthenticateRequest()
	req.SASLAuthBytes = token
	asked := time.Now()
	resp, err := askBeforeStart[*kmsg.SASLAuthenticateResponse](c, req)
	if err != nil {
		return nil, err
	}
	if resp.ErrorCode != 0 {
		return nil, loginError(resp)
	}
	if resp.SessionLifetimeMillis > 0 {
		const year = 365 * 24 * time.Hour // more could overflow
		lifetime := time.Duration(min(resp.SessionLifetimeMillis, year.Milliseconds())) * time.Millisecond
		c.expires = asked.Add(lifetime / 5 * 4) // the last requests need time to get there
	}
	return resp.SASLAuthBytes, nil
}

// sendBareToken is like sendToken, without a request around it. The last token gets no answer.
func (c *conn) sendBareToken(token []byte, isLast bool) ([]byte, error) {
	write := func() error {
		_, err := c.Write(kbin.AppendBytes(nil, token))
		return err
	}
	if isLast {
		return nil, write()
	}
	return c.exchange(write)
}

func loginError(resp *kmsg.SASLAuthenticateResponse) error {
	var reason string
	if resp.ErrorMessage != nil {
		reason = *resp.ErrorMessage
	}
	err := kerr.ErrorForCode(resp.ErrorCode)
	switch {
	case strings.Contains(reason, "Too many connects"): // MSK has no code for it
		return ErrTooManyLogins
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return &Rejection{reason}
	}
	return err
}

func askBeforeStart[Response kmsg.Response](c *conn, req kmsg.Request) (resp Response, err error) {
	if err := c.setVersion(req); err != nil {
		return resp, kerr.IllegalSaslState
	}
	body, err := c.ask(req)
	if err != nil {
		return resp, err
	}
	resp = req.ResponseKind().(Response)
	if err := resp.ReadFrom(body); err != nil {
		return resp, fmt.Errorf("%w: %s: %w", errBadAnswer, kmsg.NameForKey(req.Key()), err)
	}
	return resp, nil
}
