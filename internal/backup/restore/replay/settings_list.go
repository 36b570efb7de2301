package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/config"
)

const settingsSubject = "settings"

// finding is what the checklist says about the settings of some topics. flags, if any, make klogfs topic alter remove a difference.
type finding struct {
	kind        checklist.Kind
	text, flags string
}

// findings has the names of the topics for each finding.
type findings map[finding][]string

func (all findings) add(t *topic, kind checklist.Kind, text string) {
	f := finding{kind: kind, text: text}
	all[f] = append(all[f], t.Name)
}

// listSettings compares the settings that the topics end with to the backup's. So each round lists all that still differs.
func (r *replay) listSettings(ctx context.Context) error {
	all := findings{}
	err := r.withMetadata(ctx, func(m cluster.Metadata, _ cluster.Broker) error {
		for _, t := range r.topics {
			r.compareLayout(t, m, all)
		}
		return nil
	})
	if err != nil {
		return err
	}
	differing := map[string][]*topic{}
	for _, t := range r.topics {
		for _, change := range t.source.Adapted {
			all.add(t, checklist.Differs, change+" for the new cluster")
		}
		if t.unreadable != nil {
			all.add(t, checklist.Unseen, fmt.Sprintf("the target doesn't show its settings, such as retention: %v", t.unreadable))
			continue
		}
		r.findUnseen(t, all)
		for _, key := range r.differingKeys(t) {
			differing[key] = append(differing[key], t)
		}
	}
	for key, topics := range differing {
		refused, err := r.tryValues(ctx, topics, key, func(t *topic) *string { return r.remedy(t, key) })
		if err != nil {
			return err
		}
		for _, t := range topics {
			f := r.describeDifference(t, key, refused[t])
			all[f] = append(all[f], t.Name)
		}
	}
	r.addFindings(all)
	return nil
}

// compareLayout compares the numbers of replicas and partitions.
func (r *replay) compareLayout(t *topic, m cluster.Metadata, all findings) {
	current := m.Topics[t.Name]
	replicas := cmp.Or(current.ReplicationFactor, int(t.Replicas))
	if replicas > 0 && replicas < t.source.OldReplicas && replicas != int(r.Replicas) {
		all.add(t, checklist.Differs, fmt.Sprintf("the replication factor is only %d, and was %d", replicas, t.source.OldReplicas))
	}
	if len(current.Leaders) > len(t.parts) {
		all.add(t, checklist.Differs, "the target has more partitions, so new records of a key may go to another one than its restored records")
	}
}

// findUnseen finds the keys for which a topic depends on a default that one of the clusters doesn't show.
func (r *replay) findUnseen(t *topic, all findings) {
	old := t.old()
	effective := r.defaults.with(t.ownInTheEnd())
	if t.source.Unsaved {
		all.add(t, checklist.Unseen, "the mirror couldn't save the newest settings: its status.json says why")
	}
	isAssumed := topicConfig(t.source.Inherited).has(maxBatchKey) // a store doesn't save its message.max.bytes
	if isAssumed && t.Largest > max(old.number(maxBatchKey, 0), effective.number(maxBatchKey, 0)) {
		all.add(t, checklist.Differs, fmt.Sprintf("the backup has a batch of %d bytes, which the target would refuse: raise %s", t.Largest, maxBatchKey))
	}
	var unknown, unseen, raised []string
	for _, key := range config.KeepingKeys {
		switch {
		case !config.HasEffect(key, effective.deletes(), effective.compacts()):
		case !old.has(key):
			unknown = append(unknown, key)
		case t.raised.has(key) && !r.defaults.has(key):
			raised = append(raised, key+"="+old[key])
		case !effective.has(key) && old[key] != "0":
			unseen = append(unseen, key+"="+old[key])
		}
	}
	add := func(keys []string, format string, reason error) {
		text := fmt.Sprintf(format, strings.Join(keys, ", "))
		if reason != nil {
			text += ": " + reason.Error()
		}
		if len(keys) > 0 {
			all.add(t, checklist.Unseen, text)
		}
	}
	add(unknown, "the backup doesn't tell the old %s: check that the target keeps as much", nil)
	add(raised, "keeping the old %s, because the target doesn't show its default", r.defaultsErr)
	add(unseen, "the target doesn't show its default, which may keep less than the old %s", r.defaultsErr)
}

