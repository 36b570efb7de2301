package serve

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// smallRequest and smallMessage don't count against Limits.Memory: the former as it is decoded, and the latter as
	// bytes of a request or a response. smallMessage is also the limit before a login.
	smallRequest, smallMessage = 1 << 10, 16 << 10
	// decodedFactor is how many times larger a request can get as it is decoded.
	decodedFactor = 128
	// elementBytes is about how much memory a topic, a partition or a tag of a request takes, with its answer.
	elementBytes = 512
)

// readRequest reads the next request, without its size.
func (c *conn) readRequest() ([]byte, error) {
	deadline, late := time.Now().Add(c.Idle), errIdle
	if !c.login.done {
		deadline, late = c.opened.Add(c.stallTime()), errNoLogin
	}
	if err := c.tcp.SetDeadline(deadline); err != nil { // a TLS handshake also writes
		return nil, err
	}
	if secure, ok := c.stream.(*tls.Conn); ok {
		if err := secure.Handshake(); err != nil {
			return nil, handshakeError(timeoutAs(err, late))
		}
	}
	const sizeAndKey = 6
	head, err := c.in.Peek(sizeAndKey)
	if err != nil {
		return nil, timeoutAs(err, late)
	}
	size, key := int64(binary.BigEndian.Uint32(head)), int16(binary.BigEndian.Uint16(head[4:]))
	if err := c.checkSize(head, size, key); err != nil {
		return nil, err
	}
	_, _ = c.in.Discard(4) // these bytes are buffered
	read := c.readBody
	if key == produceKey && size > smallRequest && size <= mostPooled && c.login.done {
		read = c.readPooled
	}
	request, err := read(size)
	return request, timeoutAs(err, errStalled)
}

func (c *conn) checkSize(head []byte, size int64, key int16) error {
	most, advice := c.RequestBytes, "raise --max-request-size"
	fits := c.Memory / 2
	if key != produceKey {
		fits /= decodedFactor
	}
	if fits < most {
		most, advice = fits, "raise --request-memory"
	}
	if !c.login.done {
		most, advice = min(most, smallMessage), "the client hasn't logged in"
	}
	switch {
	case size <= most:
		return nil
	case head[0] == 22 && head[1] == 3:
		return errUnexpectedTLS
	case string(head[:4]) == "GET ":
		return errHTTP
	}
	return fmt.Errorf("%w: %d bytes, but the limit is %d: %s", errTooLarge, size, most, advice)
}

// readBody takes memory as the bytes arrive. So a client that only announces a large request takes little.
func (c *conn) readBody(size int64) ([]byte, error) {
	var body []byte
	for have := int64(0); have < size; have = int64(len(body)) {
		more := min(size-have, max(have, smallMessage))
		if size > smallMessage {
			if err := c.memory.take(c, more); err != nil {
				return nil, err
			}
		}
		if c.login.done && int64(c.in.Buffered()) < more {
			if err := c.tcp.SetReadDeadline(time.Now().Add(c.stallTime())); err != nil {
				return nil, err
			}
		}
		body = slices.Grow(body, int(more))[:have+more]
		if _, err := io.ReadFull(c.in, body[have:]); err != nil {
			return nil, err
		}
	}
	return body, nil
}

// mostPooled is the size of the largest Produce that is read into a buffer from a pool. Clients send about 1 MB at most
// by default. Nothing keeps a part of such a request after its answer.
const mostPooled = 2 << 20

// pools has buffers by the number of bits in their size.
var pools [22]sync.Pool

// readPooled is like readBody, but takes all memory at once. Growing a new buffer for each request would cost more than storing its records.
func (c *conn) readPooled(size int64) ([]byte, error) {
	class := bits.Len64(uint64(size - 1))
	if size > smallMessage {
		if err := c.memory.take(c, 1<<class); err != nil {
			return nil, err
		}
	}
	if c.pooled, _ = pools[class].Get().(*[]byte); c.pooled == nil {
		c.pooled = new(make([]byte, 1<<class))
	}
	body := (*c.pooled)[:size]
	for rest := body; len(rest) > 0; {
		if err := c.tcp.SetReadDeadline(time.Now().Add(c.stallTime())); err != nil {
			return nil, err
		}
		n, err := io.ReadFull(c.in, rest[:min(len(rest), mostAtOnce)])
		if rest = rest[n:]; err != nil {
			return nil, err
		}
	}
	return body, nil
}

