package verdict

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"klogfs/internal/kafka/cluster"
)

// compareClusterSettings compares what a mirror has saved besides its topics.
func (c *comparison) compareClusterSettings(ctx context.Context, f *findings) {
	m := c.backup.Mirror
	if m == nil || m.DescriptionErr != nil {
		return
	}
	theirs, failed := c.readSettings(ctx)
	own := entriesOf(&m.Description.Settings)
	var unreadable []string
	all := entriesOf(&theirs)
	for _, field := range slices.Sorted(maps.Keys(all)) {
		switch cause := failed[field]; {
		case cause == nil:
			f.compareEntries(field, own[field], all[field])
		case m.Description.Outdated[field] != "" && (cluster.LacksACL(cause) || errors.Is(cause, cluster.ErrUnsupported)):
			unreadable = append(unreadable, field)
		default:
			f.notCompared(field, cause)
		}
	}
	f.noteNames("not compared, because the cluster shows them neither to the mirror nor to this user: %s", unreadable)
}

// readSettings returns the settings, and the errors of the fields that can't be read.
func (r *remote) readSettings(ctx context.Context) (s cluster.Settings, failed map[string]error) {
	failed = map[string]error{"unsavedConfigs": cluster.ErrUnsupported} // a backup doesn't have them
	_ = r.retry(ctx, func(ctx context.Context) error {                  // failed has the errors
		maps.DeleteFunc(failed, func(_ string, err error) bool { return cluster.IsTemporary(err) })
		r.ReadSettings(ctx, &s, failed)
		for _, err := range failed {
			if cluster.IsTemporary(err) {
				return err
			}
		}
		return nil
	})
	return s, failed
}

// entriesOf returns a text for each entry of each field, by the field's name in cluster.json.
func entriesOf(s *cluster.Settings) map[string][]string {
	return map[string][]string{
		"features": mapEntries(s.Features), "groupConfigs": mapEntries(s.GroupConfigs),
		"acls": listEntries(s.ACLs), "quotas": listEntries(s.Quotas), "scramUsers": listEntries(s.SCRAMUsers),
	}
}

func listEntries[T any](list []T) (entries []string) {
	for _, entry := range list {
		text, _ := json.Marshal(entry) // the mirror saves them in the same way
		entries = append(entries, string(text))
	}
	return entries
}

func mapEntries[T any](m map[string]T) []string {
	var list []map[string]T
	for key, value := range m {
		list = append(list, map[string]T{key: value})
	}
	return listEntries(list)
}

func (f *findings) compareEntries(field string, own, theirs []string) {
	slices.Sort(own)
	slices.Sort(theirs)
	for _, entry := range without(theirs, own) {
		f.differs(field, entry, "the backup lacks %s", entry)
	}
	for _, entry := range without(own, theirs) {
		f.differs(field, entry, "the cluster no longer has %s", entry)
	}
}

// without returns the entries that aren't in a sorted list.
func without(entries, sorted []string) []string {
	return slices.DeleteFunc(slices.Clone(entries), func(entry string) bool {
		_, found := slices.BinarySearch(sorted, entry)
		return found
	})
}
