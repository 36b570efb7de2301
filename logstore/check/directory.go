package check

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"klogfs/internal/base/location"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// uploadFile is where a mirror in a bucket notes the directory that it was uploaded from.
const uploadFile = "klogfs-upload.txt"

// directory is a log directory.
type directory struct {
	*logdir.Dir
	disk disk.FS
	// own is set if the directory belongs to klogfs, whose start repairs more than a broker's.
	own    bool
	mirror bool
	files  []disk.Info
	topics map[string]layout.Topic // in layout.MarkerFile
	// used is set if another process has used the directory since the check began.
	used atomic.Bool
}

func newDirectories(d disk.FS, paths []string) ([]*directory, error) {
	var dirs []*directory
	for _, path := range paths {
		path, err := location.Abs(path)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(dirs, func(d *directory) bool { return d.Path == path }) {
			return nil, config.Invalidf("log directory %s is given twice", location.Show(path))
		}
		dirs = append(dirs, &directory{Dir: &logdir.Dir{Path: path}, disk: d})
	}
	return dirs, nil
}

// read reads the files of the directory itself. It lists the partitions after the checkpoints and before the
// topics, so that a topic that is deleted meanwhile doesn't look like damage. A topic that is created meanwhile
// does, until recheck finds its partitions.
func (d *directory) read(log *slog.Logger) error {
	kind, err := logdir.Identify(d.disk, d.Path)
	if err != nil {
		return err
	}
	d.own, d.mirror = kind == logdir.Own || kind == logdir.Mirror, kind == logdir.Mirror
	d.inUse() // remembers a process that stops during the check
	d.Dir = logdir.New(d.disk, log, d.Path)
	d.Mirror = d.mirror
	if err := d.ReadCheckpoints(func(string, error) {}); err != nil { // fileProblem returns errors of the files
		return err
	}
	_ = d.ReadID() // fileProblem returns the error
	if d.files, err = d.disk.List(d.Path); err != nil {
		return err
	}
	d.topics = nil
	file, _ := layout.ReadRegular(d.disk, filepath.Join(d.Path, layout.MarkerFile)) // fileProblem returns the error
	if m, err := layout.ParseStoreMetadata(file); err == nil {
		d.topics = m.Topics
	}
	return nil
}

// partitions returns the partitions in the directory, except leftovers and those that are being deleted.
func (d *directory) partitions() []naming.TopicPartition {
	var all []naming.TopicPartition
	for _, info := range d.files {
		tp, err := layout.ParseTopicPartition(info.Name)
		topic := d.topics[tp.Topic]
		if err == nil && info.Kind == disk.KindDir && !topic.IsDeleting(tp.Partition) && !d.isLeftover(tp, info) && !d.isUnfinished(tp) {
			all = append(all, tp)
		}
	}
	return all
}

// isLeftover reports whether an entry is the directory of a partition that the next start ignores. An interrupted
// creation of a topic leaves such directories (Store.partitionIn).
func (d *directory) isLeftover(tp naming.TopicPartition, info disk.Info) bool {
	topic, known := d.topics[tp.Topic]
	elsewhere := int(tp.Partition) < len(topic.Dirs) && topic.Dirs[tp.Partition] != d.ID
	return d.own && (!known || elsewhere) && !logdir.HoldsLog(d.disk, d.Path, info)
}

// isUnfinished reports whether a partition is being created, or was when its store was killed.
func (d *directory) isUnfinished(tp naming.TopicPartition) bool {
	if topic := d.topics[tp.Topic]; !topic.IsCreating(tp.Partition) {
		return false
	}
	log, err := d.disk.Stat(filepath.Join(d.Path, tp.String(), layout.SegmentFile(0, layout.SuffixLog)))
	return err == nil && log.Size == 0 || !logdir.HoldsLog(d.disk, d.Path, disk.Info{Name: tp.String(), Kind: disk.KindDir})
}

// inUse reports whether a writer of the directory has held its lock since the check began. The state of a bucket
// doesn't change while it is read.
func (d *directory) inUse() bool {
	if !d.used.Load() && !inbucket.Is(d.disk, d.Path) {
		locked, err := logdir.HasLock(d.disk, d.Path)
		if locked || err != nil {
			d.used.Store(true)
		}
	}
	return d.used.Load()
}

// crashed reports whether the last process that wrote to the directory was killed. Then the next
// start reads each log from its recovery point on. A copy of a directory in use looks the same.
func (d *directory) crashed() bool { return !d.Clean.Load() && !d.inUse() }

