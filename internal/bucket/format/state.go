package format

import (
	"bytes"
	"fmt"
	"strings"
	"time"
)

// The object of a state is a line with these words, and a block: the magic word, the version, the encoding, and the
// block's hash. The hash tells damage from a wrong key.
const (
	magic     = "klogfs-state"
	plain     = "zstd"
	encrypted = "zstd+age"
)

func firstLine(encoding string, block []byte) string {
	return fmt.Sprintf("%s %d %s %x", magic, Version, encoding, HashOf(block))
}

// SealState returns the object of a state.
func (c Codec) SealState(s *State) ([]byte, error) {
	block, err := c.Seal(nil, s.appendText(nil))
	encoding := plain
	if c.encrypts() {
		encoding = encrypted
	}
	return append([]byte(firstLine(encoding, block)+"\n"), block...), err
}

// OpenState decodes the object of the state with a number.
func (c Codec) OpenState(number int64, object []byte) (*State, error) {
	line, block, _ := bytes.Cut(object, []byte{'\n'})
	if err := c.checkFirstLine(string(line), block); err != nil {
		return nil, fmt.Errorf("object %s: %w", StateKey(number), err)
	}
	text, err := c.open(nil, block)
	var s *State
	if err == nil {
		s, err = parseState(text)
	}
	if err == nil && s.Number != number {
		err = fmt.Errorf("%w: the object is a copy of %s", ErrDamaged, StateKey(s.Number))
	}
	if err != nil {
		return nil, fmt.Errorf("object %s: %w", StateKey(number), err)
	}
	return s, nil
}

func (c Codec) checkFirstLine(line string, block []byte) error {
	isPlain := line == firstLine(plain, block)
	isEncrypted := line == firstLine(encrypted, block)
	var version int
	_, err := fmt.Sscanf(line, magic+" %d", &version)
	switch {
	case err == nil && version > Version:
		return ErrVersion
	case !isPlain && !isEncrypted:
		return fmt.Errorf("%w: the object was changed", ErrDamaged)
	case isPlain && c.encrypts():
		return ErrNotEncrypted
	case isEncrypted && !c.encrypts():
		return ErrNoKey
	}
	return nil
}

func (s *State) appendText(dst []byte) []byte {
	unfinished := 0
	if s.Unfinished {
		unfinished = 1
	}
	dst = fmt.Appendf(dst, "backup %s\nnumber %d\ntime %d\nfloor %d\n", s.Backup, s.Number, nanoseconds(s.Time), s.Floor)
	dst = fmt.Appendf(dst, "history %d\nunfinished %d\n", s.History.Nanoseconds(), unfinished)
	dst = fmt.Appendf(dst, "swept %d\nlocked %d\nnext-inode %d\n", nanoseconds(s.Swept), nanoseconds(s.Locked), s.NextInode)
	for _, r := range s.Recipients {
		dst = fmt.Appendf(dst, "recipient %s\n", r)
	}
	for i := range s.Shards {
		dst = s.Shards[i].appendText(dst)
	}
	return AppendLayer(dst, nil, s.Storage.addTo(s.Files))
}

func (sh *Shard) appendText(dst []byte) []byte {
	dst = fmt.Appendf(dst, "shard %d\n", nanoseconds(sh.Changed))
	for _, d := range sh.Dirs {
		dst = appendWord(append(dst, "member"...), d.Name)
		dst = appendNumbers(dst, int64(d.Inode))
		dst = append(dst, '\n')
	}
	for i := range sh.Layers {
		dst = appendBlock(dst, "layer", &sh.Layers[i])
		dst = append(dst, '\n')
	}
	return dst
}

func parseState(text []byte) (*State, error) {
	in := scanner{rest: text}
	s := &State{Files: Listing{}}
	s.Backup = string(in.expect("backup").word())
	s.Number = in.expect("number").upTo(LastNumber)
	s.Time = in.expect("time").time()
	s.Floor = in.expect("floor").upTo(s.Number + 1)
	s.History = time.Duration(in.expect("history").integer())
	s.Unfinished = in.expect("unfinished").upTo(1) == 1
	s.Swept = in.expect("swept").time()
	s.Locked = in.expect("locked").time()
	s.NextInode = uint64(in.expect("next-inode").integer())
	for in.nextIs("recipient") {
		s.Recipients = append(s.Recipients, string(in.word()))
	}
	last := ""
	for in.nextIs("shard") {
		s.Shards = append(s.Shards, in.shard(&last))
	}
	in.entries(s.Files)
	for path, f := range s.Files {
		if f.Dir || strings.Contains(path, "/") {
			in.fail("a directory is outside the shards")
		}
	}
	err := in.end()
	if err == nil {
		s.Storage, err = takeStorage(s.Files)
	}
	return s, err
}

// shard reads a shard. last is the name of the directory before.
func (s *scanner) shard(last *string) Shard {
	sh := Shard{Changed: s.time()}
	for s.nextIs("member") {
		d := Dir{Name: s.path()}
		d.Inode = uint64(s.integer())
		if d.Name <= *last || strings.Contains(d.Name, "/") {
			s.fail("invalid member")
		}
		*last = d.Name
		sh.Dirs = append(sh.Dirs, d)
	}
	if len(sh.Dirs) == 0 {
		s.fail("empty shard")
	}
	for s.nextIs("layer") {
		sh.Layers = append(sh.Layers, s.block())
	}
	return sh
}
