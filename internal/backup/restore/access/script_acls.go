package access

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/kafka/cluster"
)

// resources has the flag of kafka-acls.sh for each type of resource, and the operations that the tool takes for it besides ALL.
var resources = map[string]struct{ flag, operations string }{
	topicType:          {"topic", "READ WRITE CREATE DESCRIBE DELETE ALTER DESCRIBE_CONFIGS ALTER_CONFIGS"},
	groupType:          {"group", "READ DESCRIBE DELETE DESCRIBE_CONFIGS ALTER_CONFIGS"},
	clusterType:        {"cluster", "CREATE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE ALTER DESCRIBE"},
	"TRANSACTIONAL_ID": {"transactional-id", "DESCRIBE WRITE TWO_PHASE_COMMIT"},
	"DELEGATION_TOKEN": {"delegation-token", "DESCRIBE"},
	"USER":             {"user-principal", "CREATE_TOKENS DESCRIBE_TOKENS"},
}

// stage is a part of the script. Denials precede the grants that they restrict, and the script ends if one fails. ACLs on the cluster
// come last, because the first of them ends allow.everyone.if.no.acl.found there. Those that let users add ACLs lead them.
type stage int

const (
	denials stage = iota
	grants
	adminGrants
	clusterDenials
	clusterGrants
)

func stageOf(a cluster.ACL, missingDenials []cluster.ACL) stage {
	switch {
	case a.ResourceType != clusterType && a.PermissionType == deny:
		return denials
	case a.ResourceType != clusterType:
		return grants
	case a.PermissionType == deny:
		return clusterDenials
	case (a.Operation == "ALL" || a.Operation == "ALTER") && !isRestricted(a, missingDenials):
		return adminGrants
	}
	return clusterGrants
}

func isRestricted(a cluster.ACL, by []cluster.ACL) bool {
	return slices.ContainsFunc(by, func(denial cluster.ACL) bool { return restricts(denial, a) })
}

// isCreatable reports whether kafka-acls.sh can create an ACL as it is. The tool trims names, and would then grant to others.
func isCreatable(a cluster.ACL) bool {
	for _, name := range []string{a.ResourceName, a.Principal, a.Host} {
		if name == "" || name[0] <= ' ' || name[len(name)-1] <= ' ' || strings.Contains(name, "\x00") {
			return false
		}
	}
	resource, known := resources[a.ResourceType]
	hasOperation := a.Operation == "ALL" || slices.Contains(strings.Fields(resource.operations), a.Operation)
	hasPattern := a.PatternType == literal || a.PatternType == prefixed
	if a.ResourceType == clusterType {
		hasPattern = a.PatternType == literal && a.ResourceName == "kafka-cluster"
	}
	return known && hasOperation && hasPattern && (a.PermissionType == allow || a.PermissionType == deny)
}

// aclCommand is the start of a command. Each takes seconds, so one adds several operations for several principals.
type aclCommand struct {
	stage stage
	flags string
}

func (d *Difference) planACLs() {
	missingDenials := slices.DeleteFunc(slices.Clone(d.missing.ACLs), func(a cluster.ACL) bool { return a.PermissionType == allow })
	lostDenials := slices.DeleteFunc(slices.Clone(missingDenials), isCreatable)
	type holder struct {
		aclCommand
		principal string
	}
	operations := map[holder][]string{}
	for _, a := range d.missing.ACLs {
		if !isCreatable(a) || isRestricted(a, lostDenials) {
			d.byHand[ACLs] = append(d.byHand[ACLs], a.String())
			continue
		}
		permission := strings.ToLower(a.PermissionType)
		command := aclCommand{stageOf(a, missingDenials), resourceFlags(a) + flag(permission+"-host", a.Host)}
		h := holder{command, flag(permission+"-principal", a.Principal)}
		operations[h] = append(operations[h], flag("operation", strings.ReplaceAll(a.Operation, "_", "")))
	}
	principals := map[aclCommand][]string{}
	for h, flags := range operations {
		slices.Sort(flags)
		h.flags += strings.Join(flags, "")
		principals[h.aclCommand] = append(principals[h.aclCommand], h.principal)
	}
	inOrder := func(a, b aclCommand) int { return cmp.Or(cmp.Compare(a.stage, b.stage), cmp.Compare(a.flags, b.flags)) }
	for _, c := range slices.SortedFunc(maps.Keys(principals), inOrder) {
		onFailure := " || code=1"
		if c.stage == denials || c.stage == clusterDenials {
			onFailure = " || exit 1"
		}
		slices.Sort(principals[c])
		d.commands[ACLs] = append(d.commands[ACLs], `kafka-acls.sh "$@" --add`+c.flags+strings.Join(principals[c], "")+onFailure)
	}
}

func resourceFlags(a cluster.ACL) string {
	if a.ResourceType == clusterType {
		return " --cluster"
	}
	return flag(resources[a.ResourceType].flag, a.ResourceName) + flag("resource-pattern-type", strings.ToLower(a.PatternType))
}