// checkDirectory checks the files of the directory itself.
func (p *pass) checkDirectory(d *directory) {
	report := func(name, problem, recovery string, damage bool) {
		p.found <- Finding{LogDir: d.Path, File: name, Segment: -1, Position: -1, Problem: problem, Recovery: recovery, Damage: damage}
	}
	for _, info := range d.files {
		if problem, recovery, damage := d.problem(info); problem != "" {
			report(info.Name, problem, recovery, damage)
		}
	}
	if !hasFile(d.files, layout.MetaPropertiesFile) {
		report(layout.MetaPropertiesFile, "the file is missing", recoverNoStart, false)
	}
}

func hasFile(files []disk.Info, name string) bool {
	return slices.ContainsFunc(files, func(i disk.Info) bool { return i.Name == name })
}

// problem returns what is wrong with an entry of the directory, "" for nothing.
func (d *directory) problem(info disk.Info) (problem, recovery string, damage bool) {
	tp, err := layout.ParseTopicPartition(info.Name)
	_, aside := layout.ParseAsideName(info.Name)
	switch {
	case d.mirror && (aside || info.Name == layout.MirrorStatusFile || info.Name == layout.DeletedRecordsFile):
		return "", "", false
	case d.mirror && info.Name == uploadFile:
		return "", "", false
	case info.Kind == disk.KindDir && err == nil && d.isUnfinished(tp):
		return "the creation of the partition has not ended", recoverRemove, false
	case info.Kind == disk.KindDir && err == nil && d.isLeftover(tp, info):
		return "it contains no log and is not a partition of the store", recoverIgnore, false
	case info.Kind == disk.KindDir && err == nil, info.Name == logdir.LockFile:
		return "", "", false
	case info.Kind == disk.KindFile && strings.HasSuffix(info.Name, layout.SuffixTemp):
		return "", "", false // it is being written, and will be renamed
	case info.Kind == disk.KindDir && layout.IsDeletedName(info.Name):
		return "a deleted partition", recoverRemove, false
	case isRootFile(info.Name) && info.Kind != disk.KindFile:
		return layout.ErrNotRegular.Error(), recoverNoStart, true
	case isRootFile(info.Name):
		problem, recovery := d.fileProblem(info.Name)
		// klogfs rebuilds all checkpoints except the log start offsets.
		rebuilt := d.own && recovery == recoverFile && info.Name != layout.LogStartFile
		return problem, recovery, problem != "" && !rebuilt
	case info.Kind == disk.KindDir:
		return "not a topic-partition", recoverIgnore, false
	}
	return "unknown file", recoverIgnore, false
}

// isRootFile reports whether a name is that of a file of a log directory itself.
func isRootFile(name string) bool {
	switch name {
	case layout.MetaPropertiesFile, layout.MarkerFile, layout.BootstrapFile, layout.CleanShutdownFile, layout.MirrorFile, layout.ClusterFile,
		layout.ProducersFile, layout.SchemaIDsFile:
		return true
	}
	return strings.HasSuffix(name, "-checkpoint")
}

// fileProblem returns what is wrong with the content of a file of the directory, "" for nothing.
func (d *directory) fileProblem(name string) (problem, recovery string) {
	path := filepath.Join(d.Path, name)
	if name == layout.BootstrapFile {
		problem, _, err := snapshotProblem(d.disk, path)
		if layout.IgnoreMissing(err) != nil {
			problem = err.Error()
		}
		return problem, recoverNoStart
	}
	file, err := layout.ReadFile(d.disk, path)
	recovery = "the log directory can't be opened"
	switch {
	case errors.Is(err, fs.ErrNotExist), name == layout.CleanShutdownFile: // whose content doesn't matter
		return "", ""
	case err != nil:
	case strings.HasSuffix(name, "-checkpoint"):
		_, err = layout.ParseOffsets(file)
		recovery = recoverFile
	case name == layout.MarkerFile:
		_, err = layout.ParseStoreMetadata(file)
	case name == layout.MirrorFile:
		_, err = layout.ParseMirror(file)
	case name == layout.ClusterFile, name == layout.ProducersFile:
		err, recovery = json.Unmarshal(file, &struct{}{}), recoverFile
	case name == layout.SchemaIDsFile:
		_, err = layout.ParseHighestSchemaID(file)
		recovery = "klogfs serve can't register schemas"
	case layout.Property(file, "version=") == "":
		err = errors.New("it has no version")
	}
	if err != nil {
		problem = err.Error()
	}
	return problem, recovery
}
