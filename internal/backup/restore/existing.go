package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/metalog"
)

// planExisting locks the log directories of stopped brokers, and finds the replicas to fill in them.
func (r *restore) planExisting(context.Context) error {
	if r.inUse {
		return errors.New("the backup is in use, but all replicas must get the same records: stop the process that writes it")
	}
	for _, t := range r.targets {
		claim := t.lockBroker
		if r.DryRun {
			claim = t.checkIdle // it fails if resume has anything to do
		}
		if err := claim(); err != nil {
			return err
		}
	}
	if err := r.resume(); err != nil {
		return err
	}
	for _, t := range r.targets {
		store, err := logstore.Open([]string{t.Dir}, logstore.Options{ReadOnly: true, ByHand: true})
		if err != nil {
			return err
		}
		if err := cmp.Or(r.checkCreated(store), r.findReplicas(t, store), store.Close(), t.readOwnFiles()); err != nil {
			return err
		}
	}
	if len(r.copied()) == 0 {
		return errors.New("the brokers have no partition of the backup's topics: " + createFirst)
	}
	return nil
}

// resume returns nil unless an earlier run was killed. If that may have changed a log, resume finishes its work.
func (r *restore) resume() error {
	runs, readyRuns := map[*target]string{}, map[string]bool{}
	for _, t := range r.targets {
		run, err := usertext.ReadBytes(filepath.Join(t.staging(), runFile), usertext.MaxSettings)
		if layout.IgnoreMissing(err) != nil {
			return err
		}
		runs[t] = string(run)
		if len(run) > 0 && exists(filepath.Join(t.staging(), readyFile)) {
			readyRuns[runs[t]] = true
		}
	}
	var ready []*target
	var finished, partial []string
	for _, t := range r.targets {
		if readyRuns[runs[t]] || exists(filepath.Join(t.staging(), readyFile)) {
			ready, finished = append(ready, t), append(finished, t.Dir)
		} else if exists(t.staging()) {
			partial = append(partial, t.staging())
		}
	}
	if len(partial) > 0 {
		return fmt.Errorf("an earlier restore was killed before it changed any log: remove %s", usertext.Summary(partial))
	}
	if len(ready) == 0 {
		return nil
	}
	return cmp.Or(replaceAll(ready), error(&UnfinishedError{
		fmt.Errorf("this run has only finished an earlier one that was interrupted, in %s; its scripts are there", usertext.Summary(finished)),
	}))
}

// lockBroker keeps the broker from starting until close.
func (t *target) lockBroker() error {
	name := filepath.Join(t.Dir, logdir.LockFile)
	created := !exists(name)
	lock, err := disk.OS{}.Lock(name)
	if errors.Is(err, disk.ErrLocked) {
		return fmt.Errorf("%w: stop the broker first", err)
	} else if err != nil {
		return err
	}
	t.unlock = func() (err error) {
		if created {
			err = os.Remove(name)
		}
		return errors.Join(err, lock.Close())
	}
	if created {
		return t.giveToOwner(name) // in case this process is killed
	}
	return nil
}

const createFirst = "create the topics first, with the commands of klogfs restore --print-create"