// differingKeys returns the keys whose values differ from the backup's. Most defaults only tune the brokers, and don't count.
func (r *replay) differingKeys(t *topic) (keys []string) {
	old := t.old()
	own := t.ownInTheEnd()
	effective := r.defaults.with(own)
	for key := range old.with(own) {
		var differs bool
		switch {
		case key == policyKey:
			differs = !effective.hasPolicyOf(old)
		case topicConfig(t.source.Config).has(key):
			differs = !isSameValue(effective[key], old[key])
		case !old.has(key):
			differs = t.Config.has(key) || slices.Contains(t.stuck, key)
		case !effective.has(key), !config.HasEffect(key, effective.deletes(), effective.compacts()):
		case slices.Contains(config.KeepingKeys, key) && !t.Config.has(key):
			differs = config.KeepsLess(effective[key], old[key])
		case own.has(key), key == timestampTypeKey:
			differs = !isSameValue(effective[key], old[key])
		}
		if differs {
			keys = append(keys, key)
		}
	}
	return keys
}

// isSameValue compares two values, which brokers show in their own spelling.
func isSameValue(a, b string) bool {
	a = strings.TrimSpace(a)
	b = strings.TrimSpace(b)
	x, errA := strconv.ParseFloat(a, 64)
	y, errB := strconv.ParseFloat(b, 64)
	return strings.EqualFold(a, b) || errA == nil && errB == nil && x == y
}

// remedy returns the value to set for a key that differs, or nil if the topic should inherit it.
func (r *replay) remedy(t *topic, key string) *string {
	value, known := t.old()[key]
	if !known || !topicConfig(t.source.Config).has(key) && r.defaults[key] == value {
		return nil
	}
	return &value
}

// describeDifference describes a key that differs. refusal is the cluster's answer to the remedy.
func (r *replay) describeDifference(t *topic, key string, refusal error) finding {
	show := func(c topicConfig) string {
		if !c.has(key) {
			return "no " + key
		}
		return key + "=" + c[key]
	}
	old := t.old()
	f := finding{kind: checklist.Differs}
	f.text = fmt.Sprintf("the backup has %s, but the target %s", show(old), show(r.defaults.with(t.ownInTheEnd())))
	hasChanged := t.Config[key] != t.source.Config[key]
	remedy := r.remedy(t, key)
	switch {
	case key == policyKey && !old.has(key): // a guess could let retention delete the keys of a compacted topic
		f.kind = checklist.Unseen
	case refusal != nil:
		f.text += fmt.Sprintf(", and refuses the change: %v", refusal)
	case t.isOff(key):
		f.text += " once " + retentionFile + " has run: change it there"
	case key == minInSyncKey && t.Replicas > 0 && old.number(key, 0) > int64(t.Replicas):
		f.text += ", because it has too few replicas"
	case t.Append && !hasChanged: // the backup's value might delete them
		f.text += ", because the topic already had records"
	case remedy == nil:
		f.flags = "--delete-config " + usertext.ShellWord(key)
	case *remedy == "": // --config would remove the key
		f.text += ": set it with kafka-configs.sh --alter --add-config " + usertext.ShellWord(key+"=[]")
	default:
		f.flags = "--config " + usertext.ShellWord(key+"="+*remedy)
	}
	return f
}

// addFindings adds an item for each finding, and one for the other topics.
func (r *replay) addFindings(all findings) {
	named := map[string]bool{}
	byText := func(a, b finding) int { return strings.Compare(a.text+a.flags, b.text+b.flags) }
	for _, f := range slices.SortedFunc(maps.Keys(all), byText) {
		names := all[f]
		var words []string
		for _, name := range names {
			named[name] = true
			words = append(words, usertext.ShellWord(name))
		}
		item := checklist.Item{Kind: f.kind, Subject: settingsSubject, Names: names, Text: usertext.Escape(usertext.Summary(names) + ": " + f.text)}
		switch {
		case f.flags == "" || r.DryRun:
		case len(names) == 1:
			item.Command = fmt.Sprintf("klogfs topic alter %s --topic %s %s", r.Arguments, words[0], f.flags)
		default:
			item.Command = fmt.Sprintf(`for t in %s; do klogfs topic alter %s --topic "$t" %s; done`, strings.Join(words, " "), r.Arguments, f.flags)
		}
		r.report.Checklist.Add(item)
	}
	same := namesOf(filter(r.topics, func(t *topic) bool { return !named[t.Name] }))
	if len(same) > 0 {
		text := "the settings of " + usertext.Count(len(same), "topic", "topics") + ", or defaults that keep more"
		r.report.Checklist.Add(checklist.Item{Kind: checklist.Same, Subject: settingsSubject, Names: same, Text: text})
	}
}
