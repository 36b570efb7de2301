package replay

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"klogfs/logstore/layout"
)

// offsetsFile is the table from old to new offsets.
const offsetsFile = "offsets.csv"

// row says which new offsets some records have whose old offsets follow each other.
type row struct{ old, new, count int64 }

// rowSize is the size of a row in rowsFile. It begins with partition.index.
const rowSize = 32

func (w row) append(dst []byte, index int) []byte {
	for _, n := range [...]int64{int64(index), w.old, w.new, w.count} {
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

// eachRow calls visit with the rows in the journal. Those of a partition come in order, and are as long as possible.
func (r *replay) eachRow(visit func(*partition, row)) error {
	if err := r.journal.checkRows(); err != nil { // they may have been on disk for hours
		return err
	}
	last := make([]row, len(r.parts))
	in := bufio.NewReader(io.NewSectionReader(r.journal.rows, 0, r.journal.RowBytes))
	var b [rowSize]byte
	field := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	for pos := int64(0); pos < r.journal.RowBytes; pos += rowSize {
		if _, err := io.ReadFull(in, b[:]); err != nil {
			return fmt.Errorf("read %s: %w", r.journal.rows.Name(), err)
		}
		r.progress()
		i, next := field(0), row{field(1), field(2), field(3)}
		switch {
		case pos < r.parts[i].topic.FirstRow, last[i].count > 0 && last[i].extend(next):
			continue
		case last[i].count > 0:
			visit(r.parts[i], last[i])
		}
		last[i] = next
	}
	for i, row := range last {
		if row.count > 0 {
			visit(r.parts[i], row)
		}
	}
	return nil
}

// translation finds the new offset of a commit.
type translation struct {
	Commit
	p *partition
	// new is the offset after the last restored record that the group has read.
	new int64
}

// translations returns the commits of each group, in the order of their partitions, without their new offsets.
func (r *replay) translations() map[string][]*translation {
	parts, groups := map[layout.TopicPartition]*partition{}, map[string][]*translation{}
	for _, p := range r.parts {
		parts[p.TopicPartition] = p
	}
	for _, c := range r.Commits {
		groups[c.Group] = append(groups[c.Group], &translation{Commit: c, p: parts[c.TopicPartition]})
	}
	for _, commits := range groups {
		slices.SortFunc(commits, func(a, b *translation) int { return cmp.Compare(a.p.index, b.p.index) })
	}
	return groups
}

// translate writes offsetsFile, and returns the translations with their new offsets.
func (r *replay) translate() (map[string][]*translation, error) {
	// ahead has the commits of each partition that are after the rows so far, in order, and ends the new offset after these rows.
	groups, ahead, ends := r.translations(), make([][]*translation, len(r.parts)), make([]int64, len(r.parts))
	all := slices.Concat(slices.Collect(maps.Values(groups))...)
	slices.SortFunc(all, func(a, b *translation) int { return cmp.Compare(a.Offset, b.Offset) })
	for _, t := range all {
		ahead[t.p.index], ends[t.p.index] = append(ahead[t.p.index], t), t.p.Start
	}
	file, err := os.Create(filepath.Join(r.journal.Dir, offsetsFile))
	if err != nil {
		return nil, err
	}
	out := bufio.NewWriter(file)
	fmt.Fprintln(out, "old_topic,new_topic,partition,old_offset,new_offset,records")
	err = r.eachRow(func(p *partition, w row) {
		fmt.Fprintf(out, "%s,%s,%d,%d,%d,%d\n", p.topic.OldName, p.Topic, p.Partition, w.old, w.new, w.count)
		for i := p.index; len(ahead[i]) > 0 && ahead[i][0].Offset < w.old+w.count; ahead[i] = ahead[i][1:] {
			if t := ahead[i][0]; t.Offset > w.old {
				t.new = w.new + t.Offset - w.old
			} else {
				t.new = ends[i]
			}
		}
		ends[p.index] = w.new + w.count
	})
	for i, rest := range ahead {
		for _, t := range rest {
			t.new = ends[i]
		}
	}
	return groups, cmp.Or(err, out.Flush(), file.Sync(), file.Close())
}
