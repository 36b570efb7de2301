package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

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

// Latest looks for the latest version of a subject that isn't deleted now, as schema.Lookup describes it.
func (s Snapshot) Latest(subject, topic string) schema.Lookup {
	s.catalog.mu.RLock()
	defer s.catalog.mu.RUnlock()
	o, ok := schema.OwnerOf(subject, topic)
	if !ok {
		return s.latest(subject, topic)
	}
	found, _ := o.Latest(s.associations(o), func(subject string) (schema.Lookup, error) { return s.latest(subject, topic), nil })
	return found
}

// latest is like Latest, without associations. The caller must hold mu.
func (s Snapshot) latest(subject, topic string) schema.Lookup {
	v, isAlias := s.alias(schema.NewVersion("", subject, schema.Latest))
	switch found := s.inContexts(v); {
	case len(found) > 0:
		return s.agreed(found)
	case isAlias:
		return schema.Dangling("an alias", v)
	}
	return schema.Missing(v.QualifiedSubject(), topic, s.catalog.live.subjects())
}

// subjects returns those that have versions.
func (l liveVersions) subjects() (names []string) {
	for v, numbers := range l {
		if len(numbers) > 0 {
			names = append(names, v.QualifiedSubject())
		}
	}
	return names
}

// inContexts returns a subject if it has versions. If the default context lacks it, it returns those of that name in the
// other contexts, where a registry looks next. Aliases are among them. The caller must hold mu.
func (s Snapshot) inContexts(subject schema.Version) (found []schema.Version) {
	c := s.catalog
	if len(c.live[subject]) > 0 {
		return []schema.Version{subject}
	}
	if subject.Context != "" {
		return nil
	}
	for v, numbers := range c.live {
		if v.Subject == subject.Subject && len(numbers) > 0 {
			found = append(found, v)
		}
	}
	for n := range c.names {
		if n.alias.Subject == subject.Subject && n.alias.Context != "" && len(c.bindings(n, s.namings)) > 0 {
			found = append(found, n.alias)
		}
	}
	return schema.SortSubjects(found)
}

// agreed returns the latest version of some subjects, if all have the same one. The caller must hold mu.
func (s Snapshot) agreed(subjects []schema.Version) schema.Lookup {
	var first entry
	for i, v := range subjects {
		if target, ok := s.alias(v); ok { // readers that name no context wouldn't follow it
			const text = "%.100q is an alias of %.100q; ask the registry with a URL that ends in /contexts/.NAME, or name another subject"
			return schema.Lookup{Error: fmt.Sprintf(text, v.QualifiedSubject(), target.QualifiedSubject())}
		}
		e := s.catalog.latestEntry(v)
		if i == 0 {
			first = e
		}
		if e.id != first.id || e.digest != first.digest {
			const text = "several contexts have it, with different versions; name one, such as %.100q or %.100q"
			return schema.Lookup{Error: fmt.Sprintf(text, subjects[0].QualifiedSubject(), v.QualifiedSubject())}
		}
	}
	return schema.Lookup{ID: first.id, Text: first.Text}
}

// latestEntry returns the latest version of a subject that has one. The caller must hold mu.
func (c *Catalog) latestEntry(subject schema.Version) entry {
	subject.Number = c.live.latest(subject)
	positions := c.byVersion[subject]
	return c.entries[positions[len(positions)-1]]
}
