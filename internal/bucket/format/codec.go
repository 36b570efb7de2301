package format

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
)

// MaxPlain is the largest content of a block or a state.
const MaxPlain = 1 << 30

// Codec turns content into blocks, and back: it compresses with zstd, and then encrypts with age. The zero value doesn't
// encrypt. A Codec is safe for concurrent use.
type Codec struct {
	identities []age.Identity
	recipients []age.Recipient
	public     []string
}

// NewCodec returns a codec that encrypts to the keys in a file of age-keygen, and to more public keys.
func NewCodec(keyFile []byte, more []string) (Codec, error) {
	identities, err := age.ParseIdentities(bytes.NewReader(withoutSpaces(keyFile)))
	if err != nil { // its text can have parts of the key
		return Codec{}, errors.New("it isn't a file of age-keygen, with lines that begin with AGE-SECRET-KEY-")
	}
	c := Codec{identities: identities}
	for _, identity := range identities {
		switch key := identity.(type) {
		case *age.X25519Identity:
			c.public = append(c.public, key.Recipient().String())
		case *age.HybridIdentity:
			c.public = append(c.public, key.Recipient().String())
		}
	}
	for i, text := range slices.Concat(c.public, more) {
		parsed, err := age.ParseRecipients(bytes.NewReader([]byte(text)))
		if err != nil || len(parsed) != 1 { // it may be a private key, so don't show it
			return Codec{}, fmt.Errorf("recipient %d isn't a public key that begins with age1: age-keygen -y prints it", i+1-len(identities))
		}
		c.recipients = append(c.recipients, parsed[0])
		c.public = append(c.public, fmt.Sprint(parsed[0]))
	}
	slices.Sort(c.public)
	c.public = slices.Compact(c.public)
	if _, err := c.Seal(nil, nil); err != nil {
		return Codec{}, fmt.Errorf("these keys can't be used together: %w", err)
	}
	return c, nil
}

// withoutSpaces removes what editors add to a file.
func withoutSpaces(file []byte) (clean []byte) {
	for line := range bytes.Lines(file) {
		clean = append(clean, bytes.TrimSpace(line)...)
		clean = append(clean, '\n')
	}
	return clean
}

// Recipients returns the public keys that the codec encrypts to, sorted.
func (c Codec) Recipients() []string { return c.public }

func (c Codec) encrypts() bool { return len(c.identities) > 0 }

// The options are constant, so there is no error. Blocks have a hash, so their frames need no checksum.
var (
	encoder = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false), zstd.WithZeroFrames(true),
			zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true))
		return e
	})
	decoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(MaxPlain), zstd.WithDecoderConcurrency(0))
		return d
	})
)

// Seal appends the block with some content to dst.
func (c Codec) Seal(dst, content []byte) ([]byte, error) {
	if len(content) > MaxPlain {
		return nil, fmt.Errorf("a list of %d bytes is too long for a bucket: spread the topics over several mirrors", len(content))
	}
	if !c.encrypts() {
		return encoder().EncodeAll(content, dst), nil
	}
	out := bytes.NewBuffer(dst)
	w, err := age.Encrypt(out, c.recipients...)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(encoder().EncodeAll(content, nil))
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

// HashOf returns the hash of stored bytes.
func HashOf(stored []byte) Hash {
	sum := sha256.Sum256(stored)
	return Hash(sum[:len(Hash{})])
}

// Verify returns ErrDamaged unless stored is the block.
func (b *Block) Verify(stored []byte) error {
	if int64(len(stored)) != b.Length || HashOf(stored) != b.Hash {
		return fmt.Errorf("%w: object %s was changed within the %d bytes from %d on", ErrDamaged, b.Object, b.Length, b.Position)
	}
	return nil
}

// Open returns the content of a block that Verify has accepted. It uses the memory of buffer, which may be nil.
func (c Codec) Open(buffer []byte, b *Block, stored []byte) ([]byte, error) {
	const slack = 16 // lets the decoder copy faster
	content, err := c.open(slices.Grow(buffer[:0], int(b.Plain)+slack), stored)
	if err == nil && int64(len(content)) != b.Plain {
		err = fmt.Errorf("%w: it has %d bytes instead of %d", ErrDamaged, len(content), b.Plain)
	}
	if err != nil {
		return nil, fmt.Errorf("block at %d of object %s: %w", b.Position, b.Object, err)
	}
	return content, nil
}

func (c Codec) open(buffer, stored []byte) ([]byte, error) {
	frame, err := c.decrypt(stored)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, ErrWrongKey
	}
	if err == nil {
		buffer, err = decoder().DecodeAll(frame, buffer)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return buffer, nil
}

func (c Codec) decrypt(stored []byte) ([]byte, error) {
	if !c.encrypts() {
		return stored, nil
	}
	r, err := age.Decrypt(bytes.NewReader(stored), c.identities...)
	if err != nil {
		return nil, err
	}
	frame := bytes.NewBuffer(make([]byte, 0, len(stored)+bytes.MinRead))
	_, err = io.Copy(frame, r)
	return frame.Bytes(), err
}