// checkCreated returns an error unless the cluster has the topics, without retention. Only one of a broker's log
// directories has the metadata log that tells.
func (r *restore) checkCreated(broker *logstore.Store) error {
	log, err := broker.Partition(naming.TopicPartition{Topic: layout.MetadataTopic})
	if err != nil {
		return nil //nolint:nilerr // it is in another log directory
	}
	cluster, err := metalog.Read(log.Log)
	if err != nil {
		return fmt.Errorf("read the metadata log in %s: %w", log.LogDir(), err)
	}
	partitions := map[string]int32{}
	for _, t := range cluster.Topics {
		partitions[t.Name] = t.Partitions
	}
	var missing, retained []string
	for name, t := range r.topics {
		switch {
		case isInternal(name):
		case partitions[name] < t.partitions:
			missing = append(missing, name)
		case t.losesRecordsWith(cluster.Configs[name]):
			retained = append(retained, name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("the cluster of %s lacks partitions of %s: %s", log.LogDir(), usertext.Summary(missing), createFirst)
	}
	if len(retained) > 0 {
		return fmt.Errorf("the cluster of %s would delete the old records of %s: give these topics the configuration that klogfs restore --print-create prints", log.LogDir(), usertext.Summary(retained))
	}
	return nil
}

// losesRecordsWith reports whether a broker would delete some of the topic's records if it had another configuration.
func (t *topic) losesRecordsWith(config map[string]string) bool {
	other := &topic{config: config}
	return other.compacted() && !t.compacted() ||
		other.hasRetention() && slices.ContainsFunc(retentionKeys, func(key string) bool { return config[key] != "-1" })
}

// findReplicas adds a target to the partitions that it has.
func (r *restore) findReplicas(t *target, broker *logstore.Store) error {
	for _, replica := range broker.Partitions() {
		tp := replica.TopicPartition()
		p := r.part(tp.Topic, tp.Partition)
		switch {
		case p == nil || isInternal(tp.Topic):
		case replica.Offline() != nil:
			return replica.Offline()
		case replica.EndOffset() > 0:
			return fmt.Errorf("%s has had records: only a new partition can be restored into", filepath.Join(t.Dir, tp.String()))
		default:
			p.targets, t.parts = append(p.targets, t), append(t.parts, p)
		}
	}
	return nil
}

// finishExisting replaces the empty logs of the brokers.
func (r *restore) finishExisting(ctx context.Context) error {
	r.report.RetentionScript = r.retentionScript()
	run := layout.NewUUID()
	for _, t := range r.targets {
		files := t.checkpoints(t.oldCheckpoints)
		files[runFile] = []byte(run)
		files[r.report.RetentionFile], files[r.report.GroupsFile] = []byte(r.report.RetentionScript), []byte(r.groupsScript())
		if err := cmp.Or(t.keepTopicIDs(), t.write(files), ctx.Err()); err != nil {
			return err
		}
	}
	return replaceAll(r.targets)
}

// replaceAll moves the content of complete staging directories into place.
func replaceAll(targets []*target) (err error) {
	for _, t := range targets {
		if t.staged = false; err == nil {
			err = t.write(map[string][]byte{readyFile: nil})
		}
	}
	for _, t := range targets {
		if err == nil {
			err = t.replaceLogs()
		}
	}
	if err != nil {
		return &UnfinishedError{fmt.Errorf("%w: run this command again", err)}
	}
	return nil
}

// readyFile is in a staging directory once all of them are complete and durable. From then on, the broker may lack some of its old
// directories, so the restore must be finished instead of undone.
const readyFile = "ready"

// runFile has the same content in all staging directories of one run.
const runFile = "run"

// replaceLogs moves the content of the staging directory into place. It can be called again after a crash.
func (t *target) replaceLogs() error {
	entries, err := os.ReadDir(t.staging())
	for i := 0; err == nil && i < len(entries); i++ {
		if entries[i].IsDir() {
			err = os.RemoveAll(filepath.Join(t.Dir, entries[i].Name()))
		}
	}
	if err == nil {
		err = t.commit()
	}
	t.moved = nil // they must stay
	return err
}

// readOwnFiles reads what a broker keeps: its checkpoints, and the IDs of the cluster's topics.
func (t *target) readOwnFiles() error {
	t.oldCheckpoints, t.topicIDFiles = map[string]map[naming.TopicPartition]int64{}, map[string][]byte{}
	for _, name := range checkpointFiles {
		file, err := usertext.ReadBytes(filepath.Join(t.Dir, name), usertext.MaxList)
		if layout.IgnoreMissing(err) != nil {
			return err
		} else if err != nil {
			continue
		}
		if t.oldCheckpoints[name], err = layout.ParseOffsets(file); err != nil {
			return fmt.Errorf("read %s of %s: %w", name, t.Dir, err)
		}
	}
	for _, p := range t.parts {
		name := filepath.Join(p.String(), layout.PartitionMetadataFile)
		file, err := usertext.ReadBytes(filepath.Join(t.Dir, name), usertext.MaxSettings)
		if err != nil {
			return err
		}
		t.topicIDFiles[name] = file
	}
	return nil
}

// keepTopicIDs gives the copies the IDs of the cluster's topics.
func (t *target) keepTopicIDs() error {
	for name, file := range t.topicIDFiles {
		if err := os.WriteFile(filepath.Join(t.staging(), name), file, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// CreateScript returns a shell script that creates the selected topics of a backup in a cluster, for Options.Existing.
func CreateScript(ctx context.Context, opts Options) (string, error) {
	var err error
	if opts.Backup, _, err = findSetAside(opts); err != nil {
		return "", err
	}
	b, err := describeBackup(ctx, opts, false)
	if err != nil {
		return "", err
	}
	defer b.close()
	for _, p := range b.damage {
		b.warn(fmt.Sprintf("the commands may be incomplete: %s: %s", p.file, p.text))
	}
	b.warnOfUnseenDefaults(b.warn)
	script := newScript("Creates the topics of a backup, without retention. They get the cluster's default.replication.factor.")
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		if t := b.topics[name]; !isInternal(name) {
			script.WriteString(t.createCommand())
		}
	}
	for _, f := range b.damagedObjects() {
		b.warn(fmt.Sprintf("the commands may be incomplete: %s: %s", location.Show(f.Path()), f.Problem))
	}
	return usertext.Script(script.String()), b.medium.Failure()
}
