package replay

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"

	"klogfs/internal/kafka/naming"
)

// offsetsFile is the table from old to new offsets.
const offsetsFile = "offsets.csv"

// table says how much of offsetsFile is complete: some bytes, which have the rows before a position in rowsFile.
type table struct {
	Bytes int64 `json:"bytes"`
	Row   int64 `json:"row"`
}

// extendTable adds the new rows to offsetsFile. If the file has lost some, it is written anew.
func (r *replay) extendTable() (err error) {
	file, err := os.OpenFile(filepath.Join(r.journal.Dir, offsetsFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, file.Close()) }()
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	t := r.journal.Table
	if size < t.Bytes {
		t = table{}
	}
	if err := file.Truncate(t.Bytes); err != nil {
		return err
	}
	if err := cmp.Or(r.writeRows(file, t), file.Sync()); err != nil {
		return err
	}
	size, err = file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	return r.journal.update(func() { r.journal.Table = table{Bytes: size, Row: r.journal.RowBytes} })
}

// writeRows writes what follows a table.
func (r *replay) writeRows(to io.Writer, t table) error {
	out := bufio.NewWriter(to)
	if t.Bytes == 0 {
		fmt.Fprintln(out, "old_topic,new_topic,partition,old_offset,new_offset,records")
	}
	err := r.eachRow(t.Row, func(p *partition, w row) {
		fmt.Fprintf(out, "%s,%s,%d,%d,%d,%d\n", p.topic.OldName, p.Topic, p.Partition, w.old, w.new, w.count)
	})
	return cmp.Or(err, out.Flush())
}

// translation finds the new offset of a commit.
type translation struct {
	Commit
	p *partition
	// old is the offset in the backup that is translated, and new the offset after the last restored record before it.
	old, new int64
	// repeats is the number of offsets by which new was moved back to a record of another producer.
	repeats int64
	// readsEarlier is as in groupState.
	readsEarlier bool
}

// isAmidReordered reports whether no offset in the cluster is after all that the group has read, and before all the rest.
func (t *translation) isAmidReordered() bool {
	return t.p.Reordered.From < t.Offset && t.Offset < t.p.Reordered.To
}

// wouldMiss reports whether the cluster has deleted records that the group could still read in the old one. It needs new.
func (t *translation) wouldMiss() bool {
	return t.new < t.p.logStart && t.Offset >= max(t.p.history().LogStart, t.p.history().Deletion.Start)
}

// translations returns the commits of each group, in the order of their partitions, without their new offsets.
func (r *replay) translations() map[string][]*translation {
	parts, groups := map[naming.TopicPartition]*partition{}, map[string][]*translation{}
	for _, p := range r.parts {
		parts[p.TopicPartition] = p
	}
	for _, c := range r.Commits {
		t := &translation{Commit: c, p: parts[c.TopicPartition]}
		t.old = min(c.Offset, t.p.source.End)
		if last := t.p.Groups[c.Group]; last != nil {
			t.readsEarlier = last.ReadsEarlier
		}
		if t.isAmidReordered() {
			t.old = t.p.Reordered.From // it then skips nothing
		}
		groups[c.Group] = append(groups[c.Group], t)
	}
	for _, commits := range groups {
		slices.SortFunc(commits, func(a, b *translation) int { return cmp.Compare(a.p.index, b.p.index) })
	}
	return groups
}

// untranslated is groupState.Old if the last translation is outdated. No log is that long.
const untranslated = math.MaxInt64

// translateQuickly sets new if that needs no rows, and reports whether it could.
func (t *translation) translateQuickly() bool {
	p := t.p
	if t.old >= p.Sequel.After {
		t.new = p.Mark.Offset
		return true
	}
	last := p.Groups[t.Group]
	if last != nil && last.Old == t.old {
		t.new = last.New
		return true
	}
	return false
}

// translateWith sets new, unless a row is after the commit. It must get the rows of the partition from the last to the first.
func (t *translation) translateWith(w row) bool {
	// Records that were gone from the backup before they were noted have no row. They are just before the next one.
	found := t.old > w.old || t.old == w.old && t.p.Shrunk
	if found {
		t.new = w.new + min(t.old-w.old, w.count)
	}
	return found
}

// translate returns the translations with their new offsets. It reads the rows backwards, because most groups are near the end.
func (r *replay) translate() (_ map[string][]*translation, err error) {
	groups := r.translations()
	waiting := map[*partition][]*translation{}
	for _, commits := range groups {
		for _, t := range commits {
			if !t.translateQuickly() {
				t.new = t.p.Origin
				waiting[t.p] = append(waiting[t.p], t)
			}
		}
	}
	for _, commits := range waiting {
		slices.SortFunc(commits, func(a, b *translation) int { return cmp.Compare(b.old, a.old) })
	}
	in := r.newRowReader(r.parts)
	var rows []placedRow
	for block := r.journal.blocks() - 1; block >= 0 && len(waiting) > 0; block-- {
		rows, err = in.read(rows[:0], block)
		if err != nil {
			return nil, err
		}
		for _, w := range slices.Backward(rows) {
			commits := waiting[w.p]
			for len(commits) > 0 && commits[0].translateWith(w.row) {
				commits = commits[1:]
				waiting[w.p] = commits
			}
			if len(commits) == 0 {
				delete(waiting, w.p)
			}
		}
	}
	return groups, nil
}
