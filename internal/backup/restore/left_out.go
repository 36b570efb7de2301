package restore

import (
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
)

// withTopicsOfRound returns the options with the topics of the journal's round. An interrupted round must finish with all of
// them, because it holds their settings, and may have batches in doubt.
func withTopicsOfRound(opts Options, journal *replay.Journal) Options {
	if choice, isOther := journal.RoundChoice(); isOther || journal.Narrowed != "" {
		opts.Topics = choice.Topics
		opts.Rename = choice.Renamed()
	}
	return opts
}

// giveUpTopic leaves a topic out that was deleted in the backup, if that is accepted.
func (r *round) giveUpTopic(name string) error {
	t := r.journal.Topics[name]
	what := fmt.Sprintf("the backup no longer has the topic %s, so the target may lack its last records", t.OldName)
	command := r.deleteTopicCommand(name)
	switch {
	case r.opts.AcceptLoss:
	case command == "":
		return replay.Refuse("%s: add --accept-loss to keep it as it is", what)
	default:
		return replay.Refuse("%s: delete %s in the target, too, or add --accept-loss to keep it as it is; to delete it, run: %s", what, name, command)
	}
	r.Warn(what)
	t.LeftOut = true
	t.Gone = true
	return nil
}

// deleteTopicCommand returns "" if the target's topic may have records of its own.
func (r *round) deleteTopicCommand(name string) string {
	if r.journal.Moved || r.journal.Topics[name].Append {
		return ""
	}
	return "klogfs topic delete " + r.opts.Arguments + " " + usertext.ShellWord("--topic="+name)
}

// listLeftOut describes the topics of the move that this round doesn't have.
func (r *round) listLeftOut() (items []checklist.Item) {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(r.journal.Topics)) {
		switch t := r.journal.Topics[name]; {
		case t.Gone && !naming.IsRepartitionTopic(t.OldName):
			items = append(items, checklist.Item{
				Kind: checklist.Differs, Subject: "deletedTopics", Names: []string{name}, Command: r.deleteTopicCommand(name),
				Text: fmt.Sprintf("the old cluster has deleted the topic %s, and the target still has its records in %s", t.OldName, name),
			})
		case t.LeftOut && !t.Gone:
			names = append(names, t.OldName)
		}
	}
	first := replay.ParseCommand(r.journal.Command)
	for name, isUnselected := range r.unselected { // also those that no round has sent
		if isUnselected && r.journal.Narrowed != "" && first.Topics.Has(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return items
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return append(items, checklist.Item{
		Kind: checklist.Differs, Subject: "leftOutTopics", Names: names,
		Text: "these topics were left out, so their records and their groups' offsets are incomplete in the target: " +
			usertext.Escape(usertext.Summary(names)),
	})
}
