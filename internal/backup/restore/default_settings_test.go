package restore_test

import (
	"slices"
	"strings"
	"testing"

	"klogfs/internal/backup/restore"
	"klogfs/internal/source/status"
)

// TestDefaultSettings: a restore names the selected topics whose settings the mirror has never read, and no others.
func TestDefaultSettings(t *testing.T) {
	s := newSource(t, "denied-0", "plain-0", "other-0")
	var topics []string
	for name, config := range map[string]string{"denied": "null", "plain": "{}", "other": "null"} {
		topic, err := s.Topic(name)
		s.must(err)
		s.must(s.AlterTopic(name, nil))
		topics = append(topics, `"`+name+`":{"topicId":"`+topic.ID+`","config":`+config+`}`)
	}
	slices.Sort(topics)
	dir := asMirror(t, s.closed(), `,"topics":{`+strings.Join(topics, ",")+`}`)
	r := run(t, dir, restore.Options{Topics: status.Selection{Exclude: []string{"other"}}})
	r.says("12 records behind", "couldn't save the settings of denied, so the cluster's defaults apply")
}
