// Package follow prints the records of a partition in a mount as they arrive, also across restarts of the mount.
//
// It isn't built on package search, as klogfs cat --follow is. A search reads a mount through its hidden files, and so refuses
// another tree.Version. But a follower outlives upgrades: the next mount may be of any release. So it reads the mount's own
// text, through the files that the manual promises and tree.StableEndFile, and parses only the fields that it needs.
// A search would also replace only the reading of ranges. Most of this package waits for the mount, and checks that the log
// is still the one whose records were printed.
package follow

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/tree"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// Values of Options.From, as in Kafka's protocol.
const (
	Latest   = -1
	Earliest = -2
)

// Options say what Run prints.
type Options struct {
	// From is the first offset, Earliest or Latest. Since is a time in milliseconds since 1970 to start at instead, or nil.
	From  int64
	Since *int64
	// Times, if not nil, leaves out the records with other timestamps, and ends Run.
	Times  *Times
	Format format.Format
	Out    io.Writer
	// Report is called with each message for the user.
	Report func(format string, a ...any)
	// IsUnread reports whether nobody reads Out any more.
	IsUnread func() bool
}

// Run prints the records of a partition once and in order, until ctx ends or the clock reaches Times.Until.
// While nothing is mounted on point, it waits, but after Times.Until only for mountGrace.
// A call that waits for the mount, which may be recovering, doesn't end with ctx.
func Run(ctx context.Context, point string, tp naming.TopicPartition, opts Options) error {
	f := &follower{point: point, tp: tp, Options: opts, span: followSpan}
	if err := f.begin(ctx); err != nil {
		return err
	}
	return f.run(ctx)
}

// seek finds the first offset to print.
func (f *follower) seek() (err error) {
	if err := f.identify(); err != nil {
		return fmt.Errorf("%s is not a partition in a klogfs mount: %w", f.path(), err)
	}
	switch {
	case f.Since != nil:
		return f.seekTime(*f.Since)
	case f.From == Latest:
		return f.seekEnd()
	case f.From == Earliest:
		f.next, err = f.logStart()
		return err
	}
	return f.seekOffset(f.From)
}

// seekOffset starts at an offset. If the log doesn't have it yet, it prints a message.
func (f *follower) seekOffset(offset int64) error {
	end, err := f.logEnd()
	if err == nil && end < offset {
		f.Report("%s ends at offset %d: waiting for offset %d", f.tp, end, offset)
	}
	f.next = offset
	return err
}

// seekEnd starts at the log end offset.
func (f *follower) seekEnd() error {
	last, err := f.latest()
	if err != nil {
		return err
	}
	start, err := f.logStart()
	if err != nil {
		return err
	}
	f.next = max(start, last+1)
	f.printed = f.next
	f.last, err = f.record(last)
	return err
}

// seekTime starts at the first record at or after a time, or else at the log end offset.
func (f *follower) seekTime(ms int64) error {
	if err := f.seekEnd(); err != nil {
		return err
	}
	offset, err := tree.OffsetForTime(f.path(), ms)
	if errors.Is(err, layout.ErrNoRecord) {
		return nil
	}
	// The records of an open transaction may be late enough, too.
	f.next = min(offset, f.next)
	f.printed = 0
	f.last = printedRecord{}
	return err
}

// begin waits until the store is mounted and finds the first offset to print.
func (f *follower) begin(ctx context.Context) error {
	err := f.seek()
	if f.unmounted(err) {
		f.Report("no store is mounted on %s: waiting for it", f.point)
	}
	for f.unmounted(err) && ctx.Err() == nil && !f.IsUnread() {
		overdue := f.checkOverdue(err)
		if overdue != nil {
			return overdue
		}
		_ = timelimit.Sleep(ctx, followPoll)
		err = f.seek()
	}
	if f.unmounted(err) {
		return nil // run returns at once
	}
	return err
}

// unmounted reports whether err was returned because the store is not mounted. If there is
// a directory for the partition outside a mount, the path is wrong, and the result is false.
func (f *follower) unmounted(err error) bool {
	if tree.HasEnded(err) {
		return true
	}
	_, mounted := os.Stat(filepath.Join(f.point, tree.StatusFile))
	_, found := os.Stat(f.path())
	return errors.Is(err, os.ErrNotExist) && mounted != nil && found != nil
}

// run prints records until the context is canceled or a permanent error occurs.
func (f *follower) run(ctx context.Context) error {
	newest := time.Now() // when the last record came
	for away := false; ctx.Err() == nil; {
		printed, err := f.step()
		if !away && errors.Is(err, syscall.ETIMEDOUT) {
			f.Report("the cluster doesn't answer for %s: waiting for it", f.tp)
		}
		away = errors.Is(err, syscall.ETIMEDOUT)
		if err != nil && !f.isTemporary(err) {
			switch {
			case errors.Is(err, os.ErrNotExist):
				err = errors.New("the topic was deleted")
			case errors.Is(err, syscall.EIO):
				err = f.explainEIO(err)
			}
			return fmt.Errorf("follow %s at offset %d: %w", f.tp, f.next, err)
		}
		if f.isDone || f.IsUnread() {
			return nil
		}
		overdue := f.checkOverdue(err)
		if overdue != nil {
			return overdue
		}
		if printed {
			newest = time.Now()
		} else {
			_ = timelimit.Sleep(ctx, min(max(time.Since(newest)/50, followPoll), mostFollowPoll))
		}
	}
	return nil
}

