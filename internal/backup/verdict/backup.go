package verdict

import (
	"maps"
	"path/filepath"
	"slices"

	"klogfs/internal/base/location"
	"klogfs/internal/logstore/inventory"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// backup is some log directories as they were when they were opened.
type backup struct {
	disk  disk.FS
	store *logstore.Store
	kind  Kind
	// flags is Options.SourceFlags, and only is Options.Topics.
	flags string
	only  source.Topics
	// clusterIDs has the IDs of the directories, sorted. Each directory of a store has its own.
	clusterIDs []string
	// nodes is the number of brokers whose disks the directories are.
	nodes  int
	topics map[string]*inventory.Topic
	// groupsTopic is __consumer_offsets, even if that isn't selected. It may be nil.
	groupsTopic *inventory.Topic
	// logs includes those that describe other topics, even if they aren't selected.
	logs   []*partition.Log
	groups map[string]map[layout.TopicPartition]int64
	// mirror is nil unless the directory has the files of a mirror.
	mirror *mirrorFiles
	// whyAgeless is the reason if the age is unknown.
	whyAgeless string
	findings
}

func openBackup(dirs []string, opts Options) (*backup, error) {
	if err := RequireOneBackup(opts.Disk, dirs); err != nil {
		return nil, err
	}
	b := &backup{disk: opts.Disk, flags: opts.SourceFlags, only: opts.Topics}
	if err := b.identify(dirs); err != nil { // first, so that the logs have all that a mirror's status promises
		return nil, err
	}
	opening := logstore.Options{Disk: opts.Disk, ReadOnly: true, MustExist: true, ByHand: true}
	if opts.Logs != nil {
		opening.Topics = DescribesOthers
	} else if len(b.only) > 0 {
		opening.Topics = b.needs
	}
	store, err := logstore.Open(dirs, opening)
	if err != nil {
		return nil, err
	}
	b.store = store
	if err := b.read(opts.Logs); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

func (b *backup) close() { _ = b.store.Close() } // it was only read

// identify finds the kind of the backup, and where it is from.
func (b *backup) identify(dirs []string) error {
	kind, err := logdir.Identify(b.disk, dirs[0])
	if err != nil {
		return err
	}
	switch kind {
	case logdir.Mirror:
		b.kind = Mirror
		b.mirror, err = readMirrorFiles(b.disk, dirs[0])
		if err != nil {
			return err
		}
		b.clusterIDs = []string{b.mirror.ClusterID}
	case logdir.Own:
		b.kind = Store
		b.readProperties(dirs)
	default:
		b.kind = Logs
		b.readProperties(dirs)
		if b.nodes > 0 {
			b.kind = Broker
		}
	}
	if wasSetAside(b.disk, dirs[0]) {
		b.kind = SetAside
	}
	return nil
}

func wasSetAside(d disk.FS, dir string) bool {
	path, _ := location.Abs(dir) // the store reports the error
	_, hasName := layout.ParseAsideName(filepath.Base(path))
	return hasName || hasDeletedRecords(d, dir)
}

// hasDeletedRecords reports whether a directory has records that the cluster has deleted early.
func hasDeletedRecords(d disk.FS, dir string) bool {
	_, err := d.Stat(filepath.Join(dir, layout.DeletedRecordsFile))
	return err == nil
}

func (b *backup) readProperties(dirs []string) {
	nodes := map[string]bool{}
	for _, dir := range dirs {
		file, err := layout.ReadFile(b.disk, filepath.Join(dir, layout.MetaPropertiesFile))
		if err != nil {
			continue // the check of the files reports it
		}
		nodes[nodeOf(file)] = true
		if id := layout.Property(file, "cluster.id="); id != "" {
			b.clusterIDs = append(b.clusterIDs, id)
		}
	}
	slices.Sort(b.clusterIDs)
	b.clusterIDs = slices.Compact(b.clusterIDs)
	b.nodes = len(nodes)
}

// read finds the topics and the groups. borrow is Options.Logs. It is called last, so that the rest is read while it would block.
func (b *backup) read(borrow func() []*partition.Log) (err error) {
	var c inventory.Contents
	if c.Recorded, err = b.readMarker(); err != nil {
		return err
	}
	for _, p := range b.store.Partitions() {
		b.addLog(p.Files())
		if inventory.IsCurrentMetadata(p.Files()) {
			c.Cluster = b.readMetadata(p.Files())
		}
	}
	b.groups, err = b.store.GroupOffsets()
	if err != nil {
		b.incomplete("", "groups", "some offsets of groups can't be read: %v", err)
	}
	if borrow != nil {
		b.logs = borrow()
	}
	c.Replicas = b.replicas(c.Recorded)
	b.topics = inventory.Take(c).Topics
	b.groupsTopic = b.topics[layout.GroupsTopic]
	b.dropUnselected()
	return nil
}

// replicas returns the logs, except those of partitions that are being created.
func (b *backup) replicas(recorded map[string]layout.Topic) (replicas []inventory.Replica) {
	ids := map[string]string{}
	for _, t := range b.store.Topics() {
		ids[t.Name] = t.ID
	}
	for _, log := range b.logs {
		tp := log.TopicPartition()
		isUnfinished := tp.Partition >= recorded[tp.Topic].Partitions && log.Dir.Marked() && log.Empty()
		if !isUnfinished {
			replicas = append(replicas, inventory.Replica{Log: log, TopicID: ids[tp.Topic]})
		}
	}
	return replicas
}

func (b *backup) addLog(log *partition.Log) {
	b.logs = append(b.logs, log)
	if log.Offline() == nil {
		return
	}
	// Opening fails if a cleaner renames a segment just then, and the log would seem empty.
	if err := log.Refresh(); err != nil {
		b.incomplete(log.Name(), "log", "it can't be read: %v", err)
	}
}

func (b *backup) readMetadata(log *partition.Log) *metalog.Image {
	image, err := metalog.Read(log)
	if err != nil {
		b.incomplete(log.Name(), "metadata", "%v: topics and their settings may be missing", err)
	}
	return image
}

func (b *backup) readMarker() (map[string]layout.Topic, error) {
	file, err := b.store.RootFile(layout.MarkerFile)
	if layout.IsGone(err) && b.kind == Mirror {
		b.incomplete(layout.MarkerFile, "file", "the file is missing: it has the topics and their settings")
	}
	if err != nil {
		return nil, layout.IgnoreMissing(err)
	}
	m, err := layout.ParseStoreMetadata(file.Content)
	if err != nil {
		return nil, err
	}
	return m.Topics, nil
}

func (b *backup) isInUse() bool {
	return slices.ContainsFunc(b.store.LogDirs(), func(dir string) bool {
		if location.IsBucket(dir) { // it has no lock
			return b.mirror != nil && b.mirror.status != nil && b.mirror.status.Running
		}
		locked, _ := b.disk.Locked(filepath.Join(dir, logdir.LockFile)) // a copy may not have the file
		return locked
	})
}

// follows reports whether a topic is meant to be in the backup, and up to date.
func (b *backup) follows(topic string) bool {
	switch {
	case b.kind == SetAside:
		return b.topics[topic] != nil && !isInternal(topic)
	case b.mirror == nil || b.mirror.status == nil:
		return true
	case b.mirror.status.Selection == nil && b.topics[topic] == nil:
		return true // the selection is unknown
	}
	return b.mirror.status.Follows(topic)
}

// topicNames returns the names of the topics in order.
func (b *backup) topicNames() []string { return slices.Sorted(maps.Keys(b.topics)) }

func isInternal(topic string) bool {
	return topic == layout.GroupsTopic || topic == layout.TransactionsTopic || topic == layout.SharesTopic
}
