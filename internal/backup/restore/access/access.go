// Package access finds the ACLs, quotas, SCRAM users and group settings of a backup that a running cluster lacks.
//
// A restore never creates them: that takes other rights, and somebody should look at them first. So this package selects those that
// concern a restore (scope.go), compares them (access.go), and writes a script for Kafka's tools (script.go, script_acls.go).
// The checklist gets the difference (items.go).
package access

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/kafka/cluster"
)

// The fields of cluster.Settings that are compared, by their names in JSON.
const (
	ACLs         = "acls"
	Quotas       = "quotas"
	Users        = "scramUsers"
	GroupConfigs = "groupConfigs"
)

// Fields has all of them.
var Fields = []string{ACLs, Quotas, Users, GroupConfigs}

// Backup is what the old cluster had.
type Backup struct {
	cluster.Settings
	// Unknown has the reason for each field that may be incomplete.
	Unknown map[string]string
	// renamed has the ACLs that applied to each renamed topic, by its new name.
	renamed map[string][]cluster.ACL
}

// Target is what the new cluster has.
type Target struct {
	settings cluster.Settings
	failed   map[string]error
}

// Reader is cluster.Client.ReadSettings.
type Reader func(ctx context.Context, s *cluster.Settings, failed map[string]error)

// needs reports whether a target can lack anything in a field.
func (b *Backup) needs(field string) bool {
	return len(entries(&b.Settings, field)) > 0 || field == ACLs && len(b.renamed) > 0
}

// Unread returns a target that couldn't be asked.
func Unread(reason error) *Target {
	t := &Target{failed: map[string]error{}}
	for _, field := range Fields {
		t.failed[field] = reason
	}
	return t
}

// ReadTarget always returns a target. It also returns an error if another attempt may find more.
func (b *Backup) ReadTarget(ctx context.Context, read Reader) (*Target, error) {
	t := &Target{failed: skipAllBut(b.needs)}
	read(ctx, &t.settings, t.failed)
	if b.needs(GroupConfigs) && t.failed[GroupConfigs] != nil {
		t.failed[GroupConfigs] = t.readGroupsByName(ctx, read, b)
	}
	for _, err := range t.failed {
		if cluster.IsTemporary(err) {
			return t, err
		}
	}
	return t, nil
}

// skipAllBut returns the errors that keep a Reader from asking for other fields. A broker logs each request that it denies.
func skipAllBut(wanted func(field string) bool) map[string]error {
	skipped := map[string]error{}
	for _, field := range append([]string{"features", "unsavedConfigs"}, Fields...) {
		if !wanted(field) {
			skipped[field] = cluster.ErrUnsupported
		}
	}
	return skipped
}

// readGroupsByName is for a cluster that doesn't show all groups. A Reader also asks for those that it is given, and leaves them as
// they are if it gets no answer.
func (t *Target) readGroupsByName(ctx context.Context, read Reader, b *Backup) error {
	t.settings.GroupConfigs = map[string]map[string]string{}
	for group := range b.GroupConfigs {
		t.settings.GroupConfigs[group] = nil
	}
	failed := skipAllBut(func(field string) bool { return field == GroupConfigs })
	read(ctx, &t.settings, failed)
	for _, config := range t.settings.GroupConfigs {
		if config == nil {
			return failed[GroupConfigs]
		}
	}
	return nil
}

// Difference is what a target lacks, or may lack because it doesn't tell.
type Difference struct {
	backup  *Backup
	target  *Target
	missing cluster.Settings
	// commands has the lines of the script for each field, and byHand what these leave out.
	commands, byHand map[string][]string
}

// Compare compares the backup with a target.
func (b *Backup) Compare(t *Target) *Difference {
	d := &Difference{backup: b, target: t, commands: map[string][]string{}, byHand: map[string][]string{}}
	d.missing.ACLs = without(b.ACLs, t.settings.ACLs, func(a cluster.ACL) cluster.ACL { return a })
	// Clients don't notice the iterations.
	d.missing.SCRAMUsers = without(b.SCRAMUsers, t.settings.SCRAMUsers, func(u cluster.SCRAMUser) string { return u.Mechanism + " " + u.Name })
	quotas := map[string]map[string]float64{}
	for _, q := range t.settings.Quotas {
		quotas[entityOf(q)] = q.Values
	}
	for _, q := range b.Quotas {
		q.Values = otherValues(q.Values, quotas[entityOf(q)])
		d.missing.Quotas = append(d.missing.Quotas, q)
	}
	d.missing.GroupConfigs = map[string]map[string]string{}
	for group, config := range b.GroupConfigs {
		d.missing.GroupConfigs[group] = otherValues(config, t.settings.GroupConfigs[group])
	}
	d.planGroups()
	d.planQuotas()
	d.planACLs()
	return d
}

// without returns the elements of a list whose keys the other list lacks.
func without[T any, K comparable](list, other []T, key func(T) K) []T {
	has := map[K]bool{}
	for _, element := range other {
		has[key(element)] = true
	}
	return slices.DeleteFunc(slices.Clone(list), func(element T) bool { return has[key(element)] })
}

// otherValues returns the wanted values that aren't the current ones.
func otherValues[V comparable](wanted, current map[string]V) map[string]V {
	other := maps.Clone(wanted)
	maps.DeleteFunc(other, func(key string, value V) bool {
		now, isSet := current[key]
		return isSet && now == value
	})
	return other
}

// entityOf names the clients of a quota.
func entityOf(q cluster.Quota) string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(q.Entity)) {
		if q.Entity[kind] == nil {
			parts = append(parts, "default "+kind)
		} else {
			parts = append(parts, fmt.Sprintf("%s %q", kind, *q.Entity[kind]))
		}
	}
	return strings.Join(parts, " with ")
}

// entries returns the owner of each ACL, value or user of a field, in order.
func entries(s *cluster.Settings, field string) (owners []string) {
	switch field {
	case ACLs:
		for _, a := range s.ACLs {
			owners = append(owners, a.Principal)
		}
	case Quotas:
		for _, q := range s.Quotas {
			owners = append(owners, slices.Repeat([]string{entityOf(q)}, len(q.Values))...)
		}
	case GroupConfigs:
		for group, config := range s.GroupConfigs {
			owners = append(owners, slices.Repeat([]string{group}, len(config))...)
		}
	case Users:
		for _, u := range s.SCRAMUsers {
			owners = append(owners, u.Name)
		}
		slices.Sort(owners)
		return slices.Compact(owners) // a user may have several mechanisms
	}
	slices.Sort(owners)
	return owners
}
