package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// input is the part of a backup that is restored.
type input struct {
	medium backup.Medium
	store  *logstore.Store
	// contents has all topics of the backup. mirrorFiles is nil unless it is a mirror.
	contents    *backup.Contents
	mirrorFiles *backup.Mirror
	// fragment is set if the backup has only records that a mirror has removed from one partition.
	fragment *aside.Fragment
	warn     func(string)
	// inUse is set if another process writes to the backup.
	inUse bool
	// onlyTopics is set for a running cluster, which gets no ACLs, quotas, users or configurations of groups.
	onlyTopics bool
	// moving is set for a round of a move.
	moving bool
	moment
	// cluster has the features, ACLs, quotas, users and the configurations of groups.
	cluster *metalog.Image
	// topics has the selected topics, and parts their partitions in order.
	topics map[string]*topic
	parts  []*part
	// byOldName has the same topics by the names that they have in the backup.
	byOldName map[string]*topic
	// unselected is set for the other topics of the backup.
	unselected map[string]bool
	// schemasTopic is the name that the topic of the schema registry has in the backup, if it has one.
	schemasTopic string
	// recoveryPoints tell where logs ended that are lost.
	recoveryPoints map[naming.TopicPartition]int64
	// transactions has the states in a store that isn't in use, and unmarked the outcomes of those that aren't complete.
	transactions map[string]coordinator.TransactionState
	unmarked     map[int64]logcopy.Outcome
	// damage has what was found wrong before the logs were checked.
	damage []problem
	// noted is for the checklist of a running cluster.
	noted checklist.List
}

// topic is a topic to restore.
type topic struct {
	name, id string
	// oldName is the name in the backup.
	oldName    string
	partitions int32
	replicas   int
	config     map[string]string
	// adapted, inherited and oldReplicas are as in replay.Topic.
	adapted     []string
	inherited   map[string]string
	oldReplicas int
	// adopted is set if commits with another topic ID are for this topic, too.
	adopted bool
	// tiered is set if the old cluster may have moved records to tiered storage.
	tiered bool
	// unused is as in replay.Topic.
	unused bool
	parts  []*part
}

// defaultReplicas is the replication factor of a topic if the backup has none.
const defaultReplicas = 3

// part is a partition to restore.
type part struct {
	naming.TopicPartition
	topic *topic
	// source is nil if the backup lacks the partition. Then log is empty.
	source *partition.Log
	log    *logcopy.Log
	// targets get a replica. The first one leads.
	targets []*target
	written logcopy.Result
	// selection has the records for a running cluster.
	selection *logcopy.Selection
	// seenEpoch is the highest leader epoch that a group has seen.
	seenEpoch int32
	// needsLeftOutSchemas is set if its last records have IDs of restore.leftOutSchemas.
	needsLeftOutSchemas bool
}

func (p *part) destination() logcopy.Destination {
	dest := logcopy.Destination{TopicID: p.topic.id, IndexInterval: p.topic.indexInterval()}
	for _, t := range p.targets {
		dest.Dirs = append(dest.Dirs, filepath.Join(t.staging(), p.String()))
	}
	return dest
}

// end returns the offset after the last record that is restored.
func (p *part) end() int64 {
	if p.selection != nil {
		return p.selection.End
	}
	return p.log.End
}

func (t *topic) indexInterval() int {
	if p := t.parts[0].source; p != nil {
		return p.Env.IndexInterval()
	}
	return int(config.NewTopic(nil, nil, 0).IndexIntervalBytes)
}

// part returns a partition, or nil if it isn't restored.
func (b *input) part(topic string, number int32) *part {
	if t := b.topics[topic]; t != nil && number >= 0 && number < t.partitions {
		return t.parts[number]
	}
	return nil
}

