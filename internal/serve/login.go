package serve

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/serve/sasl"
)

// login is how far a client has got with its login.
type login struct {
	done    bool
	attempt sasl.Login
	// bare is set while the client sends SASL's messages without a header, as it does after version 0 of the handshake.
	bare bool
	// failure closes the connection after the response.
	failure error
}

func (c *conn) saslHandshake(req *kmsg.SASLHandshakeRequest) kmsg.Response {
	resp := kmsg.NewPtrSASLHandshakeResponse()
	if c.Users == nil {
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		c.login.failure = fmt.Errorf("%w: the client uses SASL: change its security.protocol, or give --users", errLogin)
		return resp
	}
	resp.SupportedMechanisms = sasl.Mechanisms
	if c.login.attempt != nil {
		resp.ErrorCode, c.login.failure = kerr.IllegalSaslState.Code, fmt.Errorf("%w: a second handshake", errLogin)
	} else if c.login.attempt = c.Users.Begin(req.Mechanism); c.login.attempt == nil {
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		c.login.failure = fmt.Errorf("%w: the mechanism %.40q is not one of %s", errLogin, req.Mechanism, strings.Join(sasl.Mechanisms, ", "))
	}
	c.login.bare = req.Version == 0
	return resp
}

func (c *conn) saslAuthenticate(req *kmsg.SASLAuthenticateRequest) kmsg.Response {
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	if c.login.attempt == nil || c.login.done {
		resp.ErrorCode, c.login.failure = kerr.IllegalSaslState.Code, fmt.Errorf("%w: a message without a handshake", errLogin)
		return resp
	}
	var err error
	if resp.SASLAuthBytes, err = c.stepLogin(req.SASLAuthBytes); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new("Authentication failed: "+err.Error())
	}
	return resp
}

func (c *conn) answerBareLogin(message []byte) error {
	answer, _ := c.stepLogin(message)
	if c.login.failure != nil {
		return c.login.failure
	}
	c.login.bare = !c.login.done
	return c.write(kbin.AppendBytes(nil, answer))
}

func (c *conn) stepLogin(message []byte) (answer []byte, err error) {
	if !c.hashing.await(c.ctx) {
		c.login.failure = context.Cause(c.ctx)
		return nil, c.login.failure
	}
	func() {
		defer c.hashing.end()
		answer, c.login.done, err = c.login.attempt.Step(message)
	}()
	user := usertext.Clip(c.login.attempt.User(), 100)
	if err != nil {
		c.login.failure = fmt.Errorf("%w: user %q: %w", errLogin, user, err)
		_ = timelimit.Sleep(c.ctx, 100*time.Millisecond) // slows down guessing, as a broker does
	} else if c.login.done {
		c.Log.Debug("logged in", slog.String("client", c.client.Host), slog.String("user", user))
	}
	return answer, err
}
