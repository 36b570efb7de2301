package replay

import (
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/base/usertext"
)

// Finding is something about a topic that only one round can see, and that stays true. The journal stores it by this name.
type Finding string

// The findings. Each is the subject of an item in the checklist.
const (
	AcceptedLoss   Finding = "acceptedLoss"
	SkippedDamage  Finding = "damage"
	UnknownSchemas Finding = "schemas"
	otherProducers Finding = "otherProducers"
)

// findingItems has the item for each finding. Its text has a %s for the topics.
var findingItems = map[Finding]checklist.Item{
	AcceptedLoss:  {Kind: checklist.Differs, Text: "--accept-loss has passed over lost records or tombstones of %s"},
	SkippedDamage: {Kind: checklist.Differs, Text: "--on-corrupt skip has passed over damage in %s"},
	UnknownSchemas: {
		Kind: checklist.Unseen,
		Text: "whether the target's registry has the right schemas for %s, because the restore couldn't confirm all IDs when it sent " +
			"the records: compare the schemas of both registries; if the backup has them, name their topic with --schemas-topic",
	},
	otherProducers: {
		Kind: checklist.Differs,
		Text: "other producers wrote to %s during the restore: their records are between the restored ones",
	},
}

// Remember keeps a finding about some topics for the checklists of all later rounds.
func (j *Journal) Remember(f Finding, topics ...string) {
	if len(topics) == 0 {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.Findings == nil {
		j.Findings = map[Finding][]string{}
	}
	j.Findings[f] = sortedSet(append(j.Findings[f], topics...))
}

// forgetFindings is for a topic that is sent anew.
func (j *Journal) forgetFindings(topic string) {
	for f, topics := range j.Findings {
		j.Findings[f] = slices.DeleteFunc(topics, func(name string) bool { return name == topic })
	}
}

// listFindings adds to the checklist how the records differ from the backup's, whichever round has caused that.
func (r *replay) listFindings() {
	for _, f := range slices.Sorted(maps.Keys(r.journal.Findings)) {
		if item, known := findingItems[f]; known {
			r.listNames(item.Kind, string(f), r.journal.Findings[f], item.Text)
		}
	}
	var reordered []string
	for _, p := range r.parts {
		if p.Reordered.To > p.Reordered.From {
			reordered = append(reordered, p.String())
		}
	}
	r.listNames(checklist.Differs, "order", reordered, "transactions that were open during the first restore now follow later records of other "+
		"producers in %s: --hold-back in a first restore avoids that; to get the backup's order, "+r.journal.StartOver())
	if r.journal.Round == 0 { // the user has just asked for the rest
		return
	}
	appended := filter(r.topics, func(t *topic) bool { return t.Append && !t.source.Unused })
	r.listNames(checklist.Differs, "append", namesOf(appended), "the target had other records in %s before --append")
	if r.journal.Since != nil {
		r.listNames(checklist.Differs, "since", namesOf(r.topics), "--since has left out any older records of %s")
	}
}

// listNames adds an item to the checklist if there are any names. format has a %s for them.
func (r *replay) listNames(kind checklist.Kind, subject string, names []string, format string) {
	if len(names) > 0 {
		r.report.Checklist.Add(checklist.Item{Kind: kind, Subject: subject, Names: names, Text: fmt.Sprintf(format, usertext.Summary(names))})
	}
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
