// Package health asks an endpoint whether it answers. It needs no settings: the request is ApiVersions, which comes before a
// login, and it is sent first without TLS and then with it.
package health

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// requestSize is far above that of any client's first request.
	requestSize   = 999
	correlationID = 0x6b6c6f67
)

// IsProbe reports whether the first bytes of a connection are those of Check. A port with TLS gets them in place of a
// handshake, and has no reason to log that.
func IsProbe(first [5]byte) bool { return first == [5]byte(request()) }

// request returns version 0 of ApiVersions. Spaces after the client ID fill it up to requestSize.
func request() []byte {
	const clientID, otherFields = "klogfs health", 10
	b := kbin.AppendInt32(nil, requestSize)
	b = kbin.AppendInt16(b, int16(kmsg.ApiVersions))
	b = kbin.AppendInt16(b, 0)
	b = kbin.AppendInt32(b, correlationID)
	return kbin.AppendString(b, clientID+strings.Repeat(" ", requestSize-otherFields-len(clientID)))
}

var errOtherProtocol = errors.New("the answer is not in Kafka's protocol")

// Check returns nil if the endpoint at an address answers a request before the context ends.
func Check(ctx context.Context, address string) error {
	plain := ask(ctx, &net.Dialer{}, address)
	if failed, ok := errors.AsType[*net.OpError](plain); plain == nil || ok && failed.Op == "dial" {
		return plain
	}
	// No secret is sent, and a certificate rarely names the address that a health check uses.
	secure := ask(ctx, &tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}, address)
	if secure == nil {
		return nil
	}
	return fmt.Errorf("%w; with TLS: %w", plain, secure)
}

type dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

func ask(ctx context.Context, d dialer, address string) error {
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // the answer is all that counts
	if _, err := conn.Write(request()); err != nil {
		return err
	}
	return readAnswer(conn)
}

func readAnswer(r io.Reader) error {
	const longest = 64 << 10
	var head struct{ Size, CorrelationID uint32 }
	if err := binary.Read(r, binary.BigEndian, &head); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	if head.CorrelationID != correlationID || head.Size < 4 || head.Size > longest {
		return errOtherProtocol
	}
	body := make([]byte, head.Size-4)
	if _, err := io.ReadFull(r, body); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	var answer kmsg.ApiVersionsResponse
	if answer.ReadFrom(body) != nil {
		return errOtherProtocol
	}
	return kerr.ErrorForCode(answer.ErrorCode)
}
