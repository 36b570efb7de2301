package format

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strconv"
	"time"
)

// States, layers and tables are lines of words with one space between them. The first word says what the line is.

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = append(dst, ' ')
		dst = strconv.AppendInt(dst, n, 10)
	}
	return dst
}

// appendWord appends a word with any bytes. printf %b of the shell decodes it.
func appendWord[T string | []byte](dst []byte, word T) []byte {
	const hexDigits = "0123456789abcdef"
	dst = append(dst, ' ')
	for i := range len(word) {
		if c := word[i]; c > ' ' && c <= '~' && c != '\\' {
			dst = append(dst, c)
		} else {
			dst = append(dst, '\\', 'x', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return dst
}

func appendBlock(dst []byte, kind string, b *Block) []byte {
	dst = append(dst, kind...)
	dst = appendWord(dst, b.Object)
	dst = appendNumbers(dst, b.Position, b.Length)
	dst = append(dst, ' ')
	dst = hex.AppendEncode(dst, b.Hash[:])
	return appendNumbers(dst, b.Plain)
}

// nanoseconds returns a time as it is stored. Times before 1970 become 0, like the zero time.
func nanoseconds(t time.Time) int64 {
	if t.Unix() < 0 {
		return 0
	}
	return max(t.UnixNano(), 0)
}

// scanner reads lines and their words. After its first error, it returns zero values.
type scanner struct {
	rest, line []byte
	number     int
	err        error
	// keys lets the blocks of an object share the memory of its key.
	keys map[string]string
}

// next begins a line, and returns its first word. It returns "" at the end, and after an error.
func (s *scanner) next() string {
	if len(s.line) > 0 {
		s.fail("too many words")
	}
	if s.err != nil || len(s.rest) == 0 {
		return ""
	}
	s.number++
	var complete bool
	s.line, s.rest, complete = bytes.Cut(s.rest, []byte{'\n'})
	if !complete {
		s.fail("no end")
	}
	return string(s.word())
}

// nextIs begins the next line if it is of a kind.
func (s *scanner) nextIs(kind string) bool {
	matches := len(s.rest) > len(kind) && string(s.rest[:len(kind)]) == kind && s.rest[len(kind)] == ' '
	return matches && s.next() == kind
}

// expect begins the next line, which must be of a kind.
func (s *scanner) expect(kind string) *scanner {
	if !s.nextIs(kind) {
		s.fail("no " + kind + " follows")
	}
	return s
}

// end returns the first error, or one if something is left.
func (s *scanner) end() error {
	if s.next() != "" {
		s.fail("unknown kind")
	}
	return s.err
}

func (s *scanner) fail(reason string) {
	if s.err == nil {
		s.err = fmt.Errorf("%w: line %d: %s", ErrDamaged, s.number, reason)
	}
	s.line = nil
}

func (s *scanner) word() (word []byte) {
	word, s.line, _ = bytes.Cut(s.line, []byte{' '})
	if len(word) == 0 {
		s.fail("a word is missing")
	}
	return word
}

// upTo reads a number from 0 to most.
func (s *scanner) upTo(most int64) int64 {
	n, err := strconv.ParseUint(string(s.word()), 10, 63)
	if err != nil || int64(n) > most {
		s.fail("invalid number")
		return 0
	}
	return int64(n)
}

func (s *scanner) integer() int64 { return s.upTo(1<<63 - 1) }

func (s *scanner) time() time.Time {
	if n := s.integer(); n != 0 {
		return time.Unix(0, n)
	}
	return time.Time{}
}

// bytes reads what appendWord has written.
func (s *scanner) bytes() []byte {
	word := s.word()
	out := make([]byte, 0, len(word)-3*min(bytes.Count(word, []byte{'\\'}), len(word)/4))
	for i := 0; i < len(word); i++ {
		if word[i] != '\\' {
			out = append(out, word[i])
			continue
		}
		var c [1]byte
		escape := word[i:min(i+4, len(word))]
		if n, _ := hex.Decode(c[:], escape[min(2, len(escape)):]); n != 1 || escape[1] != 'x' {
			s.fail("invalid escape")
			return nil
		}
		out = append(out, c[0])
		i += 3
	}
	return out
}

// maxSize limits positions and sizes, so that their sums don't overflow.
const maxSize = 1 << 40

func (s *scanner) block() Block {
	b := Block{Object: s.key()}
	b.Position = s.upTo(maxSize)
	b.Length = s.upTo(2 * MaxPlain)
	hash, err := hex.AppendDecode(b.Hash[:0], s.word())
	if err != nil || len(hash) != len(b.Hash) {
		s.fail("invalid hash")
	}
	b.Plain = s.upTo(MaxPlain)
	if b.Length == 0 {
		s.fail("empty block")
	}
	return b
}

func (s *scanner) key() string {
	word := s.word()
	if key, known := s.keys[string(word)]; known {
		return key
	}
	key := string(word)
	if _, ok := ParseDataKey(key); !ok {
		s.fail("invalid key")
	}
	if s.keys == nil {
		s.keys = map[string]string{}
	}
	s.keys[key] = key
	return key
}
