package serve

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/internal/test/teststore"
	"klogfs/logstore/config"
)

// set changes keys of the topic t, or replaces all. Each setting is key=value.
func (s *testServer) set(replace bool, want error, settings ...string) {
	s.tb.Helper()
	var changes []kadm.AlterConfig
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		changes = append(changes, kadm.AlterConfig{Name: key, Value: &value})
	}
	admin := kadm.NewClient(s.client())
	alter := admin.AlterTopicConfigs
	if replace {
		alter = admin.AlterTopicConfigsState
	}
	answers, err := alter(s.tb.Context(), changes, "t")
	if err != nil || !errors.Is(answers[0].Err, want) {
		s.tb.Errorf("%s: got %+v and %v, want %v", settings, answers, err, want)
	}
}

func TestStoredSettingsHoldUpNoChange(t *testing.T) {
	for _, stored := range []string{"compression.type=none", "compression.gzip.level=0", "max.compaction.lag.ms=5"} {
		s := startStore(t, Options{}, "log.cleaner.min.compaction.lag.ms=9")
		s.createTopic("t", 1, stored)
		s = s.restart()
		s.set(false, nil, "retention.ms=1")
		s.set(true, nil, "retention.ms=2", stored)
		s.set(true, nil, "retention.ms=3")
		s.set(false, kerr.InvalidConfig, stored)
		s.set(true, kerr.InvalidConfig, stored)
	}
}

func TestEmptyPolicy(t *testing.T) {
	for _, replace := range []bool{false, true} {
		s := startStore(t, Options{}, "log.cleanup.policy=compact,delete")
		s.createTopic("t", 1)
		s.set(replace, nil, "cleanup.policy=")
		s.set(false, nil, "retention.ms=1")
		s = s.restart()
		p := s.partition("t-0")
		shown := s.source.TopicConfig(s.source.Catalog(false).ByName["t"])["cleanup.policy"]
		if c := p.Config(); c.Compact || c.Delete || shown != (config.Value{Source: config.SourceTopic}) {
			t.Fatalf("the policy is %+v, with %+v", shown, c)
		}
		teststore.Produce(t, p, "a", "b")
		if start, err := p.DeleteRecords(1); start != 1 {
			t.Errorf("after a request to delete a record, the log starts at %d: %v", start, err)
		}
	}
}
