package replay

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/base/lazy"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// The files of a journal. journalFile becomes finishedFile at the end of each round.
const (
	journalFile  = "journal.json"
	finishedFile = "finished.json"
	rowsFile     = "offsets.partial"
)

// JournalVersion is the version of journalFile and rowsFile. A new one needs archives in testdata/promises.
const JournalVersion = 2

// giveUp is the advice for a journal that is damaged.
const giveUp = "to give that restore up, remove its directory; its topics keep their records and settings"

// Journal remembers how far a restore has got, so that the same command can go on. Each restore has a directory, in which
// its results stay.
type Journal struct {
	state
	// Dir exists once the restore has begun. Resumes is set if an earlier run has begun it.
	Dir     string
	Resumes bool
	// Continues is set if this run begins a later round. Until it has a plan, the topics are as the last round has left them.
	Continues bool
	// Finished is the directory of the last such restore that has finished, or "".
	Finished string

	// narrowed is the command of this run if that leaves topics out.
	narrowed string
	stateDir string
	// disk makes the changes that must survive a power failure.
	disk disk.FS
	lock io.Closer
	// mu guards state, rows and buffered while saveDuring runs. saving is held while the files are written.
	mu, saving sync.Mutex
	rows       disk.File
	buffered   []byte
}

// OpenJournal returns the journal of a command that hasn't finished, or a new one. Unless readOnly is set, it creates stateDir,
// and keeps other processes from running the command until Close.
func OpenJournal(stateDir, clusterID, command string, readOnly bool) (*Journal, error) {
	return openJournal(disk.OS{}, stateDir, clusterID, command, readOnly)
}

func openJournal(d disk.FS, stateDir, clusterID, command string, readOnly bool) (_ *Journal, err error) {
	key := journalKey(clusterID, command)
	j := &Journal{
		state:    state{ClusterID: clusterID, Command: command, Topics: map[string]*topicState{}},
		Dir:      filepath.Join(stateDir, time.Now().UTC().Format("20060102T150405.000Z")+"-"+key),
		stateDir: stateDir,
		disk:     d,
	}
	if !readOnly {
		if err = makeStateDir(d, stateDir); err == nil {
			j.lock, err = d.Lock(filepath.Join(stateDir, "."+key+".lock"))
		}
		if errors.Is(err, disk.ErrLocked) {
			return nil, errors.New("another process runs this restore: wait for it, or stop it")
		} else if err != nil {
			return nil, fmt.Errorf("%w: give a --state-dir that you can write to", err)
		}
	}
	all, err := unfinished(stateDir, "-"+key)
	if err != nil {
		return nil, errors.Join(err, j.Close())
	}
	for dir, s := range all {
		j.state, j.Dir, j.Resumes = *s, dir, true
	}
	if !j.Resumes {
		j.Finished = lastFinished(stateDir, key)
	}
	return j, nil
}

// makeStateDir durably creates a directory and its missing parents. Only their owner can read them.
func makeStateDir(d disk.FS, dir string) error {
	dir = filepath.Clean(dir)
	parent := filepath.Dir(dir)
	if _, err := d.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := makeStateDir(d, parent); err != nil {
		return err
	}
	if err := d.Mkdir(dir); err != nil {
		return err
	}
	if err := d.Restrict(dir); err != nil && !errors.Is(err, fs.ErrPermission) { // some file systems have no modes
		return err
	}
	return d.SyncDir(parent)
}

func journalKey(clusterID, command string) string {
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(clusterID+" "+command)))
}

// readableStates returns the newest state in each directory of stateDir. A damaged one is left to its own command, which reports it.
func readableStates(stateDir string) map[string]*state {
	all := map[string]*state{}
	for _, name := range []string{finishedFile, journalFile} {
		files, _ := fs.Glob(os.DirFS(stateDir), "*/"+name) // the pattern is valid
		for _, file := range files {
			dir := filepath.Join(stateDir, filepath.Dir(file))
			if s, err := readState(dir, name); err == nil {
				all[dir] = s
			}
		}
	}
	return all
}

// lastFinished returns the directory of the last restore with a key, or "". Version 1 has left only the table.
func lastFinished(stateDir, key string) (last string) {
	for _, name := range []string{finishedFile, offsetsFile} {
		files, _ := fs.Glob(os.DirFS(stateDir), "*-"+key+"/"+name) // the pattern is valid
		for _, file := range files {
			last = max(last, filepath.Join(stateDir, filepath.Dir(file)))
		}
	}
	return last
}

