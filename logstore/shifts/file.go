package shifts

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/fingerprint"
	"klogfs/internal/base/lasting"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// FileName is the name of a File in the directory of its partition.
const FileName = "view-history"

// markSize is the length of the file's first line, which has the mark. It is within one sector, and is overwritten in place.
const markSize = 320

// Options say where a File is.
type Options struct {
	Disk disk.FS
	// Path is where the file is saved. If it is "", the history ends with the process.
	Path string
	// InCache is set if the directory of Path may have to be created.
	InCache bool
	// Original, if it isn't "", is read if Path has no history. It is never written.
	Original string
	// Topic is the ID of the topic.
	Topic string
	// Gone reports whether the partition was deleted, so that another one may have its directory.
	Gone func() bool
	Log  *slog.Logger
}

// File is the history and the mark of a log. It saves each change before it returns. If it can't, it logs that, and
// tries again at the next call: views must stay readable on a full disk. It is safe for concurrent use.
type File struct {
	opts  Options
	found bool

	mu      sync.Mutex
	history History
	mark    Mark
	// saved is the mark on the disk, and outdated is set if the history there is.
	saved    Mark
	outdated bool
	// kept is set once the file has something that a power failure must not take.
	kept bool
	// edition is that of the newest schemas that were compared with the history.
	edition  uint64
	problems lasting.Tracker
}

// Open reads a history, or begins one. If the file is damaged, anything may have happened, so all offsets count as lost.
func Open(opts Options) *File {
	f := &File{opts: opts, outdated: true}
	for _, path := range []string{opts.Path, opts.Original} {
		mark, history, err := read(opts.Disk, path)
		switch {
		case errors.Is(err, fs.ErrNotExist), err == nil && history.Topic != opts.Topic:
			continue
		case err != nil:
			opts.Log.Warn("ignoring the history of the views, they get new inode numbers", slog.String("file", path), slog.Any("cause", err))
			history = History{Topic: opts.Topic, Losses: lossOfAll(time.Now().UnixNano())}
			mark = Mark{}
		}
		f.history = history
		f.mark = mark
		f.saved = mark
		f.found = err == nil
		f.kept = true
		f.outdated = err != nil || path != opts.Path
		return f
	}
	f.history.Topic = opts.Topic
	return f
}

func read(d disk.FS, path string) (mark Mark, history History, err error) {
	if path == "" {
		return mark, history, fs.ErrNotExist
	}
	content, err := layout.ReadRegular(d, path)
	if err != nil {
		return mark, history, err
	}
	if len(bytes.Trim(content, "\x00")) == 0 { // it was never synced
		return mark, history, fs.ErrNotExist
	}
	lines := json.NewDecoder(bytes.NewReader(content))
	if err = lines.Decode(&mark); err == nil {
		err = lines.Decode(&history)
	}
	return mark, history, err
}

// Found reports whether an earlier process has begun the history.
func (f *File) Found() bool { return f.found }

// History returns the history.
func (f *File) History() History {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.history
}

// Change changes the history.
func (f *File) Change(change func(*History)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.history)
	f.outdated = true
	f.save()
}

// Mark returns the mark.
func (f *File) Mark() Mark {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mark
}

// Move changes the mark. That is durable only if it sets a new Boot.
func (f *File) Move(change func(*Mark)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.mark)
	f.save()
}

// Lose notes that the log has lost the records from one offset up to another. It does nothing if there are none.
func (f *File) Lose(from, to int64) {
	if from >= to {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	h := &f.history
	// A read-only mount can't save the ID, so the next mount must get the same one.
	id := fingerprint.Of(h.Losses.Newest(0, math.MaxInt64), f.mark.End, int64(f.mark.Epoch), int64(f.mark.CRC))
	h.Losses = h.Losses.With(Shift{From: from, To: to, ID: int64(id)})
	h.Segments = slices.DeleteFunc(slices.Clone(h.Segments), func(s Segment) bool { return s.Next > from })
	f.mark = Mark{End: min(f.mark.End, from), Epoch: -1}
	f.outdated = true
	f.kept = true
	f.save()
}

// LoseUnmarked notes that the log has lost the records from an offset on, unless the mark will tell that. The history may
// be an older copy, like the log, and then views have shown more than it knows.
func (f *File) LoseUnmarked(from int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mark.End > from {
		return
	}
	// The same copy may come back again, so the ID can't be made from it.
	f.history.Losses = f.history.Losses.With(Shift{From: from, To: math.MaxInt64, ID: time.Now().UnixNano()})
	f.outdated = true
	f.kept = true
	f.save()
}

// Renew gives all views a number that depends on id. Use it for a log that has taken the name and the topic of another one.
func (f *File) Renew(id int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.history = History{Topic: f.opts.Topic, Losses: lossOfAll(id)}
	f.mark = Mark{}
	f.outdated = true
	f.kept = true
	f.save()
}

func lossOfAll(id int64) List { return List{}.With(Shift{To: math.MaxInt64, ID: id}) }

// save writes what has changed. The caller must hold mu.
func (f *File) save() {
	if f.opts.Path == "" || !f.outdated && f.mark == f.saved || f.opts.Gone() {
		return
	}
	newBoot := f.mark.Boot != 0 && f.mark.Boot != f.saved.Boot
	write := f.writeMark
	if f.outdated {
		write = f.writeAll
	}
	err := write(newBoot)
	f.problems.Report(f.opts.Log, slog.LevelWarn, "can't save the history of the views, their inode numbers may be wrong in the next mount", err)
	if err != nil {
		f.outdated = f.outdated || errors.Is(err, fs.ErrNotExist)
		return
	}
	f.saved = f.mark
	f.outdated = false
	f.kept = f.kept || newBoot
}

func (f *File) markLine() []byte {
	line, _ := json.Marshal(f.mark) // it has only numbers
	return fmt.Appendf(nil, "%-*s\n", markSize-1, line)
}

func (f *File) writeMark(durable bool) error {
	d := f.opts.Disk
	if durable {
		return cmp.Or(layout.WriteSynced(d, f.opts.Path, f.markLine(), 0), d.SyncDir(filepath.Dir(f.opts.Path)))
	}
	file, err := d.Edit(f.opts.Path)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(f.markLine(), 0)
	return errors.Join(err, file.Close())
}

// writeAll syncs only a file that matters, so that listing thousands of partitions doesn't wait for the disk.
func (f *File) writeAll(durable bool) error {
	h, d := &f.history, f.opts.Disk
	line, _ := json.Marshal(h) // it has only numbers and strings
	content := slices.Concat(f.markLine(), line, []byte("\n"))
	if f.opts.InCache {
		if err := d.Mkdir(filepath.Dir(f.opts.Path)); err != nil {
			return err
		}
	}
	if durable || f.kept || len(h.Removals) > 0 || h.SchemaChanges > 0 {
		return layout.ReplaceFile(d, f.opts.Path, content)
	}
	return layout.WriteFile(d, f.opts.Path, content, false)
}
