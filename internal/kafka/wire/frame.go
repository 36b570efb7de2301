package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/base/recycle"
	"klogfs/internal/base/system"
)

// largestAnswer is large, because a fetch returns the first batch whatever its size.
const largestAnswer = 1 << 30

var errBadAnswer = errors.New("its answer is not in Kafka's protocol")

// socket writes and reads the frames of a connection. One goroutine may write while another one reads.
type socket struct {
	net.Conn
	plain     net.Conn // below TLS
	in        *bufio.Reader
	formatter *kmsg.RequestFormatter
	// versions has the requests of the broker, by key.
	versions      map[int16]kmsg.ApiVersionsResponseApiKey
	correlationID int32
	lastRead      atomic.Pointer[time.Time]
}

func newSocket(opened net.Conn, formatter *kmsg.RequestFormatter) *socket {
	s := &socket{Conn: opened, plain: opened, formatter: formatter}
	if secure, ok := opened.(interface{ NetConn() net.Conn }); ok {
		s.plain = secure.NetConn()
	}
	s.in = bufio.NewReader(s)
	s.lastRead.Store(new(time.Now()))
	return s
}

// Read implements io.Reader.
func (s *socket) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.lastRead.Store(new(time.Now()))
	return n, err
}

// heard returns when the last bytes have come.
func (s *socket) heard() time.Time { return *s.lastRead.Load() }

// close doesn't wait for the peer, as closing with TLS would.
func (s *socket) close() {
	_ = s.plain.Close() // nothing is left to write
}

// isClosedByPeer asks the kernel, without waiting. If that fails, it returns false, and the request finds out.
func (s *socket) isClosedByPeer() (closed bool) {
	file, ok := s.plain.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return false
	}
	err = raw.Control(func(fd uintptr) {
		state := system.StateOf(int(fd))
		closed = state.PeerClosed || state.Broken
	})
	return err == nil && closed
}

func (s *socket) nextCorrelationID() int32 {
	s.correlationID++
	return s.correlationID
}

// setVersion gives a request the newest version that both sides know.
func (s *socket) setVersion(req kmsg.Request) error {
	offered, ok := s.versions[req.Key()]
	if !ok {
		return fmt.Errorf("%w: it lacks the request %s", ErrUnsupported, kmsg.NameForKey(req.Key()))
	}
	if offered.MinVersion > req.MaxVersion() {
		return fmt.Errorf("%w: it lacks version %d of the request %s", ErrUnsupported, req.MaxVersion(), kmsg.NameForKey(req.Key()))
	}
	req.SetVersion(min(req.MaxVersion(), offered.MaxVersion))
	return nil
}

var requestBuffers = sync.Pool{New: func() any { return new([]byte) }}

// writeRequest encodes and writes a request. It calls progress after each piece, because a slow network isn't a dead one.
func (s *socket) writeRequest(req kmsg.Request, correlationID int32, progress func()) error {
	const pieceBytes = 256 << 10
	buffer := requestBuffers.Get().(*[]byte)
	defer requestBuffers.Put(buffer)
	*buffer = s.formatter.AppendRequest((*buffer)[:0], req, correlationID)
	if *buffer == nil {
		return fmt.Errorf("a field of the request %s is too long", kmsg.NameForKey(req.Key()))
	}
	for rest := *buffer; len(rest) > 0; {
		n, err := s.Write(rest[:min(len(rest), pieceBytes)])
		if err != nil {
			return err
		}
		rest = rest[n:]
		progress()
	}
	return nil
}

// readFrame returns the next answer, without its size.
func (s *socket) readFrame() ([]byte, error) {
	const tlsAlert = 21
	var head [4]byte
	if _, err := io.ReadFull(s.in, head[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	switch {
	case string(head[:]) == "HTTP":
		return nil, errors.New("it answers with HTTP")
	case s.versions == nil && head[0] == tlsAlert:
		return nil, errors.New("it answers with TLS")
	case size > largestAnswer, s.versions == nil && size > 1<<20:
		return nil, fmt.Errorf("%w: it would have %d bytes", errBadAnswer, size)
	}
	frame := recycle.Get(int(size))
	_, err := io.ReadFull(s.in, frame)
	return frame, err
}

// decodeResponse decodes the answer to a request. Its byte slices are views into the frame.
func decodeResponse(frame []byte, req kmsg.Request, correlationID int32) (kmsg.Response, error) {
	body, err := responseBody(frame, req, correlationID)
	if err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	if err := resp.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", errBadAnswer, kmsg.NameForKey(req.Key()), err)
	}
	return resp, nil
}

func responseBody(frame []byte, req kmsg.Request, correlationID int32) ([]byte, error) {
	in := kbin.Reader{Src: frame}
	id := in.Int32()
	if req.IsFlexible() && req.Key() != kmsg.ApiVersions.Int16() { // that header never changes
		kmsg.SkipTags(&in)
	}
	if !in.Ok() || id != correlationID {
		return nil, fmt.Errorf("%w: it belongs to no request", errBadAnswer)
	}
	return in.Src, nil
}