// unfinished returns the journals in those directories of stateDir whose names end with a suffix.
func unfinished(stateDir, suffix string) (map[string]*state, error) {
	entries, err := os.ReadDir(stateDir)
	if layout.IgnoreMissing(err) != nil {
		return nil, err
	}
	all := map[string]*state{}
	for _, e := range entries {
		if !e.IsDir() || !dirName().MatchString(e.Name()) || !strings.HasSuffix(e.Name(), suffix) {
			continue
		}
		dir := filepath.Join(stateDir, e.Name())
		s, err := readState(dir, journalFile)
		if layout.IgnoreMissing(err) != nil {
			return nil, fmt.Errorf("read the journal in %s: %w: "+giveUp, usertext.ShellPath(dir), err)
		} else if err == nil {
			all[dir] = s
		}
	}
	return all, nil
}

var dirName = lazy.Regexp(`^\d{8}T[\d.]+Z-[0-9a-f]+$`)

// HasBegun reports whether this run or an earlier one may have changed the cluster.
func (j *Journal) HasBegun() bool { return j.Resumes || j.rows != nil }

// Extents returns what the first run has selected of each partition of a topic, or nil if it didn't have the topic.
func (j *Journal) Extents(topic string) (extents []*logcopy.Extent) {
	if t := j.Topics[topic]; t != nil {
		for _, p := range t.Partitions {
			extents = append(extents, &p.Extent)
		}
	}
	return extents
}

// begin creates the files, or removes the rows that are ahead of the marks.
func (j *Journal) begin() (err error) {
	if err := j.disk.Mkdir(j.Dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if j.rows, err = j.disk.Create(filepath.Join(j.Dir, rowsFile)); err != nil {
		return err
	}
	if err := j.checkRows(); err != nil {
		return err
	}
	if err := j.rows.Truncate(j.RowBytes); err != nil {
		return err
	}
	if err := j.save(); err != nil {
		return err
	}
	return j.disk.SyncDir(filepath.Dir(j.Dir))
}

// update calls a function that changes the state, and saves it.
func (j *Journal) update(change func()) error {
	j.mu.Lock()
	change()
	j.mu.Unlock()
	return j.save()
}

// advance sets the mark of a partition, and adds the rows of the records that it has passed.
func (j *Journal) advance(p *partition, m mark, rows []row) error {
	const mostBuffered = 1 << 20
	j.mu.Lock()
	defer j.mu.Unlock()
	start := len(j.buffered)
	for _, row := range rows {
		j.buffered = row.append(j.buffered, p.Row)
	}
	j.addRowBytes(j.buffered[start:])
	p.Mark = m
	if len(j.buffered) < mostBuffered {
		return nil
	}
	return j.flush()
}

// flush writes the buffered rows. The caller must hold mu.
func (j *Journal) flush() error {
	n, err := j.rows.WriteAt(j.buffered, j.RowBytes-int64(len(j.buffered)))
	j.buffered = slices.Delete(j.buffered, 0, n)
	return err
}

// flushRows lets others read all rows.
func (j *Journal) flushRows() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.buffered) == 0 {
		return nil
	}
	return j.flush()
}

// save makes the state durable.
func (j *Journal) save() error {
	j.saving.Lock()
	defer j.saving.Unlock()
	j.mu.Lock()
	file, err := seal(&j.state)
	err = cmp.Or(err, j.flush())
	j.mu.Unlock()
	if err = cmp.Or(err, j.rows.Sync()); err != nil {
		return err
	}
	return layout.ReplaceFile(j.disk, filepath.Join(j.Dir, journalFile), file)
}

// saveDuring calls a function, and saves the state each second, and after an error.
func (j *Journal) saveDuring(ctx context.Context, f func(context.Context) error) error {
	g, ctx := errgroup.WithContext(ctx)
	ended, end := context.WithCancel(ctx)
	defer end()
	g.Go(func() error {
		err := f(ctx)
		if err == nil {
			end()
		}
		return err
	})
	g.Go(func() (err error) {
		for err == nil && timelimit.Sleep(ended, time.Second) == nil {
			err = j.save()
		}
		return err
	})
	if err := g.Wait(); err != nil {
		return errors.Join(err, j.save())
	}
	return nil
}

// Finish ends the round. From then on, the same command is a new restore, unless it calls Continue.
func (j *Journal) Finish() error {
	if err := j.save(); err != nil {
		return err
	}
	if err := j.disk.Rename(filepath.Join(j.Dir, journalFile), filepath.Join(j.Dir, finishedFile)); err != nil {
		return err
	}
	rows := j.rows
	j.rows = nil
	j.Finished = j.Dir
	return cmp.Or(rows.Close(), j.disk.SyncDir(j.Dir))
}

// discardIfUnused removes the journal unless a topic may have got records. Otherwise the same command would much later restore
// what the backup has now.
func (j *Journal) discardIfUnused() error {
	for _, t := range j.Topics {
		if t.HasBegun() || j.Round > 0 {
			return nil
		}
	}
	return os.RemoveAll(j.Dir)
}

// Close lets other processes run the command.
func (j *Journal) Close() (err error) {
	if j.rows != nil {
		err = j.rows.Close()
	}
	if j.lock != nil {
		err = errors.Join(err, j.lock.Close())
	}
	return err
}
