package replay

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
)

// A catch-up may select fewer topics than the first round. The others stay in the journal as their last round has left them, so
// a later round can go on with them. The journal keeps the command, the directory and the lock of the first round.

// OpenMove is OpenJournal for a catch-up. If the command has no journal, it opens that of a command with more topics.
func OpenMove(stateDir, clusterID, command string, readOnly bool) (*Journal, error) {
	first, err := findFirstCommand(stateDir, clusterID, command)
	if err != nil {
		return nil, err
	}
	j, err := OpenJournal(stateDir, clusterID, first, readOnly)
	if err == nil && first != command {
		j.narrowed = command
	}
	return j, err
}

func findFirstCommand(stateDir, clusterID, command string) (string, error) {
	key := journalKey(clusterID, command)
	own, err := unfinished(stateDir, "-"+key)
	if err != nil || len(own) > 0 || lastFinished(stateDir, key) != "" {
		return command, err
	}
	choice := ParseCommand(command)
	isChosen := func(t *topicState) bool { return choice.Topics.Has(t.OldName) }
	matches := map[string]string{}
	for dir, s := range readableStates(stateDir) {
		sharesTopic := slices.ContainsFunc(slices.Collect(maps.Values(s.Topics)), isChosen)
		if s.ClusterID == clusterID && sharesTopic && choice.narrows(ParseCommand(s.Command)) {
			matches[s.Command] = max(matches[s.Command], dir)
		}
	}
	var found []string
	for _, first := range slices.Sorted(maps.Keys(matches)) {
		command = first
		found = append(found, first+" in "+usertext.ShellPath(matches[first]))
	}
	if len(found) > 1 {
		return "", Refuse("--catch-up with these topics could go on with several restores: %s: "+
			"move the directories of the wrong ones out of --state-dir", strings.Join(found, ", and "))
	}
	return command, nil
}

// RoundChoice returns the topics of the journal's round. isOther is set if this run has another command.
func (j *Journal) RoundChoice() (_ Choice, isOther bool) {
	return ParseCommand(cmp.Or(j.Narrowed, j.Command)), j.Narrowed != j.narrowed
}

// allTopics returns the topics of this round, and then those that it leaves out. The latter are copies without a source.
func (r *replay) allTopics() []*topic {
	all := slices.Clone(r.topics)
	for _, name := range slices.Sorted(maps.Keys(r.journal.Topics)) {
		if t := r.journal.Topics[name]; t.LeftOut {
			state := *t
			state.Retention = r.retentionOfLeftOut(t)
			all = append(all, &topic{topicState: &state})
		}
	}
	return all
}

// retentionOfLeftOut returns Plan.Retention with the old values instead of the cluster's defaults, which this round doesn't
// compare with them. A limit that the backup lacks stays off.
func (r *replay) retentionOfLeftOut(t *topicState) changes {
	old := mostRetention
	switch {
	case len(t.OldRetentions) > 0:
		old = t.OldRetentions[0]
	case len(r.topics) > 0: // an earlier release has sent it
		old = r.topics[0].retentionIn(t.Config)
	}
	retention := maps.Clone(t.Retention)
	for key, limit := range map[string]int64{retentionTimeKey: old.Ms, retentionSizeKey: old.Bytes} {
		if value, isOff := retention[key]; isOff && value == nil {
			retention[key] = new(strconv.FormatInt(max(limit, -1), 10))
		}
	}
	return retention
}

// allParts returns the partitions of allTopics.
func (r *replay) allParts() []*partition {
	all := slices.Clone(r.parts)
	for _, t := range r.allTopics()[len(r.topics):] {
		for number, state := range t.Partitions {
			tp := naming.TopicPartition{Topic: t.Name, Partition: int32(number)}
			all = append(all, &partition{partitionState: state, TopicPartition: tp, topic: t, index: len(all)})
		}
	}
	return all
}
