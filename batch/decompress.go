package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// decompressors has a decompressor for each codec, created when it is first used.
type decompressors struct {
	in   bytes.Reader
	gzip *gzip.Reader
	// These are interfaces for the same reason as in compressors.
	lz4 interface {
		io.Reader
		Reset(io.Reader)
	}
	zstd interface {
		DecodeAll(src, dst []byte) ([]byte, error)
	}
}

// decompress decompresses src and appends the result to dst, without growing dst. It
// returns ErrCodec if src is damaged. If the capacity is too small, it returns ErrTooLarge
// and a beginning of the result.
func (d *decompressors) decompress(c Codec, dst, src []byte) ([]byte, error) {
	var err error
	d.in.Reset(src)
	switch c {
	case CodecGzip:
		dst, err = d.appendGzip(dst)
	case CodecSnappy:
		dst, err = appendSnappy(dst, src)
	case CodecLZ4:
		if d.lz4 == nil {
			d.lz4 = lz4.NewReader(nil)
		}
		d.lz4.Reset(&d.in)
		dst, err = readAll(dst, d.lz4)
	case CodecZstd:
		dst, err = d.appendZstd(dst, src)
	case CodecNone:
		return append(dst, src...), nil
	default:
		return dst, fmt.Errorf("%s: %w", c, ErrCodec)
	}
	switch {
	case errors.Is(err, ErrTooLarge):
		return dst, ErrTooLarge
	case err != nil:
		return dst, fmt.Errorf("%s: %w: %w", c, ErrCodec, err)
	}
	return dst, nil
}

// appendGzip accepts several gzip members. It ignores other bytes after a member, as Java
// does (java.util.zip.GZIPInputStream).
func (d *decompressors) appendGzip(dst []byte) ([]byte, error) {
	if d.gzip == nil {
		d.gzip = new(gzip.Reader)
	}
	if err := d.gzip.Reset(&d.in); err != nil {
		return dst, err
	}
	for more := true; more; more = d.gzip.Reset(&d.in) == nil {
		d.gzip.Multistream(false)
		var err error
		if dst, err = readAll(dst, d.gzip); err != nil {
			return dst, err
		}
	}
	return dst, nil
}

// maxZstdWindow is the largest window size of a frame in bytes. It is the default limit of
// Kafka's zstd library.
const maxZstdWindow = 128 << 20

// appendZstd accepts several frames, and frames without a content size. It uses dst as the
// window. So a frame with a large window and little content doesn't make it allocate
// memory, as a stream decoder would.
func (d *decompressors) appendZstd(dst, src []byte) ([]byte, error) {
	const noLimit = 1 << 40 // the capacity of dst is the limit
	if d.zstd == nil {
		z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(noLimit),
			zstd.WithDecoderMaxWindow(maxZstdWindow), zstd.WithDecoderLowmem(true), zstd.WithDecodeAllCapLimit(true),
			zstd.IgnoreChecksum(true))
		if err != nil {
			return dst, err
		}
		d.zstd = z
	}
	out, err := d.zstd.DecodeAll(src, dst)
	if out == nil { // for a frame that needs a dictionary
		out = dst
	}
	// If the room ends within a block, the decoder may return the same error as for a damaged one. More room tells.
	const blockRoom = 128<<10 + 64
	if errors.Is(err, zstd.ErrDecoderSizeExceeded) || err != nil && cap(dst)-len(out) < blockRoom {
		return out, ErrTooLarge
	}
	if err != nil {
		return dst, err
	}
	return out, nil
}

// readAll reads r to its end and appends the bytes to dst, without growing dst. It returns
// ErrTooLarge if the capacity is too small.
func readAll(dst []byte, r io.Reader) ([]byte, error) {
	start := len(dst)
	var probe [1]byte
	for {
		room := dst[len(dst):cap(dst)]
		full := len(room) == 0
		if full {
			room = probe[:] // check whether there is more
		}
		n, err := r.Read(room)
		switch {
		case full && n > 0:
			return dst, ErrTooLarge
		case !full:
			dst = dst[:len(dst)+n]
		}
		if errors.Is(err, io.EOF) {
			return dst, nil
		}
		if err != nil {
			return dst[:start], err
		}
	}
}

// declaredSize returns the decompressed size that src declares, or 0 if it declares none.
// The declared size may be wrong.
func declaredSize(c Codec, src []byte) uint64 {
	var h zstd.Header
	if c == CodecZstd && h.Decode(src) == nil && h.HasFCS {
		return h.FrameContentSize
	}
	if c == CodecSnappy && !bytes.HasPrefix(src, []byte(xerialMagic)) {
		n, _ := snappy.DecodedLen(src) // 0 if it declares none
		return uint64(n)
	}
	return 0
}

// xerialMagic starts the snappy format of Java, which consists of blocks with their lengths
// (org.xerial.snappy.SnappyCodec). Other programs write a single block without the magic.
const xerialMagic = "\x82SNAPPY\x00"

const xerialHeader = len(xerialMagic) + 4 + 4 // version, compatible version

var errSnappyBlock = errors.New("truncated block")

func appendSnappy(dst, src []byte) ([]byte, error) {
	if !bytes.HasPrefix(src, []byte(xerialMagic)) {
		return appendSnappyBlock(dst, src)
	}
	start := len(dst)
	for {
		block, rest, err := cutXerialBlock(src)
		if err != nil {
			return dst[:start], err
		}
		if block == nil {
			return dst, nil
		}
		if dst, err = appendSnappyBlock(dst, block); err != nil {
			return dst, err
		}
		src = rest
	}
}

// cutXerialBlock returns the next block, or nil at the end.
func cutXerialBlock(src []byte) (block, rest []byte, err error) {
	// Concatenated streams have a header each.
	for bytes.HasPrefix(src, []byte(xerialMagic)) && len(src) >= xerialHeader {
		src = src[xerialHeader:]
	}
	if len(src) == 0 {
		return nil, nil, nil
	}
	if len(src) < 4 {
		return nil, nil, errSnappyBlock
	}
	end := 4 + int64(binary.BigEndian.Uint32(src))
	if end > int64(len(src)) {
		return nil, nil, errSnappyBlock
	}
	return src[4:end], src[end:], nil
}

func appendSnappyBlock(dst, src []byte) ([]byte, error) {
	n, err := snappy.DecodedLen(src)
	if err != nil {
		return dst, err
	}
	// Snappy doesn't compress better than that. If the block declares more, it is damaged.
	const maxRatio = 64
	if n > len(src)*maxRatio {
		return dst, snappy.ErrCorrupt
	}
	at := len(dst)
	if cap(dst)-at < n {
		return dst, ErrTooLarge
	}
	out, err := snappy.Decode(dst[at:at+n], src)
	if err != nil {
		return dst, err
	}
	return dst[:at+len(out)], nil
}
