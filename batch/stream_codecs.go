package batch

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// open returns a reader of the decompressed bytes. It takes nothing that decompress refuses.
func (s *stream) open() (io.Reader, error) {
	switch s.codec {
	case CodecGzip:
		return &gzipMembers{in: bytes.NewReader(s.src)}, nil
	case CodecSnappy:
		// Snappy compresses at most 22 times, which makes that much of a batch with the size that producers may send.
		const records = 3
		return newSnappyBlocks(s.src, min(records*int64(s.decoder.MaxRecordBytes), int64(s.decoder.limit()))), nil
	case CodecLZ4:
		return lz4.NewReader(bytes.NewReader(s.src)), nil
	case CodecZstd:
		return newZstdFrames(s.src)
	default:
		return nil, fmt.Errorf("%s: %w", s.codec, ErrCodec)
	}
}

// gzipMembers reads what appendGzip appends.
type gzipMembers struct {
	in     *bytes.Reader
	member gzip.Reader
	// begun is set after the first header, and within is set until the end of each member.
	begun, within bool
}

func (g *gzipMembers) Read(b []byte) (int, error) {
	for {
		if !g.within {
			err := g.member.Reset(g.in)
			if err != nil && g.begun {
				return 0, io.EOF
			} else if err != nil {
				return 0, err
			}
			g.member.Multistream(false)
			g.begun = true
		}
		n, err := g.member.Read(b)
		g.within = !errors.Is(err, io.EOF)
		if g.within {
			return n, err
		}
		if n > 0 {
			return n, nil
		}
	}
}

// snappyBlocks reads what appendSnappy appends. It needs the memory for a whole block.
type snappyBlocks struct {
	rest   []byte
	xerial bool
	// most is the maximum size of a decompressed block.
	most        int64
	buf, unread []byte
}

func newSnappyBlocks(src []byte, most int64) *snappyBlocks {
	return &snappyBlocks{rest: src, xerial: bytes.HasPrefix(src, []byte(xerialMagic)), most: most}
}

func (s *snappyBlocks) Read(b []byte) (int, error) {
	for len(s.unread) == 0 {
		if err := s.nextBlock(); err != nil {
			return 0, err
		}
	}
	n := copy(b, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

func (s *snappyBlocks) nextBlock() (err error) {
	block := s.rest
	s.rest = nil
	if s.xerial {
		block, s.rest, err = cutXerialBlock(block)
	}
	if err != nil {
		return err
	}
	if block == nil {
		return io.EOF
	}
	size, _ := snappy.DecodedLen(block) // appendSnappyBlock returns the error
	if int64(size) > s.most {
		return ErrTooLarge
	}
	if size > cap(s.buf) {
		s.buf = make([]byte, 0, min(max(int64(size), 4*int64(cap(s.buf))), s.most))
	}
	s.unread, err = appendSnappyBlock(s.buf, block)
	return err
}

// streamWindowLog is the logarithm of the largest window of a zstd stream. Only levels 21 and 22 have a larger one.
const streamWindowLog = 25

// zstdFrames reads what appendZstd appends, unless that needs a larger window.
type zstdFrames struct {
	*zstd.Decoder
	// narrowed is set if the first frame declares a larger window. It rarely refers that far back.
	narrowed bool
}

func newZstdFrames(src []byte) (*zstdFrames, error) {
	const window = 1 << streamWindowLog
	var h zstd.Header
	narrowed := h.Decode(src) == nil && !h.SingleSegment && h.WindowSize > window && h.WindowSize <= maxZstdWindow
	in := io.Reader(bytes.NewReader(src))
	if narrowed {
		const position, leastLog, mantissaBits = 5, 10, 3 // of Window_Descriptor in RFC 8878
		head := slices.Clone(src[:position+1])
		head[position] = (streamWindowLog - leastLog) << mantissaBits
		in = io.MultiReader(bytes.NewReader(head), bytes.NewReader(src[position+1:]))
	}
	// With a concurrency of 1, the decoder has no goroutine, and needn't be closed.
	z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window),
		zstd.WithDecoderLowmem(true), zstd.IgnoreChecksum(true))
	return &zstdFrames{z, narrowed}, err
}

func (z *zstdFrames) Read(b []byte) (int, error) {
	n, err := z.Decoder.Read(b)
	exceeded := errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded)
	if exceeded || z.narrowed && err != nil && !errors.Is(err, io.EOF) {
		return n, ErrTooLarge
	}
	return n, err
}