// explainEIO says why the next record can't be read. If its JSON can be, it only lacks its schema.
func (f *follower) explainEIO(err error) error {
	var record struct{ Decoded struct{ Error string } }
	isWhole := (f.Format == format.Decoded || f.Format == format.Rows) && tree.ReadJSON(f.recordPath(f.next), &record) == nil
	if isWhole && record.Decoded.Error != "" && f.Format == format.Rows {
		return fmt.Errorf("it can't be decoded: %s: continue with --from %d if the schemas can be read again; otherwise mount with --on-corrupt skip",
			usertext.Escape(record.Decoded.Error), f.next)
	}
	if isWhole && record.Decoded.Error != "" {
		return fmt.Errorf("it can't be decoded now: %s: when the schemas can be read again, continue with --from %d",
			usertext.Escape(record.Decoded.Error), f.next)
	}
	return fmt.Errorf("%w: records are damaged: use klogfs check to see where, or mount with --on-corrupt=skip to skip them", err)
}

const (
	// followPoll is how long to wait for new records before the next look. It grows to mostFollowPoll while
	// none come, so that a follower needs little CPU time.
	followPoll, mostFollowPoll = 50 * time.Millisecond, 250 * time.Millisecond
	// A range that is read at a time has at most followSpan offsets and, unless one record
	// is larger, followBytes of text. The text is held in memory.
	followSpan  = 10_000
	followBytes = 4 << 20
	// followRetries is how many reads in a row may fail before the records count as damaged.
	followRetries = 30
)

// follower prints the records of a partition. It reads ranges of offsets from the mount, and
// prints a range only after it has read all of it. So it knows the next offset even if the
// mount disappears while it reads.
type follower struct {
	point string
	tp    naming.TopicPartition
	Options

	next    int64 // the first offset to print
	printed int64 // the offset after the last one that was printed or skipped
	span    int64 // the number of offsets to read at a time
	// topicID and dir identify the log. dir is nil after the store was unmounted.
	topicID string
	dir     os.FileInfo
	last    printedRecord // the last record before next
	failed  int           // failed reads since the last successful one
	// final is the last offset when the clock had reached Times.Until, or nil. isDone is set when all up to it is printed.
	final  *int64
	isDone bool
	// overdueSince is when the mount was first missed after Times.Until, or zero.
	overdueSince time.Time
}

// printedRecord identifies a record that was printed or skipped. After a crash, its offset
// may belong to another record.
type printedRecord struct {
	offset int64
	sum    [sha256.Size]byte // of the record as JSON
}

// errLogReplaced is returned when the partition has another log than before.
var errLogReplaced = errors.New("the log was replaced by another one")

// step prints the next range, if there is one.
func (f *follower) step() (printed bool, err error) {
	same, err := f.sameDir()
	if err == nil && !same {
		err = f.identify()
	}
	if err != nil {
		return false, err
	}
	last, err := f.lastToPrint()
	if err != nil {
		return false, err
	}
	if last < f.next {
		f.failed = 0
		f.isDone = f.final != nil
		return false, nil
	}
	text, end, err := f.readSelected(min(last+1, f.next+f.span))
	if err != nil {
		return false, err
	}
	if same, err := f.sameDir(); err != nil || !same {
		return false, err // the text may come from another log
	}
	err = f.print(text, end)
	return err == nil, err
}

// print prints text, which has the records from next up to end. If some of them were
// deleted, it prints nothing and continues at the log start offset.
func (f *follower) print(text []byte, end int64) error {
	if err := f.confirm(); err != nil {
		return err
	}
	last, err := f.record(end - 1)
	if err != nil {
		return err
	}
	start, err := f.logStart()
	if err != nil {
		return err
	}
	if start > f.next {
		f.Report("%s: offsets %d to %d were deleted before they were printed", f.tp, f.next, start-1)
		f.next, f.printed = start, start
		return nil // the text may contain deleted records
	}
	if _, err := f.Out.Write(text); err != nil {
		return fmt.Errorf("%w: %w", errOutput, err)
	}
	f.next, f.printed, f.failed, f.span = end, end, 0, min(2*f.span, followSpan)
	if last != (printedRecord{}) {
		f.last = last
	}
	return nil
}

// errOutput is returned when writing the records fails.
var errOutput = errors.New("write to standard output")

// read returns the text of the records from next up to end, and end. If the text is too
// long, it returns an earlier end.
func (f *follower) read(end int64, in format.Format) ([]byte, int64, error) {
	for {
		name := f.rangePath(f.next, end, in)
		info, err := os.Stat(name)
		if err != nil {
			return nil, 0, err
		}
		if info.Size() > followBytes && end > f.next+1 {
			end = f.next + (end-f.next)/2
			continue
		}
		text, err := tree.ReadFile(name)
		return text, end, err
	}
}

