package replay

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
)

// row says which new offsets some records have whose old offsets follow each other.
type row struct{ old, new, count int64 }

// rowSize is the size of a row in rowsFile. It begins with partitionState.Row.
const rowSize = 32

// blockSize is how many bytes of rowsFile are verified together, so that a later round needn't read the whole file.
const blockSize = 8192 * rowSize

func (w row) append(dst []byte, id int) []byte {
	for _, n := range [...]int64{int64(id), w.old, w.new, w.count} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(n))
	}
	return dst
}

// extend adds the next row to this one, if no offset is between them.
func (w *row) extend(next row) bool {
	follows := w.old+w.count == next.old && w.new+w.count == next.new
	if follows {
		w.count += next.count
	}
	return follows
}

func addRow(rows []row, next row) []row {
	if n := len(rows); n > 0 && rows[n-1].extend(next) {
		return rows
	}
	return append(rows, next)
}

// addRowBytes counts bytes that are appended to rowsFile.
func (s *state) addRowBytes(bytes []byte) {
	for len(bytes) > 0 {
		n := min(int64(len(bytes)), blockSize-s.RowBytes%blockSize)
		s.RowSum = crc32.Update(s.RowSum, crc32.IEEETable, bytes[:n])
		s.RowBytes += n
		if s.RowBytes%blockSize == 0 {
			s.BlockSums = append(s.BlockSums, s.RowSum)
		}
		bytes = bytes[n:]
	}
}

// blocks returns the number of blocks in rowsFile. The last one may be short.
func (s *state) blocks() int64 { return (s.RowBytes + blockSize - 1) / blockSize }

// sumBefore returns the checksum of rowsFile up to a block.
func (s *state) sumBefore(block int64) uint32 {
	switch {
	case block == 0:
		return 0
	case block > int64(len(s.BlockSums)):
		return s.RowSum
	}
	return s.BlockSums[block-1]
}

// readBlock reads a block of rowsFile into a buffer of blockSize, and verifies it. No rows may be buffered.
func (j *Journal) readBlock(block int64, buf []byte) ([]byte, error) {
	buf = buf[:min(blockSize, j.RowBytes-block*blockSize)]
	n, err := j.rows.ReadAt(buf, block*blockSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if crc32.Update(j.sumBefore(block), crc32.IEEETable, buf[:n]) != j.sumBefore(block+1) {
		return nil, j.damagedRows()
	}
	return buf, nil
}

func (j *Journal) damagedRows() error {
	return fmt.Errorf("%s is damaged: %s", filepath.Join(j.Dir, rowsFile), giveUp)
}

// checkRows verifies the rows of this round. A journal of version 1 gets its BlockSums.
func (j *Journal) checkRows() error {
	buf := make([]byte, blockSize)
	for block := int64(len(j.BlockSums)); block < j.RowBytes/blockSize; block++ {
		n, err := j.rows.ReadAt(buf, block*blockSize)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		j.BlockSums = append(j.BlockSums, crc32.Update(j.sumBefore(block), crc32.IEEETable, buf[:n]))
	}
	if j.RowBytes%blockSize == 0 && j.sumBefore(j.blocks()) != j.RowSum {
		return j.damagedRows()
	}
	for block := j.RoundRow / blockSize; block < j.blocks(); block++ {
		if _, err := j.readBlock(block, buf); err != nil {
			return err
		}
	}
	return nil
}

// rowReader reads rowsFile.
type rowReader struct {
	journal  *Journal
	progress func()
	byID     map[int64]*partition
	buf      []byte
}

func (r *replay) newRowReader(parts []*partition) *rowReader {
	byID := map[int64]*partition{}
	for _, p := range parts {
		byID[int64(p.Row)] = p
	}
	return r.rowReaderOf(r.journal, byID)
}

// rowReaderOf returns a reader of the rows of some partitions, which are given by their partitionState.Row in a journal.
func (r *replay) rowReaderOf(j *Journal, byID map[int64]*partition) *rowReader {
	return &rowReader{journal: j, progress: r.progress, byID: byID, buf: make([]byte, blockSize)}
}

// placedRow is a row, with its partition and its position in rowsFile.
type placedRow struct {
	row
	p   *partition
	pos int64
}

// read appends the rows of a block, except those of topics that were deleted since.
func (in *rowReader) read(rows []placedRow, block int64) ([]placedRow, error) {
	bytes, err := in.journal.readBlock(block, in.buf)
	in.progress()
	for at := 0; at < len(bytes); at += rowSize {
		field := func(i int) int64 { return int64(binary.BigEndian.Uint64(bytes[at+8*i:])) }
		p := in.byID[field(0)]
		pos := block*blockSize + int64(at)
		if p != nil && pos >= in.journal.Topics[p.Topic].FirstRow {
			rows = append(rows, placedRow{row{field(1), field(2), field(3)}, p, pos})
		}
	}
	return rows, err
}

// eachRow calls visit with the rows from a position in rowsFile on. Those of a partition come in the order of their new
// offsets, and are as long as possible.
func (r *replay) eachRow(from int64, visit func(*partition, row)) (err error) {
	parts := r.allParts()
	in := r.newRowReader(parts)
	last := make([]row, len(parts))
	var rows []placedRow
	for block := from / blockSize; block < r.journal.blocks(); block++ {
		rows, err = in.read(rows[:0], block)
		if err != nil {
			return err
		}
		for _, next := range rows {
			previous := &last[next.p.index]
			if next.pos < from || previous.count > 0 && previous.extend(next.row) {
				continue
			}
			if previous.count > 0 {
				visit(next.p, *previous)
			}
			*previous = next.row
		}
	}
	for i, row := range last {
		if row.count > 0 {
			visit(parts[i], row)
		}
	}
	return nil
}
