package restore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/location"
	"klogfs/internal/base/system"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// stagingDir is where a restore writes within a target. A broker refuses to start while it exists.
const stagingDir = "unfinished-restore"

// Tests wrap these to learn what a power failure would leave of a target.
var (
	syncFileSystem = system.SyncFileSystem
	syncDir        = disk.OS{}.SyncDir
)

// target is a log directory that is written.
type target struct {
	Node
	// oldCheckpoints and topicIDFiles are the files of an existing broker, by their names.
	oldCheckpoints map[string]map[naming.TopicPartition]int64
	topicIDFiles   map[string][]byte
	directoryID    string
	parts          []*part
	// shares says for each log directory of the backup whether copies can share its blocks.
	shares map[string]bool
	// needed is the room for the copies, in bytes.
	needed int64

	// What close must undo.
	unlock  func() error // an existing log directory
	created []string     // directories, the outermost first
	staged  bool
	moved   []string // from the staging directory
}

// newTargets checks that the directories can be written, but doesn't change them.
func newTargets(opts Options) (targets []*target, err error) {
	const instead = "here, restore into a running cluster, with kafka://HOST:PORT as the target"
	if err := system.RequireLinux("a restore to log directories", instead); err != nil {
		return nil, err
	}
	others := slices.DeleteFunc(location.ShowAll(opts.Backup), location.IsBucket)
	for _, node := range slices.Concat(opts.Brokers, opts.Controllers) {
		for _, other := range others {
			if err := checkApart(node.Dir, other); err != nil {
				return nil, err
			}
		}
		if err := checkTarget(node.Dir, opts.Existing); err != nil {
			return nil, err
		}
		others = append(others, node.Dir)
		targets = append(targets, &target{Node: node, directoryID: layout.NewUUID(), shares: map[string]bool{}})
	}
	return targets, nil
}

func checkApart(a, b string) error {
	realA, err1 := disk.Resolve(a)
	realB, err2 := disk.Resolve(b)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	if disk.Within(realA, realB) || disk.Within(realB, realA) {
		return fmt.Errorf("%s and %s overlap: the backup and each target need a directory of their own", a, b)
	}
	return nil
}

func checkTarget(dir string, existing bool) error {
	entries, err := os.ReadDir(dir)
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
	}
	switch real, _ := disk.Resolve(dir); { // checkApart has returned its error
	case layout.IgnoreMissing(err) != nil:
		return err
	case existing && (!has(layout.MetaPropertiesFile) || has(layout.MarkerFile)):
		return fmt.Errorf("%s is not the log directory of a broker: --into-existing needs one of its log.dirs", dir)
	case existing:
	case has(stagingDir):
		return fmt.Errorf("another restore writes to %s, or was killed: then remove everything in it", dir)
	case has("lost+found") && len(entries) == 1:
		return fmt.Errorf("%s has lost+found, and a broker doesn't start with that: restore to a new directory in it", dir)
	case logdir.IsLogDir(dir):
		return fmt.Errorf("%s is not empty, but a log directory: give the backup first, and then new or empty directories", dir)
	case len(entries) > 0:
		return fmt.Errorf("%s is not empty, it has %s: give a new or empty directory", dir, entries[0].Name())
	case logdir.Around(real) != "":
		return fmt.Errorf("%s is within the log directory %s: give a directory outside of it", dir, logdir.Around(real))
	}
	return nil
}

func (t *target) staging() string { return filepath.Join(t.Dir, stagingDir) }

// stage creates the staging directory. Only the owner can read a new target.
func (t *target) stage() error {
	var missing []string
	for dir := filepath.Clean(t.Dir); !exists(dir); dir = filepath.Dir(dir) {
		missing = append(missing, dir)
	}
	for i, dir := range slices.Backward(missing) {
		mode := fs.FileMode(0o755)
		if i == 0 {
			mode = 0o700
		}
		if err := os.Mkdir(dir, mode); err != nil {
			return err
		}
		t.created = append(t.created, dir)
	}
	err := os.Mkdir(t.staging(), 0o700)
	if err != nil {
		return err
	}
	t.staged = true
	return t.checkCase()
}

// restrict lets only the owner read a target that was empty, as in a new store. Until then, the staging directory hides the records.
func (t *target) restrict(warn func(string)) error {
	err := disk.OS{}.Restrict(t.Dir)
	if errors.Is(err, fs.ErrPermission) {
		warn(fmt.Sprintf("can't change the permissions of %s, because another user owns it", t.Dir))
		return nil
	}
	return err
}

