package catalog

import "klogfs/internal/schema"

// Entry says that a version of a subject has had a schema.
type Entry struct {
	Version schema.Version
	// GUID is zero if it is unknown.
	ID, GUID schema.ID
	// Schema lacks its references if one of them is missing.
	Schema *schema.Schema
}

// Entries returns all entries in the order of their records, also those that were deleted.
func (s Snapshot) Entries() []Entry {
	if s.length == 0 {
		return nil
	}
	s.catalog.mu.RLock()
	defer s.catalog.mu.RUnlock()
	all := make([]Entry, s.length)
	for i, e := range s.catalog.entries[:s.length] {
		found, err := e.Resolve(s.follow)
		if err != nil {
			found = &schema.Schema{Type: e.Type, Text: e.Text}
		}
		all[i] = Entry{Version: e.version, ID: schema.ID{Number: e.id}, GUID: e.guid, Schema: found}
	}
	return all
}

// Meaning is like Find for only the keys or the values of a topic. It also says whose subject has the schema.
func (s Snapshot) Meaning(id schema.ID, o schema.Owner) schema.Meaning {
	if s.length == 0 {
		return schema.Meaning{Err: schema.ErrNotFound}
	}
	s.catalog.mu.RLock()
	defer s.catalog.mu.RUnlock()
	positions := s.visible(s.catalog.byID[id])
	if len(positions) == 0 {
		return schema.Meaning{Err: schema.ErrNotFound}
	}
	return o.Associated(s.associations(o), func(o schema.Owner) schema.Meaning { return s.meaning(id, positions, o) })
}

// VersionOf returns the version that the key of a record names, if that is about a schema.
func VersionOf(key []byte) (schema.Version, bool) {
	k, ok, _ := parseKey(key) // Add reports the error
	return k.version(), ok
}
