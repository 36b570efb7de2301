package access

import (
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
)

var words = map[string]struct{ subject, noun string }{
	ACLs:         {"acls", "ACL"},
	Quotas:       {"quotas", "quota"},
	Users:        {"users", "SCRAM user"},
	GroupConfigs: {"groupSettings", "group setting"},
}

// Items describes the difference. command runs the script, and is empty in a dry run.
func (d *Difference) Items(command string) (items []checklist.Item) {
	var same []string
	for _, field := range Fields {
		found := d.lacking(field, command)
		if field == ACLs {
			found = append(found, d.notRenamed()...)
		}
		if d.backup.Unknown[field] != "" {
			text := fmt.Sprintf("the %ss of the old cluster: %s", words[field].noun, d.backup.Unknown[field])
			found = append(found, checklist.Item{Kind: checklist.Unseen, Text: text})
		}
		for _, item := range found {
			item.Subject = words[field].subject
			item.Text = usertext.Escape(item.Text)
			items = append(items, item)
		}
		if len(found) == 0 {
			same = append(same, words[field].noun+"s")
		}
	}
	if len(same) > 0 {
		text := strings.Join(same, ", ") + ": none is missing for these topics"
		items = append(items, checklist.Item{Kind: checklist.Same, Subject: "access", Text: text})
	}
	return items
}

// lacking returns an item if the target lacks entries of a field, or doesn't tell.
func (d *Difference) lacking(field, command string) []checklist.Item {
	owners := entries(&d.missing, field)
	if len(owners) == 0 {
		return nil
	}
	noun := words[field].noun
	what := fmt.Sprintf("%s (%s)", usertext.Count(len(owners), noun, noun+"s"), usertext.Summary(owners))
	item := checklist.Item{Kind: checklist.Differs, Count: int64(len(owners)), Text: "the target lacks " + what}
	item.Names = slices.Compact(owners)
	switch {
	case d.target.failed[field] != nil:
		item.Kind = checklist.Unseen
		item.Text = fmt.Sprintf("whether the target has the backup's %s: %v", what, d.target.failed[field])
	case field == Users:
		item.Text += ": no backup has their passwords, so add them with kafka-configs.sh"
	case field != ACLs:
		item.Text += ", or has other values"
	case d.target.settings.LacksAuthorizer:
		item.Text += ", and allows everything: give it an authorizer first"
	case slices.ContainsFunc(d.missing.ACLs, isOnCluster) && !slices.ContainsFunc(d.target.settings.ACLs, isOnCluster):
		item.Text += "; its first ACL on the cluster shuts out all others there, so its brokers must be in super.users"
	}
	if len(d.byHand[field]) > 0 {
		item.Text += "; Kafka's tools can't safely create these, so use its admin API: " + usertext.Summary(d.byHand[field])
	}
	if len(d.commands[field]) > 0 {
		item.Command = command
	}
	return []checklist.Item{item}
}

func isOnCluster(a cluster.ACL) bool { return a.ResourceType == clusterType }

// notRenamed returns an item if renamed topics lack ACLs of their old names, also after the script. That doesn't move them, because
// the old cluster granted nothing on the new names.
func (d *Difference) notRenamed() []checklist.Item {
	all := slices.Concat(d.target.settings.ACLs, d.missing.ACLs)
	right := func(a cluster.ACL) [4]string { return [4]string{a.Principal, a.Host, a.Operation, a.PermissionType} }
	item := checklist.Item{Kind: checklist.Differs}
	for name, old := range d.backup.renamed {
		lost := without(old, aclsOfTopic(all, name), right)
		if len(lost) > 0 {
			item.Names = append(item.Names, name)
			item.Count += int64(len(lost))
		}
	}
	if item.Count == 0 {
		return nil
	}
	if d.target.failed[ACLs] != nil {
		item.Kind = checklist.Unseen
	}
	slices.Sort(item.Names)
	item.Text = "the ACLs keep the old names of topics: check who may use " + usertext.Summary(item.Names)
	return []checklist.Item{item}
}
