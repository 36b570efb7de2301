package replay

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/base/usertext"
)

// DeletionsSubject is the subject of the items about records that the old cluster has deleted.
const DeletionsSubject = "deletedRecords"

// deletionsFile has the offsets for klogfs delete-records.
const deletionsFile = "delete-records.json"

// listDeletions replaces the items with DeletionsSubject. Only the partitions in judged can differ.
func (r *replay) listDeletions(ctx context.Context, judged []*partition) error {
	list := &r.report.Checklist
	*list = slices.DeleteFunc(*list, func(i checklist.Item) bool { return i.Subject == DeletionsSubject })
	r.listUnseenDeletions(judged)
	early := slices.DeleteFunc(slices.Clone(judged), func(p *partition) bool { return p.Deletions.Early <= max(p.logStart, p.Origin) })
	if len(early) == 0 && r.DryRun {
		return nil
	}
	if len(early) == 0 {
		_, err := r.journal.saveFile(deletionsFile, nil) // its offsets would be wrong for a topic that is sent anew
		return err
	}
	item := r.describeEarly(early)
	command, err := r.deleteCommand(early)
	if err != nil {
		return err
	}
	item.Command, err = r.withDeletePolicy(ctx, command, early)
	list.Add(item)
	return err
}

func (r *replay) listUnseenDeletions(judged []*partition) {
	var doubtful, hidden []string
	for _, p := range judged {
		if p.Deletions.Doubtful > max(p.logStart, p.Deletions.Early) {
			doubtful = append(doubtful, p.String())
		}
	}
	r.listNames(checklist.Unseen, DeletionsSubject, doubtful,
		"whether it was retention that has deleted records of %s in the old cluster: the target still has them")
	var reason string
	for _, t := range r.topics {
		if why := t.source.Histories[0].Deletion.Hidden; why != "" && !t.isPurgedByDesign() {
			hidden = append(hidden, t.Name)
			reason = why
		}
	}
	r.listNames(checklist.Unseen, DeletionsSubject, hidden, "whether the old cluster has deleted records of %s early: "+reason)
}

func (r *replay) describeEarly(early []*partition) checklist.Item {
	item := checklist.Item{Kind: checklist.Differs, Subject: DeletionsSubject, Blocks: !r.AcceptLoss}
	var own losses
	for _, p := range early {
		item.Names = append(item.Names, p.String())
		item.Count += p.Deletions.Early - max(p.logStart, p.Origin)
		own.add(p, p.Origin-p.logStart)
	}
	item.Text = fmt.Sprintf("the old cluster has deleted records early, and the target still has %s from before its log start in %s",
		usertext.Count(item.Count, "record", "records"), usertext.Summary(item.Names))
	if early[0].history().Deletion.IsArchive {
		item.Text += ", including any that only the archive had"
	}
	if own.total > 0 {
		item.Text += fmt.Sprintf("; deleting them also deletes up to %s of the target's own, from before --append: %s",
			usertext.Count(own.total, "record", "records"), usertext.Summary(own.places))
	}
	if item.Blocks {
		item.Text += "; delete them, or keep them with --accept-loss"
	}
	return item
}

// deleteCommand returns the command that deletes the records. It reads the offsets from a file, except after a dry run.
func (r *replay) deleteCommand(early []*partition) (string, error) {
	var entries []string
	for _, p := range early {
		entries = append(entries, fmt.Sprintf(`{"topic":%q,"partition":%d,"offset":%d}`, p.Topic, p.Partition, p.Deletions.Early))
	}
	offsets := `{"version":1,"partitions":[` + strings.Join(entries, ",") + "]}"
	command := "klogfs delete-records " + r.Arguments + " --offset-json-file "
	if r.DryRun {
		return "echo " + usertext.ShellWord(offsets) + " | " + command + "-", nil
	}
	path, err := r.journal.saveFile(deletionsFile, []byte(offsets+"\n"))
	return command + usertext.ShellPath(path), err
}

// withDeletePolicy lets a command delete records of topics that are only compacted. Retention stays off meanwhile.
func (r *replay) withDeletePolicy(ctx context.Context, command string, early []*partition) (string, error) {
	var names []string
	for _, p := range early {
		names = append(names, p.Topic)
	}
	names = slices.Compact(names)
	configs, err := r.readConfigs(ctx, names)
	for _, name := range names {
		c := configs[name]
		if effective := effectiveConfig(c); effective.deletes() || !effective.compacts() {
			continue
		}
		alter := "klogfs topic alter " + r.Arguments + " " + usertext.ShellWord("--topic="+name)
		command = fmt.Sprintf("(%s --config %s=compact,delete --config %s=-1 --config %s=-1 && %s; code=$?; %[1]s",
			alter, policyKey, retentionTimeKey, retentionSizeKey, command)
		for _, key := range []string{policyKey, retentionTimeKey, retentionSizeKey} {
			if value, isSet := c.Own[key]; isSet {
				command += " --config " + usertext.ShellWord(key+"="+value)
			} else {
				command += " --delete-config " + key
			}
		}
		command += " && exit $code)"
	}
	return command, err
}
