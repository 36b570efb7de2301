package replay

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
)

// planSettingsAgain plans the settings of the topics of earlier rounds. Those with new records are held as in the first
// round, and then get back what they have now.
func (r *replay) planSettingsAgain(ctx context.Context, topics []*topic, current map[string]cluster.TopicConfig) error {
	drafts := map[*topic]*draft{}
	for _, t := range topics {
		c := current[t.Name]
		if c.Err != nil { // what can't be read can't be put back
			t.Compacts = t.mayBeCompacted()
		} else {
			// What isn't off any more was turned on by the user.
			maps.DeleteFunc(t.Retention, func(key string, _ *string) bool { return c.Own[key] != "-1" })
		}
		if c.Err == nil && !t.is(verified) {
			drafts[t] = &draft{current: c}
		}
		if err := r.compareSettings(t, c); err != nil {
			return err
		}
	}
	busy := filter(topics, func(t *topic) bool { return drafts[t] != nil })
	if err := r.findKeyless(ctx, busy, drafts); err != nil {
		return err
	}
	if err := r.holdSettings(ctx, busy, drafts); err != nil {
		return err
	}
	for _, t := range busy {
		leftToUser := t.Retention
		if err := t.adopt(drafts[t]); err != nil {
			return err
		}
		maps.Copy(t.Final, t.Retention)
		t.Retention = leftToUser
	}
	return nil
}

// compareSettings finds the settings that have changed in the backup, and refuses another policy. listSettings names the others. They
// aren't applied, because they may delete records, or undo what the user has chosen. But a retention that is still off changes in the script.
func (r *replay) compareSettings(t *topic, c cluster.TopicConfig) error {
	wanted := topicConfig(t.source.Config)
	effective := effectiveConfig(c)
	var flags []string
	for _, key := range slices.Sorted(maps.Keys(t.Config.with(wanted))) {
		value, set := wanted[key]
		isOff := t.isOff(key)
		switch {
		case t.Config[key] == value && t.Config.has(key) == set:
		case isOff && set:
			t.Retention[key] = &value
			t.Config[key] = value
		case isOff:
			t.Retention[key] = nil
			delete(t.Config, key)
		case set && effective[key] == value:
			t.Config[key] = value
		case set:
			flags = append(flags, "--config "+usertext.ShellWord(key+"="+value))
		case c.Own[key] == t.Config[key]:
			flags = append(flags, "--delete-config "+usertext.ShellWord(key))
		default:
			delete(t.Config, key)
		}
	}
	if len(flags) == 0 {
		return nil
	}
	what := fmt.Sprintf("the settings of topic %s have changed in the backup", t.OldName)
	repair := fmt.Sprintf("run klogfs topic alter on the target with --topic %s %s", usertext.ShellWord(t.Name), strings.Join(flags, " "))
	if slices.Contains(flags, "--config "+usertext.ShellWord(policyKey+"=")) { // that flag would remove the key
		repair = fmt.Sprintf("run kafka-configs.sh on the target with --alter --topic %s --add-config 'cleanup.policy=[]'", t.Name)
	}
	if !t.Config.hasPolicyOf(wanted) && !effective.hasPolicyOf(wanted) {
		return r.lose(what+", and with the old "+policyKey+" the target may keep other records", repair)
	}
	return nil
}

// releaseEarlier gives the topics of earlier rounds their own settings, if this round holds them. It is for a round that may never
// finish, because applications use these topics.
func (r *replay) releaseEarlier(ctx context.Context) error {
	topics := filter(r.topics, func(t *topic) bool { return t.Again && len(t.First) > 0 })
	current, err := r.readConfigs(ctx, namesOf(topics))
	if err != nil {
		return err
	}
	return r.release(ctx, filter(topics, func(t *topic) bool { return t.configured || t.isHeld(current[t.Name]) }))
}

// planReleased plans the settings of those topics anew that a resumed round no longer holds. The user may have changed them since.
func (r *replay) planReleased(ctx context.Context, topics []*topic) error {
	topics = filter(topics, func(t *topic) bool { return len(t.First) > 0 })
	current, err := r.readConfigs(ctx, namesOf(topics))
	if err != nil {
		return err
	}
	topics = filter(topics, func(t *topic) bool { return !t.isHeld(current[t.Name]) })
	for _, t := range topics {
		t.First = nil
		t.Final = nil
	}
	return r.planSettingsAgain(ctx, topics, current)
}

// isHeld reports whether a topic's configuration still has First, or a part of it that no user would set.
func (t *topic) isHeld(c cluster.TopicConfig) bool {
	if claim := c.Own[afterKey]; isClaim(claim) {
		return claim == t.First[afterKey]
	}
	for key, value := range t.First {
		if value == anyTime && c.Own[key] == anyTime {
			return true
		}
	}
	return t.isIn(c)
}