// rangePath returns the path of the file with the records from an offset up to another.
func (f *follower) rangePath(from, to int64, in format.Format) string {
	return f.path("offset", fmt.Sprintf("%d..%d%s", from, to, in.Suffix()))
}

// record identifies the record at an offset. It returns the zero value if the
// record was deleted, compacted away or damaged.
func (f *follower) record(offset int64) (printedRecord, error) {
	text, err := tree.ReadFile(f.recordPath(offset))
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.EIO) {
		return printedRecord{}, nil
	}
	text, _, _ = bytes.Cut(text, []byte(`,"decoded":{`)) // that changes when a missing schema appears
	return printedRecord{offset, sha256.Sum256(text)}, err
}

func (f *follower) recordPath(offset int64) string {
	return f.path("offset", fmt.Sprintf("%d.json", offset))
}

// isTemporary reports whether to try again after an error: the store is unmounted, or it was
// unmounted during a read. If reads from a mounted store keep failing, records are damaged.
func (f *follower) isTemporary(err error) bool {
	switch {
	case errors.Is(err, errOutput), errors.Is(err, errLogReplaced):
		return false
	case tree.HasEnded(err):
		f.dir = nil
		return true
	case errors.Is(err, syscall.ETIMEDOUT): // a cluster is away
		return true
	case errors.Is(err, os.ErrNotExist):
		f.dir = nil
		_, mounted := os.Stat(filepath.Join(f.point, tree.StatusFile))
		_, gone := os.Stat(f.path())
		return mounted != nil || gone == nil // else the topic was deleted
	case errors.Is(err, syscall.EIO):
		f.failed++
		f.span = max(f.span/2, 1) // print all records before the damaged one
		return f.failed < followRetries
	}
	return false
}

// identify returns an error if the log is not the one whose records were printed. Another
// store or an older copy may be mounted now, or the topic may have been created again.
func (f *follower) identify() error {
	dir, err := os.Stat(f.path())
	if err != nil {
		return err
	}
	var topic struct {
		ID string `json:"topicId"`
	}
	if err := tree.ReadJSON(filepath.Join(f.point, tree.TopicsDir, f.tp.Topic, tree.StatusFile), &topic); err != nil {
		return err
	}
	end, err := f.logEnd()
	switch {
	case err != nil:
		return err
	case f.topicID != "" && topic.ID != f.topicID:
		return fmt.Errorf("%w: its topic ID is %s", errLogReplaced, topic.ID)
	case end < f.printed:
		return fmt.Errorf("the log has lost offsets %d to %d, which were already printed or skipped: continue with --from %d", end, f.printed-1, end)
	}
	f.topicID, f.dir = topic.ID, dir
	return f.confirm()
}

// logEnd returns the log end offset. It waits until the log is recovered, because the status has a lower offset before that.
func (f *follower) logEnd() (int64, error) {
	var st struct {
		LogEndOffset int64 `json:"logEndOffset"`
	}
	_, err := f.logStart() // this waits
	err = cmp.Or(err, tree.ReadJSON(f.path(tree.StatusFile), &st))
	return st.LogEndOffset, err
}

// sameDir reports whether the partition's directory is the one that was identified. A new
// mount may use the same inode numbers, but its directories have another time.
func (f *follower) sameDir() (bool, error) {
	dir, err := os.Stat(f.path())
	return err == nil && f.dir != nil && os.SameFile(f.dir, dir) && f.dir.ModTime().Equal(dir.ModTime()), err
}

// confirm returns an error if the last printed record was replaced by another one. This
// happens when a broker truncates its replica. The record may have been deleted.
func (f *follower) confirm() error {
	if f.last == (printedRecord{}) {
		return nil
	}
	now, err := f.record(f.last.offset)
	if err != nil {
		return err
	}
	if now != (printedRecord{}) && now != f.last {
		return fmt.Errorf("%w: offset %d, which was already printed, has another record now", errLogReplaced, f.last.offset)
	}
	return nil
}

// latest returns the offset of the last record before any open transaction. It returns −1 if the log has no such record.
func (f *follower) latest() (int64, error) {
	target, err := os.Readlink(f.path("offset", "latest"))
	if errors.Is(err, os.ErrNotExist) {
		_, err = os.Stat(f.path("offset")) // fails if the store is unmounted
		return -1, err
	}
	if err != nil {
		return 0, err
	}
	last, err := strconv.ParseInt(target, 10, 64)
	if err != nil {
		return 0, err
	}
	end, err := tree.ReadNumber(f.path(tree.StableEndFile))
	if errors.Is(err, os.ErrNotExist) { // the mount passes no open transaction, unless it has just ended
		_, err = os.Stat(f.path("offset"))
		return last, err
	}
	return min(last, end-1), err
}

func (f *follower) logStart() (int64, error) { return tree.ReadNumber(f.path(tree.LogStartFile)) }

// path returns the path of a file of the partition.
func (f *follower) path(elem ...string) string {
	return filepath.Join(f.point, f.tp.String(), filepath.Join(elem...))
}
