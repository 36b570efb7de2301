package access

import (
	"maps"
	"slices"
	"strings"

	"klogfs/internal/kafka/cluster"
)

// Words of an ACL.
const (
	topicType   = "TOPIC"
	groupType   = "GROUP"
	clusterType = "CLUSTER"
	literal     = "LITERAL"
	prefixed    = "PREFIXED"
	allow       = "ALLOW"
	deny        = "DENY"
)

// Scope says what is restored.
type Scope struct {
	// Topics has the new names by the old ones. Groups is set for those with offsets in these topics.
	Topics map[string]string
	Groups map[string]bool
	// LeftOut is set for the other topics of the backup.
	LeftOut map[string]bool
	// IsPart is set if the user has named the topics. Otherwise, topics and groups count even if they don't exist yet.
	IsPart bool
}

// Narrow drops what belongs to other topics and groups. Nothing tells which topics a quota, a user or a transactional ID is for.
func (b *Backup) Narrow(s Scope) {
	b.renamed = map[string][]cluster.ACL{}
	for old, name := range s.Topics {
		if name != old && len(aclsOfTopic(b.ACLs, old)) > 0 {
			b.renamed[name] = aclsOfTopic(b.ACLs, old)
		}
	}
	var kept, others []cluster.ACL
	for _, a := range b.ACLs {
		if s.concerns(a) {
			kept = append(kept, a)
		} else {
			others = append(others, a)
		}
	}
	// Without its exceptions, an ACL for many topics would grant more than it did.
	others = slices.DeleteFunc(others, func(other cluster.ACL) bool {
		return other.PermissionType == allow || !slices.ContainsFunc(kept, func(a cluster.ACL) bool { return restricts(other, a) })
	})
	b.ACLs = slices.Concat(kept, others)
	b.GroupConfigs = maps.Clone(b.GroupConfigs)
	maps.DeleteFunc(b.GroupConfigs, func(group string, _ map[string]string) bool { return s.IsPart && !s.Groups[group] })
}

func (s Scope) concerns(a cluster.ACL) bool {
	switch {
	case a.ResourceType == topicType && a.PatternType == literal && a.ResourceName != "*":
		name, isRestored := s.Topics[a.ResourceName]
		return name == a.ResourceName || !isRestored && !s.IsPart && !s.LeftOut[a.ResourceName]
	case a.ResourceType == topicType && s.IsPart:
		for old, name := range s.Topics {
			if covers(a, old) && covers(a, name) {
				return true
			}
		}
		return false
	case a.ResourceType == groupType && s.IsPart:
		for group := range s.Groups {
			if covers(a, group) {
				return true
			}
		}
		return covers(a, "*")
	}
	return true
}

func aclsOfTopic(all []cluster.ACL, topic string) []cluster.ACL {
	return slices.DeleteFunc(slices.Clone(all), func(a cluster.ACL) bool { return a.ResourceType != topicType || !covers(a, topic) })
}

// covers reports whether the pattern of an ACL may match a name.
func covers(a cluster.ACL, name string) bool {
	switch a.PatternType {
	case literal:
		return a.ResourceName == name || a.ResourceName == "*"
	case prefixed:
		return strings.HasPrefix(name, a.ResourceName)
	}
	return true
}

// restricts reports whether one ACL may deny something that another allows. It ignores hosts and operations, some of which imply others.
func restricts(denial, grant cluster.ACL) bool {
	const everybody = "User:*"
	if denial.PermissionType == allow || grant.PermissionType != allow || denial.ResourceType != grant.ResourceType {
		return false
	}
	sharesUser := denial.Principal == grant.Principal || denial.Principal == everybody || grant.Principal == everybody
	return sharesUser && (covers(denial, grant.ResourceName) || covers(grant, denial.ResourceName))
}