// checkCase returns an error if two partitions would get the same directory, because the file system ignores case.
func (t *target) checkCase() error {
	if !exists(filepath.Join(t.Dir, strings.ToUpper(stagingDir))) {
		return nil
	}
	seen := map[string]*part{}
	for _, p := range t.parts {
		name := strings.ToLower(p.String())
		if other := seen[name]; other != nil {
			return fmt.Errorf("the topics %s and %s differ only in case, which the file system of %s ignores: "+
				"restore to a case-sensitive file system", other.Topic, p.Topic, t.Dir)
		}
		seen[name] = p
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// reserve adds the room for a copy of a partition to what is needed, and reports whether the copy needs no blocks of its own.
func (t *target) reserve(p *part, mayShare bool) (shared bool, err error) {
	const block, files, indexShare = 4096, 4, 200 // indexes have up to 20 bytes for 4,096
	bytes, segments := p.log.Size()
	if bytes > 0 && mayShare {
		var known bool
		if shared, known = t.shares[p.source.LogDir()]; !known {
			shared, err = p.log.CanShare(t.staging())
			t.shares[p.source.LogDir()] = shared
		}
	}
	if t.needed += int64(segments+1)*files*block + bytes/indexShare; !shared {
		t.needed += bytes
	}
	return shared || bytes == 0, err
}

// checkRoom returns an error wrapping ENOSPC unless each file system has room for all of its targets.
func checkRoom(targets []*target) error {
	needed := map[uint64]int64{}
	devices := make([]uint64, len(targets))
	for i, t := range targets {
		device, err := system.DeviceOf(t.Dir)
		if err != nil {
			return fmt.Errorf("stat %s: %w", t.Dir, err)
		}
		devices[i] = device
		needed[device] += t.needed
	}
	for i, t := range targets {
		if free, needed := (disk.OS{}).Free(t.Dir), needed[devices[i]]; free < needed {
			return fmt.Errorf("the file system of %s has %s free, but needs %s: %w", t.Dir, humanize.IBytes(uint64(free)), humanize.IBytes(uint64(needed)), unix.ENOSPC)
		}
	}
	return nil
}

// checkpoints returns the content of the checkpoint files by their names. old has the entries of other partitions.
func (t *target) checkpoints(old map[string]map[naming.TopicPartition]int64) map[string][]byte {
	files := map[string][]byte{}
	for _, name := range checkpointFiles {
		offsets := map[naming.TopicPartition]int64{}
		maps.Copy(offsets, old[name])
		for _, p := range t.parts {
			switch {
			case name == layout.RecoveryPointFile || name == layout.HighWatermarkFile:
				offsets[p.TopicPartition] = p.written.End
			case name == layout.LogStartFile:
				offsets[p.TopicPartition] = p.written.Start
			case !isInternal(p.Topic) && p.written.Cleaned:
				offsets[p.TopicPartition] = p.firstDirty()
			}
		}
		files[name] = layout.AppendOffsets(nil, offsets)
	}
	return files
}

// firstDirty returns the offset at which the cleaner of the new broker must begin.
func (p *part) firstDirty() int64 {
	cleaned, _ := p.source.Dir.Cleaned(p.origin())
	if cleaned > p.source.EndOffset() { // the log was truncated, and nothing is known to be clean
		return p.written.Start
	}
	return max(min(cleaned, p.log.LastBase(), p.written.LastBase), p.written.Start)
}

var checkpointFiles = []string{layout.RecoveryPointFile, layout.HighWatermarkFile, layout.LogStartFile, layout.CleanerFile}

// write writes some files to the staging directory, and makes everything there durable.
func (t *target) write(files map[string][]byte) error {
	for name, content := range files {
		mode := fs.FileMode(0o644)
		if name == layout.BootstrapFile {
			mode = 0o600 // it has credentials
		}
		name = filepath.Join(t.staging(), name)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, content, mode)); err != nil {
			return err
		}
	}
	return cmp.Or(t.giveToOwner(t.staging()), t.sync())
}

// giveToOwner gives a file or a tree to the owner of the target, if root writes into another user's directory. Otherwise a
// broker that runs as that user couldn't write to it.
func (t *target) giveToOwner(path string) error {
	var owner unix.Stat_t
	if err := unix.Stat(t.Dir, &owner); err != nil || os.Geteuid() != 0 || owner.Uid == 0 {
		return err
	}
	return filepath.WalkDir(path, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || name == t.staging() { // the owner must not be able to change the tree meanwhile
			return err
		}
		return os.Lchown(name, int(owner.Uid), int(owner.Gid))
	})
}

// sync syncs the whole file system, which is much faster than syncing each of many files.
func (t *target) sync() error {
	dir, err := os.Open(t.Dir)
	if err != nil {
		return err
	}
	if err = syncFileSystem(dir); err != nil {
		err = fmt.Errorf("sync %s: %w", t.Dir, err)
	}
	return errors.Join(err, dir.Close())
}

// commit moves the content of the staging directory into place, and then removes it.
func (t *target) commit() error {
	entries, err := os.ReadDir(t.staging())
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() == readyFile || e.Name() == runFile })
	for i := 0; err == nil && i < len(entries); i++ {
		to := filepath.Join(t.Dir, entries[i].Name())
		if err = os.Rename(filepath.Join(t.staging(), entries[i].Name()), to); err == nil {
			t.moved = append(t.moved, to)
		}
	}
	if err == nil {
		err = t.sync()
	}
	if err == nil {
		err = os.RemoveAll(t.staging())
	}
	if err != nil {
		return err
	}
	return syncDir(t.Dir)
}

// close releases the target. Unless the restore has succeeded, it removes what was written.
func (t *target) close(succeeded bool) (err error) {
	if !succeeded {
		err = t.undo()
	}
	if t.unlock != nil {
		err = errors.Join(err, t.unlock())
	}
	return err
}

func (t *target) undo() (err error) {
	for _, path := range t.moved {
		err = errors.Join(err, os.RemoveAll(path))
	}
	if t.staged {
		err = errors.Join(err, os.RemoveAll(t.staging()))
	}
	for _, dir := range slices.Backward(t.created) {
		err = errors.Join(err, os.Remove(dir))
	}
	return err
}