// releaseRequest returns the memory of a request that is answered.
func (c *conn) releaseRequest() {
	if c.pooled != nil {
		pools[bits.Len(uint(len(*c.pooled)-1))].Put(c.pooled)
		c.pooled = nil
	}
	c.memory.release(c, 0)
}

// header is the header of a request.
type header struct {
	key, version int16
	correlation  int32
	clientID     string
}

// errUnknownFormat is returned for a key or a version that package kmsg doesn't know.
var errUnknownFormat = errors.New("request of an unknown format")

// parseHeader returns the header of a request, and its body. With errUnknownFormat, the header is valid.
func parseHeader(b []byte) (h header, body []byte, _ error) {
	r := kbin.Reader{Src: b}
	h = header{key: r.Int16(), version: r.Int16(), correlation: r.Int32()}
	if h.key != int16(kmsg.ControlledShutdown) || h.version != 0 { // the only request without a client ID
		h.clientID = text(r.NullableString())
	}
	req := kmsg.RequestForKey(h.key)
	switch {
	case !r.Ok():
	case h.key < 0 || h.version < 0:
		return h, nil, fmt.Errorf("%w: it has the key %d and the version %d", errMalformed, h.key, h.version)
	case req == nil || h.version > req.MaxVersion():
		return h, nil, errUnknownFormat
	default:
		req.SetVersion(h.version)
		if req.IsFlexible() {
			kmsg.SkipTags(&r)
		}
	}
	if !r.Ok() {
		return h, nil, fmt.Errorf("%w: its header is incomplete", errMalformed)
	}
	return h, r.Src, nil
}

// request returns an empty request of the header's kind and version.
func (h header) request() kmsg.Request {
	req := kmsg.RequestForKey(h.key)
	req.SetVersion(h.version)
	return req
}

// decode decodes the body of a request. The byte slices of the result point into it.
func (c *conn) decode(h header, body []byte) (kmsg.Request, error) {
	if err := c.reserve(h, body); err != nil {
		return nil, err
	}
	req := h.request()
	if req.ReadFrom(body) != nil {
		return nil, fmt.Errorf("%w: version %d of %s", errMalformed, h.version, kmsg.NameForKey(h.key))
	}
	mendNames(req)
	return req, nil
}

// reserve takes the memory for decoding a request.
func (c *conn) reserve(h header, body []byte) error {
	if len(body) <= smallRequest || !c.login.done {
		return nil
	}
	bytes := decodedFactor * int64(len(body))
	if h.key == produceKey { // its records aren't copied
		bytes = elementBytes * produceElements(h.version, body)
	}
	if bytes > c.Memory/2 {
		return fmt.Errorf("%w: it has too many partitions: raise --request-memory", errTooLarge)
	}
	return c.memory.take(c, bytes)
}

// produceWithTopicIDs is the first version of Produce that has the IDs of topics instead of their names.
const produceWithTopicIDs = 13

// produceElements counts the topics, partitions and tags that the body of a Produce announces.
func produceElements(version int16, body []byte) (count int64) {
	const withTransaction, flexible = 3, 9
	r := kbin.Reader{Src: body}
	text, bytes, length, tags := func() { r.NullableString() }, r.NullableBytes, r.ArrayLen, func() {}
	if version >= flexible {
		text, bytes, length = func() { r.CompactNullableBytes() }, r.CompactNullableBytes, r.CompactArrayLen
		tags = func() {
			for n := r.Uvarint(); n > 0 && r.Ok(); n, count = n-1, count+1 {
				r.Uvarint()
				r.Span(int(r.Uvarint()))
			}
		}
	}
	each := func(read func()) {
		n := length()
		for count += int64(max(n, 0)); n > 0 && r.Ok(); n-- {
			read()
			tags()
		}
	}
	if version >= withTransaction {
		text()
	}
	r.Span(2 + 4) // acks and timeout
	each(func() {
		if version >= produceWithTopicIDs {
			r.Uuid()
		} else {
			text()
		}
		each(func() { r.Int32(); bytes() })
	})
	tags()
	return count
}
