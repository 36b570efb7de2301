package restore

import (
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// rename gives the selected topics the names that they get in the target.
func (b *input) rename(names map[string]string) error {
	b.byOldName, b.topics = b.topics, map[string]*topic{}
	for _, old := range slices.Sorted(maps.Keys(names)) {
		t, name := b.byOldName[old], names[old]
		switch err := layout.ValidateNewTopic(name); {
		case isInternal(old) || isInternal(name):
			return fmt.Errorf("--rename %s=%s: Kafka's internal topics can't be renamed", old, name)
		case b.unselected[old]:
			return fmt.Errorf("--rename %s=%s: --topic and --exclude don't select %[1]s: they take the old names", old, name)
		case t == nil:
			return fmt.Errorf("--rename %s=%s: the backup has no topic %[1]s", old, name)
		case err != nil:
			return fmt.Errorf("--rename %s=%s: %w", old, name, err)
		}
		t.name = name
	}
	taken := map[string]*topic{}
	for _, old := range slices.Sorted(maps.Keys(b.byOldName)) {
		t := b.byOldName[old]
		t.oldName, b.topics[t.name] = old, t
		if other := taken[layout.CollisionKey(t.name)]; other != nil && (t.name != old || other.name != other.oldName) {
			name := t.name
			if other.name != name {
				name += " (Kafka doesn't tell dots from underscores)"
			}
			return fmt.Errorf("--rename: %s and %s would both be restored as %s: choose another name, or --exclude a topic", other.oldName, old, name)
		}
		taken[layout.CollisionKey(t.name)] = t
	}
	return nil
}

// origin returns the name that the partition has in the backup.
func (p *part) origin() naming.TopicPartition {
	return naming.TopicPartition{Topic: p.topic.oldName, Partition: p.Partition}
}

// partFrom is like part, for the name that the topic has in the backup.
func (b *input) partFrom(oldName string, number int32) *part {
	if t := b.byOldName[oldName]; t != nil {
		return b.part(t.name, number)
	}
	return nil
}

// warnOfRenamedACLs says that the ACLs of a new cluster don't follow a topic to its new name.
func (r *restore) warnOfRenamedACLs() {
	if len(r.cluster.ACLs) > 0 {
		warnOf(r.Warn, slices.Collect(maps.Values(r.Rename)), "the ACLs keep the old names of topics: check who may use %s")
	}
}
