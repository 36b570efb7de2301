package status

import (
	"fmt"
	"slices"
	"time"

	"klogfs/internal/base/usertext"
)

// The values of Change.Setting.
const (
	KeepSetting   = "keep"
	PolicySetting = "cleanup.policy"
)

// Change is a change that will remove records from the copy. It waits, because it may be a mistake.
type Change struct {
	Setting string `json:"setting"`
	// Topic is empty for KeepSetting.
	Topic string `json:"topic,omitempty"`
	From  string `json:"from"`
	To    string `json:"to"`
	// Due is the time from which a mirror that runs applies the change.
	Due time.Time `json:"due"`
}

// Explain says what will happen and when, and how to keep the records.
func Explain(c Change) (effect, undo string) {
	due := c.Due.UTC().Format(time.RFC3339)
	if c.Setting == KeepSetting {
		effect = fmt.Sprintf("--keep %s replaces %s at %s, also for the -stray directories", c.To, c.From, due)
		return effect, "run the mirror with --keep " + c.From
	}
	effect = fmt.Sprintf("%s=%s applies to the copy of %s at %s", c.Setting, c.To, c.Topic, due)
	if c.From == "" {
		return effect, "make cleanup.policy empty again in the cluster"
	}
	return effect, "set cleanup.policy=" + c.From + " again in the cluster"
}

// Summarize joins the changes of topics that differ only in their times, because a default of the brokers changes thousands.
// Each result has the earliest time, and some of the names as its Topic.
func Summarize(changes []Change) (joined []Change) {
	var topics [][]string
	for _, c := range changes {
		i := slices.IndexFunc(joined, func(j Change) bool { return j.Setting == c.Setting && j.From == c.From && j.To == c.To })
		if i < 0 {
			i = len(joined)
			joined = append(joined, c)
			topics = append(topics, nil)
		}
		topics[i] = append(topics[i], c.Topic)
		if c.Due.Before(joined[i].Due) {
			joined[i].Due = c.Due
		}
	}
	for i := range joined {
		joined[i].Topic = usertext.Summary(topics[i])
	}
	return joined
}
