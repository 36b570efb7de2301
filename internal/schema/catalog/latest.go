package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/schema"
)

// liveVersions has the numbers of the versions that aren't deleted, in ascending order. The keys come from latestOf.
type liveVersions map[schema.Version][]int

// latestOf returns the key that stands for the subject of v.
func latestOf(v schema.Version) schema.Version {
	v.Number = schema.Latest
	return v
}

func (l liveVersions) add(v schema.Version) {
	subject := latestOf(v)
	if i, found := slices.BinarySearch(l[subject], v.Number); !found {
		l[subject] = slices.Insert(l[subject], i, v.Number)
	}
}

func (l liveVersions) remove(v schema.Version) {
	subject := latestOf(v)
	if i, found := slices.BinarySearch(l[subject], v.Number); found {
		l[subject] = slices.Delete(l[subject], i, i+1)
	}
}

// latest returns the highest number in the subject of v, or schema.Latest if the subject has no versions.
func (l liveVersions) latest(v schema.Version) int {
	if numbers := l[latestOf(v)]; len(numbers) > 0 {
		return numbers[len(numbers)-1]
	}
	return schema.Latest
}

// deleteSubject applies a record that deletes all versions of a subject up to one. It ignores other records.
func (c *Catalog) deleteSubject(key, value []byte) error {
	if len(value) == 0 || len(key)+len(value) > maxRecord || !bytes.Contains(key, []byte(`"DELETE_SUBJECT"`)) {
		return nil
	}
	var k recordKey // the value adds the version
	if err := cmp.Or(json.Unmarshal(key, &k), json.Unmarshal(value, &k)); err != nil || k.Type != "DELETE_SUBJECT" {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	subject := latestOf(k.version())
	c.live[subject] = slices.DeleteFunc(c.live[subject], func(number int) bool { return number <= int(k.Version) })
	return nil
}

// Latest looks for the latest version of a subject that isn't deleted now. If the default context lacks the subject, and
// only one other context has it, that context counts, as for Find.
func (s Snapshot) Latest(subject, topic string) schema.Lookup {
	c := s.catalog
	c.mu.RLock()
	defer c.mu.RUnlock()
	idOf := func(v schema.Version) schema.Lookup {
		v.Number = c.live.latest(v)
		positions := c.byVersion[v]
		e := c.entries[positions[len(positions)-1]]
		id := schema.ID{Number: e.id}
		if read, _, err := c.choose(id, c.byID[id], topic, strings.HasSuffix(v.Subject, "-key")); err != nil || read.digest != e.digest {
			return schema.Lookup{Error: fmt.Sprintf("another subject has its ID %d too, so readers of %s may take another schema", e.id, topic)}
		}
		return schema.Lookup{ID: e.id}
	}
	if v := schema.NewVersion("", subject, schema.Latest); len(c.live[v]) > 0 {
		return idOf(v)
	}
	var others []string
	var elsewhere []schema.Version
	for v, numbers := range c.live {
		if len(numbers) == 0 {
			continue
		}
		if others = append(others, v.QualifiedSubject()); v.Subject == subject {
			elsewhere = append(elsewhere, v)
		}
	}
	if len(elsewhere) == 1 {
		return idOf(elsewhere[0])
	}
	return schema.Missing(subject, topic, others)
}
