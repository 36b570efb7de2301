package search

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"sync"

	"klogfs/internal/base/system"
)

const blockSize = 64 << 10

var errSpillFull = errors.New("the temporary file is full")

// A spill is a temporary file for lines that find no memory. It is created when it is first needed. It loses its name at
// once, so nothing is left after a crash. It is safe for concurrent use.
type spill struct {
	mu   sync.Mutex
	file *os.File
	// err is why the file can't take more blocks.
	err error
	// The file has size bytes, and may grow to most. free has the positions of the blocks that can be used again.
	size, most int64
	free       []int64
}

// open creates the file. /tmp is often in memory, and /var/tmp is not.
func (s *spill) open() (err error) {
	if s.file, err = system.CreateUnlinked(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "klogfs-cat-"); err != nil {
		return err
	}
	space, err := system.SpaceOf(filepath.Dir(s.file.Name()))
	s.most = space.Free / 4 // a broker may need the same disk
	return err
}

// write stores up to blockSize bytes, and returns their position.
func (s *spill) write(b []byte) (int64, error) {
	at, err := s.allocate()
	if err != nil {
		return 0, err
	}
	if _, err = s.file.WriteAt(b, at); err != nil {
		s.fail(err)
	}
	return at, err
}

func (s *spill) allocate() (at int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil && s.err == nil {
		s.err = s.open()
	}
	switch last := len(s.free) - 1; {
	case s.err != nil:
		return 0, s.err
	case last >= 0:
		at, s.free = s.free[last], s.free[:last]
	case s.size+blockSize > s.most:
		return 0, errSpillFull
	default:
		at, s.size = s.size, s.size+blockSize
	}
	return at, nil
}

// fail ends the use of the file for new blocks.
func (s *spill) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// hasRoom reports whether a write is worth trying.
func (s *spill) hasRoom() bool {
	at, err := s.allocate()
	if err == nil {
		s.release(at)
	}
	return err == nil
}

func (s *spill) release(blocks ...int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free = append(s.free, blocks...)
}

func (s *spill) close() {
	if s.file != nil {
		_ = s.file.Close() // its content is no longer needed
	}
}

// A tape is a sequence of bytes in a spill. It is written once, and then read in order.
type tape struct {
	spill *spill
	// blocks has the positions of the blocks that aren't used up. The unread bytes are those from start to end in them.
	blocks     []int64
	start, end int
}

// write appends the whole blocks of b, or all of it if it is the last piece. It moves the rest to the start of b.
func (t *tape) write(b []byte, isLast bool) (rest []byte, err error) {
	for rest = b; len(rest) >= blockSize || isLast && len(rest) > 0; {
		n := min(len(rest), blockSize)
		at, err := t.spill.write(rest[:n])
		if err != nil {
			return b[:0], err
		}
		t.blocks, t.end, rest = append(t.blocks, at), t.end+n, rest[n:]
	}
	if len(rest) == len(b) {
		return b, nil
	}
	return append(b[:0], rest...), nil
}

func (t *tape) unread() int { return t.end - t.start }

// peek fills b with the next bytes.
func (t *tape) peek(b []byte) error {
	for at := t.start; len(b) > 0; {
		n := min(len(b), blockSize-at%blockSize)
		if _, err := t.spill.file.ReadAt(b[:n], t.blocks[at/blockSize]+int64(at%blockSize)); err != nil {
			t.spill.fail(err)
			return err
		}
		at, b = at+n, b[n:]
	}
	return nil
}

// discard skips n bytes, and releases the blocks that are used up.
func (t *tape) discard(n int) {
	used := (t.start + n) / blockSize
	if t.start += n; t.start == t.end {
		used = len(t.blocks)
	}
	t.spill.release(t.blocks[:used]...)
	t.blocks, t.start, t.end = t.blocks[used:], t.start-used*blockSize, t.end-used*blockSize
}
