// Package schemas finds out whether restored records keep their meaning.
//
// A record has only the ID of its schema, and each registry assigns its own IDs. Uses finds the IDs in the records of a backup
// (uses.go, candidate.go), and Comparison looks them up on both sides (compare.go). A Topic is the topic of a registry, in the
// backup or in the cluster.
package schemas

import (
	"encoding/json"
	"fmt"
	"slices"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/internal/schema/registry"
)

// Topic has the records of a registry's topic. Once they are added, it is safe for concurrent use.
type Topic struct {
	catalog *catalog.Catalog
	// removed is set for the versions whose last record is a tombstone.
	removed map[schema.Version]bool
	isUsed  bool

	// Finish sets the other fields. ids has the numbers and GUIDs, and kept those that a registry still tells.
	entries []catalog.Entry
	ids     map[schema.ID][]*schema.Schema
	kept    map[schema.ID]bool
}

// NewTopic returns a topic without records.
func NewTopic() *Topic { return &Topic{catalog: catalog.New(), removed: map[schema.Version]bool{}} }

// recordKey has the fields of a key that the catalog doesn't tell.
type recordKey struct {
	Type string `json:"keytype"`
	// Sequence is the offset at which Redpanda's registry expects the record.
	Sequence *int64 `json:"seq"`
}

func parseKey(key []byte) (k recordKey) {
	_ = json.Unmarshal(key, &k) // a registry skips such a record
	return k
}

// IsNoop reports whether a record is one that a registry writes when it starts, only to find the end of its topic.
func IsNoop(key []byte) bool { return parseKey(key).Type == "NOOP" }

// Add adds the next record.
func (t *Topic) Add(key, value []byte) {
	_ = t.catalog.Add(key, value) // the ID of a schema that is skipped counts as unknown
	t.isUsed = t.isUsed || !IsNoop(key)
	if version, ok := catalog.VersionOf(key); ok {
		t.removed[version] = len(value) == 0
	}
}

// Finish must be called after the last record.
func (t *Topic) Finish() {
	t.entries = t.catalog.Snapshot().Entries()
	t.ids = map[schema.ID][]*schema.Schema{}
	for _, e := range t.entries {
		t.ids[e.ID] = append(t.ids[e.ID], e.Schema)
		t.ids[e.GUID] = append(t.ids[e.GUID], e.Schema)
	}
	t.kept = map[schema.ID]bool{}
	for _, e := range t.current() {
		t.kept[e.ID] = true
		t.kept[e.GUID] = true
	}
	delete(t.ids, schema.ID{})
	delete(t.kept, schema.ID{})
}

// HasSchemas reports whether any record has a schema.
func (t *Topic) HasSchemas() bool { return len(t.entries) > 0 }

// HighestID returns the ID after which a registry on the topic goes on.
func (t *Topic) HighestID() int32 { return t.catalog.HighestID() }

// IsUsed reports whether the topic has other records than those that a registry writes when it starts.
func (t *Topic) IsUsed() bool { return t.isUsed }

func (t *Topic) meaning(id schema.ID, o schema.Owner) schema.Meaning {
	return t.catalog.Snapshot().Meaning(id, o)
}

// HasAllOf reports whether the topic has each ID that another one hasn't deleted for good.
func (t *Topic) HasAllOf(other *Topic) bool {
	for id := range other.kept {
		if !t.kept[id] {
			return false
		}
	}
	return true
}

// Knows reports whether the topic has a record for each ID of another one.
func (t *Topic) Knows(other *Topic) bool {
	for id := range other.ids {
		if t.ids[id] == nil {
			return false
		}
	}
	return true
}

// AgreesWith reports whether each ID that both topics have has one meaning, in all their subjects and contexts.
func (t *Topic) AgreesWith(other *Topic) bool {
	for id, own := range t.ids {
		differs := func(s *schema.Schema) bool { return !registry.Same(own[0], s) }
		if other.ids[id] != nil && slices.ContainsFunc(slices.Concat(own, other.ids[id]), differs) {
			return false
		}
	}
	return true
}

// current returns the last entry of each version that has no tombstone.
func (t *Topic) current() map[schema.Version]catalog.Entry {
	entries := map[schema.Version]catalog.Entry{}
	for _, e := range t.entries {
		if !t.removed[e.Version] {
			entries[e.Version] = e
		}
	}
	return entries
}

// RedefinedBy names the IDs that get another meaning if some records are appended to the topic.
func (t *Topic) RedefinedBy(appended *Topic) (names []string) {
	type place struct {
		context string
		id      schema.ID
	}
	later := map[place]*schema.Schema{}
	for _, e := range appended.entries {
		later[place{e.Version.Context, e.ID}] = e.Schema
	}
	for version, e := range t.current() {
		if s := later[place{version.Context, e.ID}]; s != nil && !registry.Same(e.Schema, s) {
			names = append(names, describe(e))
		}
	}
	return names
}

// DisplacedBy names the IDs whose records compaction removes if some records are appended to the topic. The key of a record
// is a version of a subject.
func (t *Topic) DisplacedBy(appended *Topic) (names []string) {
	later := appended.current()
	for version, e := range t.current() {
		other, replaced := later[version]
		if appended.removed[version] || replaced && other.ID != e.ID {
			names = append(names, describe(e))
		}
	}
	return names
}

func describe(e catalog.Entry) string {
	return fmt.Sprintf("ID %s of %.100q", e.ID, e.Version.QualifiedSubject())
}

// IsSkippedAfterMove reports whether Redpanda's registry uses a record at one offset, but not at another.
func IsSkippedAfterMove(key, value []byte, from, to int64) bool {
	if from == to || value == nil {
		return false
	}
	sequence := parseKey(key).Sequence
	return sequence != nil && *sequence == from
}
