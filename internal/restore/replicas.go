package restore

import (
	"fmt"

	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// avoidJump returns the replica to restore. That is the one of the first log directory, unless its last batch follows a
// gap that nothing confirms, and another directory has the records before that gap without such a doubt.
func (b *input) avoidJump(first *partition.Log) (*partition.Log, error) {
	if first == nil || first.ConfirmedEnd() == first.EndOffset() {
		return first, nil
	}
	for _, ignored := range b.store.Ignored() {
		if ignored.Name != first.Name() {
			continue
		}
		store, err := b.openAlone(ignored.LogDir)
		if err != nil {
			return nil, err
		}
		if p, err := store.FindPartition(first.TopicPartition()); err == nil && beatsJump(p.Files(), first) {
			b.warn(fmt.Sprintf("%s comes from %s: in %s, the base offset of its last record batch may be damaged", first.Name(), ignored.LogDir, first.LogDir()))
			return p.Files(), nil
		}
	}
	return first, nil
}

// beatsJump reports whether a replica is better than one that ends with an unconfirmed jump.
func beatsJump(other, doubtful *partition.Log) bool {
	intact := other.Offline() == nil && other.ConfirmedEnd() == other.EndOffset()
	return intact && other.TopicID() == doubtful.TopicID() && other.EndOffset() >= doubtful.ConfirmedEnd()
}

// openAlone opens one log directory of the backup, so that no other one hides its replicas.
func (b *input) openAlone(dir string) (*logstore.Store, error) {
	if store := b.alone[dir]; store != nil {
		return store, nil
	}
	store, err := b.medium.OpenStore([]string{dir}, nil)
	if err == nil {
		b.alone[dir] = store
	}
	return store, err
}
