package backup

import (
	"path/filepath"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// OpenBest is like OpenStore, but also returns what a user should know about the choice of the replicas.
func (m Medium) OpenBest(dirs []string, topics func(name string) bool) (_ *logstore.Store, warnings []string, _ error) {
	areBrokers := len(dirs) > 1 && !slices.ContainsFunc(dirs, m.isNoBrokerDisk)
	if areBrokers {
		if ids, _ := m.readProperties(dirs); len(ids) > 1 { // their leader epochs can't be compared
			warnings = []string{"each partition comes from the first directory that has it, as they are of several clusters: " + usertext.Summary(ids)}
		}
	}
	if !areBrokers || warnings != nil {
		store, err := openReadOnly(m.Disk(), dirs, topics)
		return store, warnings, err
	}
	needed := func(name string) bool { return topics == nil || name == layout.MetadataTopic || topics(name) }
	var logs []*partition.Log
	for _, dir := range dirs {
		alone, err := openReadOnly(m.Disk(), []string{dir}, needed)
		if err != nil {
			return nil, nil, err
		}
		defer func() { _ = alone.Close() }() // it was only read
		logs = append(logs, Logs(alone)...)
	}
	best := &bestReplicas{FS: m.Disk(), hidden: map[string]bool{}}
	best.chooseAll(logs)
	store, err := openReadOnly(best, dirs, topics)
	return store, best.explain(logs), err
}

func openReadOnly(d disk.FS, dirs []string, topics func(name string) bool) (*logstore.Store, error) {
	return logstore.Open(dirs, logstore.Options{
		Disk:      d,
		ReadOnly:  true,
		MustExist: true,
		ByHand:    true,
		Topics:    topics,
		Isolation: txn.ReadUncommitted,
	})
}

func (m Medium) isNoBrokerDisk(dir string) bool {
	kind, _ := logdir.Identify(m.Disk(), dir) // the store reports the error
	return kind != logdir.Foreign && kind != logdir.Empty
}

// bestReplicas is a file system that lists only the best replica of each partition. A store shows the first that it finds.
type bestReplicas struct {
	disk.FS
	// hidden is set for the directories of the other replicas.
	hidden map[string]bool
	// doubtful has those of them that may have lost because of damage.
	doubtful []string
}

// ListDirs implements disk.FS.
func (b *bestReplicas) ListDirs(dir string) ([]disk.Info, error) {
	entries, err := b.FS.ListDirs(dir)
	return slices.DeleteFunc(entries, func(e disk.Info) bool { return b.hidden[filepath.Join(dir, e.Name)] }), err
}

// chooseAll begins with the metadata log, because that tells which logs are left of an earlier topic with the same name.
func (b *bestReplicas) chooseAll(logs []*partition.Log) {
	var contents inventory.Contents
	var metadata []*partition.Log
	for _, log := range logs {
		b.hidden[log.Env.Dir] = true
		contents.Replicas = append(contents.Replicas, inventory.Replica{Log: log, TopicID: log.TopicID()})
		if inventory.IsCurrentMetadata(log) {
			metadata = append(metadata, log)
		}
	}
	if metadata != nil {
		contents.Cluster, _ = metalog.Read(b.choose(metadata)) // ReadContents gets the same error
	}
	for _, t := range inventory.Take(contents).Topics {
		for _, replicas := range t.Logs {
			b.choose(replicas)
		}
	}
}

// choose shows the best replica of a partition, and returns it.
func (b *bestReplicas) choose(replicas []*partition.Log) *partition.Log {
	candidates := make([]partition.Candidate, len(replicas))
	for i, log := range replicas {
		candidates[i] = partition.AsCandidate(log)
	}
	best := replicas[partition.BestCandidate(candidates)]
	b.hidden[best.Env.Dir] = false
	for _, c := range candidates {
		if c.Log != best && (!c.Usable || c.Confirmed < c.End || c.End < c.Log.Durable()) {
			b.doubtful = append(b.doubtful, c.Log.Env.Dir)
		}
	}
	return best
}

// explain returns the warnings of OpenBest. The logs are in the order of their directories.
func (b *bestReplicas) explain(logs []*partition.Log) (warnings []string) {
	seen := map[string]bool{}
	var passed []string
	for _, log := range logs {
		if !seen[log.Name()] && b.hidden[log.Env.Dir] && !inventory.IsCurrentMetadata(log) {
			passed = append(passed, log.Env.Dir)
		}
		seen[log.Name()] = true
	}
	if passed != nil {
		warnings = append(warnings, "leaving out outdated replicas, which klogfs cat and mount would read: "+usertext.Summary(passed))
	}
	if b.doubtful != nil {
		warnings = append(warnings, "leaving out replicas that may be damaged, and may have had more records: "+usertext.Summary(b.doubtful))
	}
	return warnings
}
