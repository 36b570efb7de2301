package verdict

import (
	"maps"
	"slices"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// examined is a backup as it was when it was opened.
type examined struct {
	backup.Medium
	backup.Identity
	store    *logstore.Store
	contents *backup.Contents
	// only is Options.Topics, and topics has those that it selects.
	only   source.Topics
	topics map[string]*inventory.Topic
	// groupsTopic is __consumer_offsets, even if that isn't selected. It may be nil.
	groupsTopic *inventory.Topic
	// logs includes those that describe other topics, even if they aren't selected.
	logs   []*partition.Log
	groups map[string]map[naming.TopicPartition]int64
	// whyAgeless is the reason if the age is unknown.
	whyAgeless string
	findings
}

func openBackup(dirs []string, opts Options) (_ *examined, err error) {
	b := &examined{Medium: opts.Medium, only: opts.Topics}
	if err := b.RequireOneBackup(dirs); err != nil {
		return nil, err
	}
	if b.Identity, err = b.Identify(dirs); err != nil {
		return nil, err
	}
	isJudged := opts.MaxAge > 0 || opts.Cluster != nil
	if isJudged && !opts.AcceptLoss {
		b.judgeComplete(dirs)
	}
	var topics func(string) bool
	if opts.Logs != nil {
		topics = backup.DescribesOthers
	} else if len(b.only) > 0 {
		topics = b.needs
	}
	if b.store, err = b.OpenStore(dirs, topics); err != nil {
		return nil, err
	}
	if err := b.read(opts.Logs); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

// judgeComplete adds a problem if a mirror has never had all of a topic.
func (b *examined) judgeComplete(dirs []string) {
	if err := b.RequireComplete(dirs, b.needs); err != nil {
		b.incomplete("", "whole topics", "%v", err)
	}
}

func (b *examined) close() { _ = b.store.Close() } // it was only read

// read finds the topics and the groups. borrow is Options.Logs.
func (b *examined) read(borrow func() []*partition.Log) (err error) {
	for _, log := range backup.Logs(b.store) {
		b.addLog(log)
	}
	b.groups, err = b.store.GroupOffsets()
	if err != nil {
		b.incomplete("", "groups", "some offsets of groups can't be read: %v", err)
	}
	b.contents, err = backup.ReadContents(b.store, b.Mirror, func() []*partition.Log {
		if borrow != nil {
			b.logs = borrow()
		}
		return b.logs
	})
	if err != nil {
		return err
	}
	if b.contents.LacksMarker && b.Kind == backup.KindMirror {
		b.incomplete(layout.MarkerFile, "file", "the file is missing: it has the topics and their settings")
	}
	if err := b.contents.ClusterErr; err != nil {
		b.incomplete(naming.TopicPartition{Topic: layout.MetadataTopic}.String(), "metadata", "%v: topics and their settings may be missing", err)
	}
	b.topics = maps.Clone(b.contents.Topics)
	b.groupsTopic = b.topics[naming.GroupsTopic]
	b.dropUnselected()
	return nil
}

// noteUse adds to a verdict whether the backup is in use now.
func (b *examined) noteUse(v *Verdict) {
	inUse, doubt := b.InUse(b.store.LogDirs())
	if doubt != nil && !v.InUse {
		v.note("it counts as in use, because its lock can't be read: %v", doubt)
	}
	v.InUse = v.InUse || inUse
	v.mirrorRuns = v.mirrorRuns || b.mirrorRuns()
}

// mirrorRuns reports whether a mirror is known to write to the backup. A doubt excuses no missing records.
func (b *examined) mirrorRuns() bool {
	if b.Mirror == nil {
		return false
	}
	inUse, doubt := b.InUse(b.store.LogDirs())
	if doubt != nil {
		return b.Mirror.Status != nil && b.Mirror.Status.Running
	}
	return inUse
}

// follows reports whether a topic is meant to be in the backup, and up to date.
func (b *examined) follows(topic string) bool {
	switch {
	case b.Kind == backup.KindSetAside:
		return b.topics[topic] != nil && !coordinator.IsStateTopic(topic)
	case b.Mirror == nil || b.Mirror.Status == nil:
		return true
	case b.Mirror.Status.Selection == nil && b.topics[topic] == nil:
		return true // the selection is unknown
	}
	return b.Mirror.Status.Follows(topic)
}

// topicNames returns the names of the topics in order.
func (b *examined) topicNames() []string { return slices.Sorted(maps.Keys(b.topics)) }

func (b *examined) addLog(log *partition.Log) {
	b.logs = append(b.logs, log)
	if log.Offline() == nil {
		return
	}
	// Opening fails if a cleaner renames a segment just then, and the log would seem empty.
	if err := log.Refresh(); err != nil {
		b.incomplete(log.Name(), "log", "it can't be read: %v", err)
	}
}
