package restore

import (
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/backup/restore/access"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
	"klogfs/logstore/metalog"
)

// oldAccess returns the ACLs, quotas, users and group settings that concern the restore. It returns nil if what was set aside
// goes back to its own cluster, which keeps all of them when it deletes records or a topic.
func (r *round) oldAccess() *access.Backup {
	b := &access.Backup{Unknown: map[string]string{}}
	m := r.mirrorFiles
	unknown := ""
	switch {
	case r.fragment != nil:
		return nil
	case m != nil && m.DescriptionErr != nil:
		unknown = fmt.Sprintf("%s: %v", layout.ClusterFile, m.DescriptionErr)
	case m != nil && m.Description.ACLs == nil && len(m.Description.Outdated) == 0:
		if m.Description.ClusterID == r.opts.Cluster.ID() {
			return nil
		}
		unknown = "a mirror doesn't set them aside with a topic"
	case m != nil:
		b.Settings = m.Description.Settings
		if b.GroupConfigs == nil {
			b.Unknown[access.GroupConfigs] = "an earlier release of klogfs wrote this mirror"
		}
		for field, reason := range m.Description.Outdated {
			b.Unknown[field] = "the mirror couldn't read all of them: " + reason
		}
	case r.contents.ClusterErr != nil:
		unknown = "the metadata log is damaged" // it may have lost a denial, so the script gets nothing
	case r.contents.Cluster != nil:
		b.Settings = settingsOf(r.contents.Cluster)
	case slices.ContainsFunc(r.parts, func(p *part) bool { return p.source != nil && !p.source.Dir.Marked() }): // a store has none
		unknown = "the backup has no metadata log"
	}
	if unknown != "" {
		for _, field := range access.Fields {
			b.Unknown[field] = unknown
		}
	}
	b.Narrow(r.accessScope())
	return b
}

func (r *round) accessScope() access.Scope {
	s := access.Scope{Topics: map[string]string{}, Groups: map[string]bool{}, LeftOut: r.unselected}
	namesTopics := func(patterns []string) bool { return len(patterns) > 0 && !slices.Contains(patterns, "*") }
	s.IsPart = namesTopics(r.Topics.Include) || r.mirror != nil && r.mirror.Selection != nil && namesTopics(r.mirror.Selection.Include)
	for _, t := range r.topics {
		if !isInternal(t.name) {
			s.Topics[t.oldName] = t.name
		}
	}
	for key := range r.groups {
		s.Groups[key.group] = true
	}
	return s
}

// settingsOf returns what a mirror would have saved of a metadata log.
func settingsOf(image *metalog.Image) cluster.Settings {
	s := cluster.Settings{GroupConfigs: image.GroupConfigs}
	for _, a := range image.ACLs {
		acl := cluster.ACL{ResourceName: a.ResourceName, Principal: a.Principal, Host: a.Host}
		acl.SetCodes(a.ResourceType, a.PatternType, a.Operation, a.PermissionType)
		s.ACLs = append(s.ACLs, acl)
	}
	for _, key := range slices.Sorted(maps.Keys(image.Quotas)) {
		record := image.Quotas[key]
		q := cluster.Quota{Entity: map[string]*string{}, Values: map[string]float64{record.Key: record.Value}}
		for _, e := range record.Entity {
			q.Entity[e.Type] = e.Name
		}
		s.Quotas = append(s.Quotas, q)
	}
	for user, record := range image.SCRAMUsers {
		s.SCRAMUsers = append(s.SCRAMUsers, cluster.NewSCRAMUser(user.Name, user.Mechanism, record.Iterations))
	}
	return s
}
