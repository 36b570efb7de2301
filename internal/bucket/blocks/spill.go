package blocks

import (
	"errors"
	"log/slog"
	"os"

	"klogfs/internal/base/system"
	"klogfs/internal/bucket/format"
)

// mostSpilled limits the number of blocks in a spill, and so the memory for finding them.
const mostSpilled = 1 << 17

// A spill is a ring of stored blocks in a temporary file without a name.
//
// A restore reads one partition after the other, so it comes back to a shared block only after all others of that partition.
// A search of many partitions has begun a block of each. Neither fits into the memory.
//
// Reader.mu guards it. Its blocks are read without that lock, and verified again.
type spill struct {
	// dir is "" if the spill takes no more blocks.
	dir   string
	limit int64
	log   *slog.Logger
	file  *os.File
	// Positions only grow. They are taken modulo limit for the file.
	end       int64
	positions map[format.Block]int64
	order     []format.Block
}

func newSpill(dir string, limit int64, log *slog.Logger) *spill {
	return &spill{dir: dir, limit: limit, log: log, positions: map[format.Block]int64{}}
}

func (s *spill) has(b format.Block) bool {
	_, found := s.positions[b]
	return found
}

// find returns where a block is, or a nil file.
func (s *spill) find(b format.Block) (*os.File, int64) {
	position, found := s.positions[b]
	if !found {
		return nil, 0
	}
	return s.file, position % s.limit
}

// add writes a block over the oldest ones.
func (s *spill) add(b format.Block, stored []byte) {
	if s.dir == "" || b.Length > s.limit || s.has(b) {
		return
	}
	if room := s.limit - s.end%s.limit; room < b.Length {
		s.end += room
	}
	position := s.end
	s.end += b.Length
	for len(s.order) >= mostSpilled || len(s.order) > 0 && s.positions[s.order[0]] < s.end-s.limit {
		delete(s.positions, s.order[0])
		s.order = s.order[1:]
	}
	if err := s.write(stored, position%s.limit); err != nil {
		err = errors.Join(err, s.close())
		s.log.Warn("can't cache blocks in a temporary file, so some may be downloaded again: set TMPDIR", slog.Any("cause", err))
		return
	}
	s.positions[b] = position
	s.order = append(s.order, b)
}

func (s *spill) write(stored []byte, position int64) error {
	if s.file == nil {
		file, err := system.CreateUnlinked(s.dir, "klogfs-blocks-")
		if err != nil {
			return err
		}
		s.file = file
	}
	_, err := s.file.WriteAt(stored, position)
	return err
}

func (s *spill) close() error {
	file := s.file
	*s = spill{log: s.log}
	if file == nil {
		return nil
	}
	return file.Close()
}