// openBackup opens a backup, and takes the logs of the selected topics as they are.
func openBackup(ctx context.Context, opts Options) (*input, error) {
	b, err := describeBackup(ctx, opts, true)
	if err != nil {
		return nil, err
	}
	b.readTransactions()
	if err := b.freezeLogs(ctx); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

// freezeLogs takes the logs of the selected topics as they are.
func (b *input) freezeLogs(ctx context.Context) error {
	if file, err := b.store.RootFile(layout.RecoveryPointFile); err == nil {
		b.recoveryPoints, _ = layout.ParseOffsets(file.Content) // verify reports errors of the file
	}
	// The groups come first, so that they aren't ahead of the records.
	for _, internal := range []bool{true, false} {
		parts := slices.DeleteFunc(slices.Clone(b.parts), func(p *part) bool { return isInternal(p.Topic) != internal })
		if err := b.each(ctx, parts, b.freeze); err != nil {
			return err
		}
	}
	b.warnOfTiered()
	b.warnOfTombstones()
	return nil
}

// warnOfTombstones names the partitions in which an archive may have missed tombstones or markers.
func (b *input) warnOfTombstones() {
	var names []string
	for _, p := range b.parts {
		if b.mirrorFiles != nil && p.source != nil && partition.InDoubt(p.source) {
			names = append(names, p.source.Name())
		}
	}
	b.doubtRecords(names, partition.DoubtWarning)
}

// doubtRecords notes that the backup may lack records in some places, if there are any. format has a %s for them.
func (b *input) doubtRecords(places []string, format string) {
	if len(places) > 0 {
		b.note(checklist.Item{Kind: checklist.Unseen, Subject: "records", Text: fmt.Sprintf(format, usertext.Summary(places))})
	}
}

// note adds an item to the checklist of a running cluster. For log directories, it warns.
func (b *input) note(item checklist.Item) {
	if b.onlyTopics {
		b.noted.Add(item)
	} else {
		b.warn(item.Text)
	}
}

// describeBackup opens a backup and finds its topics. If wait is set, it first waits for a mirror that runs.
func describeBackup(ctx context.Context, opts Options, wait bool) (_ *input, err error) {
	if err := checkMarkers(opts); err != nil {
		return nil, err
	}
	b := &input{medium: opts.Medium, warn: opts.Warn, onlyTopics: opts.running, schemasTopic: opts.Schemas.topic()}
	b.moving = opts.moving
	incomplete := b.medium.RequireComplete(opts.Backup, opts.selects) // before the logs are read
	b.store, err = b.medium.OpenStore(opts.Backup, nil)
	if err != nil {
		return nil, err
	}
	for _, warning := range b.store.AdoptionWarnings() {
		b.warn(warning)
	}
	b.inUse, _ = b.medium.InUse(b.store.LogDirs()) // in doubt, the logs are read as if they changed
	if wait {
		err = b.chooseMoment(ctx, opts)
	}
	if b.inUse { // the mirror may have caught up since, and freeze takes its new records
		incomplete = b.medium.RequireComplete(opts.Backup, opts.selects)
	}
	if err == nil {
		err = opts.refuseIncomplete(incomplete)
	}
	if err == nil {
		err = b.findTopics(opts.Topics, opts.Rename)
	}
	if err := cmp.Or(b.medium.Failure(), err); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

// changes reports whether the files may change while they are read. Those of a bucket's state never do.
func (b *input) changes() bool { return b.inUse && !b.medium.IsBucket() }

func (b *input) close() {
	for _, p := range b.parts {
		if p.log != nil {
			p.log.Close()
		}
	}
	_ = b.store.Close() // it was only read
}

func (b *input) freeze(_ context.Context, p *part) (err error) {
	switch {
	case p.Topic == naming.TransactionsTopic:
		p.log = logcopy.Empty(0)
	case p.source == nil || p.source.Offline() != nil && !b.changes(): // verify reports both
		p.log = logcopy.Empty(b.recoveryPoints[p.origin()])
	default:
		if p.log, err = logcopy.Freeze(p.source, b.changes()); err == nil {
			p.log.Unmarked = b.unmarked
		}
	}
	if errors.Is(err, syscall.EMFILE) {
		return fmt.Errorf("%w: all segments of a backup that is in use stay open: raise ulimit -n, or stop the process that writes it", err)
	}
	return err
}

// findTopics finds the selected topics and their partitions.
func (b *input) findTopics(selection status.Selection, names map[string]string) error {
	logs := map[naming.TopicPartition]*partition.Log{}
	for _, p := range b.store.Partitions() {
		logs[p.TopicPartition()] = p.Log
	}
	if err := b.describe(); err != nil {
		return err
	}
	if unmatched := backup.Unmatched(selection.Include, slices.Collect(maps.Keys(b.topics))); len(unmatched) > 0 {
		return fmt.Errorf("the backup has no topic %s: klogfs topic list --log-dirs %s%s lists its topics%s",
			strings.Join(unmatched, ", "), shellDirs(b.store.LogDirs()...), b.medium.Flags, adviseOfDeleted(b.medium, b.store.LogDirs()[0], unmatched))
	}
	warnOf(b.warn, backup.Unmatched(selection.Exclude, slices.Collect(maps.Keys(b.topics))), "--exclude %s matches no topic")
	b.unselected = map[string]bool{}
	maps.DeleteFunc(b.topics, func(name string, _ *topic) bool {
		if isInternal(name) {
			return !status.Selection{Exclude: selection.Exclude}.Has(name)
		}
		b.unselected[name] = !selection.Has(name)
		return b.unselected[name]
	})
	b.leaveOutRemoteMetadata()
	b.warnOfDefaultSettings()
	if !slices.ContainsFunc(slices.Collect(maps.Keys(b.topics)), func(name string) bool { return !isInternal(name) }) {
		return fmt.Errorf("%s has no topics to restore%s", shellDirs(b.store.LogDirs()...), adviseOfDeleted(b.medium, b.store.LogDirs()[0], nil))
	}
	if err := b.rename(names); err != nil {
		return err
	}
	b.findSchemasTopic()
	b.fitSchemasTopic(logs)
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		t := b.topics[name]
		if err := layout.ValidateTopic(name); err != nil { // it becomes a path, and a part of scripts
			return fmt.Errorf("the backup describes a topic that no cluster can have: %w: leave it out with --exclude", err)
		}
		if int(t.partitions) > len(logs)+inventory.MostMissing {
			return fmt.Errorf("topic %s would have %d partitions, far more than the backup has: leave it out with --exclude", t.oldName, t.partitions)
		}
		t.id = cmp.Or(t.id, layout.NewUUID())
		for number := range t.partitions {
			p := &part{TopicPartition: naming.TopicPartition{Topic: name, Partition: number}, topic: t}
			p.source = logs[p.origin()]
			t.parts = append(t.parts, p)
		}
		b.parts = append(b.parts, t.parts...)
	}
	b.holdLateCompaction()
	b.adaptConfigs()
	return nil
}
