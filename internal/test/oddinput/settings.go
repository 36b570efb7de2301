package oddinput

import (
	"fmt"
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
)

// A setting is a key of a topic as DescribeConfigs lists it.
type setting struct {
	Value string
	Type  kmsg.ConfigType
}

// describe returns all keys of a topic.
func (s Server) describe(t *testing.T, topic string) map[string]setting {
	t.Helper()
	resources := []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}}
	settings := map[string]setting{}
	fixture.Until(t, func() error { // a broker learns of a new topic a little later
		described := mustAsk[*kmsg.DescribeConfigsResponse](t, s, &kmsg.DescribeConfigsRequest{Version: 4, Resources: resources}).Resources[0]
		for _, key := range described.Configs {
			settings[key.Name] = setting{*key.Value, key.ConfigType}
		}
		return kerr.ErrorForCode(described.ErrorCode)
	})
	return settings
}

// CheckCopyOfTopic creates a topic with all keys that another server lists for its own. This server
// must list the same values for it, and the same keys and types for a plain topic.
func (s Server) CheckCopyOfTopic(t *testing.T, from Server) {
	from.mustCreate(t, "odd-original", 1, nil)
	want := from.describe(t, "odd-original")
	values := map[string]string{}
	for key, described := range want {
		values[key] = described.Value
	}
	s.mustCreate(t, "odd-copy", 1, values)
	if diff := cmp.Diff(want, s.describe(t, "odd-copy")); diff != "" {
		t.Errorf("the copy of a topic differs (-original +copy):\n%s", diff)
	}
	s.mustCreate(t, "odd-plain", 1, nil)
	plain := s.describe(t, "odd-plain")
	if !maps.EqualFunc(want, plain, func(a, b setting) bool { return a.Type == b.Type }) {
		t.Errorf("a new topic has other keys or types (-original +new):\n%s", cmp.Diff(want, plain))
	}
}

const invalidConfig = "INVALID_CONFIG"

var settingCases = []struct{ key, value, klogfs, broker string }{
	{"cleanup.policy", "", taken, same},
	{"cleanup.policy", "Compact", invalidConfig, same},
	{"compression.type", "none", invalidConfig, same},
	{"compression.gzip.level", "0", invalidConfig, same},
	{"segment.bytes", "1000", taken, invalidConfig},
	{"min.insync.replicas", "2", taken, same},
	{"local.retention.ms", "1000", taken, same},
	{"local.retention.ms", "-3", invalidConfig, same},
	{"remote.copy.lag.ms", "10", taken, same},
	{"remote.log.copy.disable", "true", taken, same},
	{"remote.log.copy.disable", "yes", invalidConfig, same},
	{"remote.storage.enable", "true", invalidConfig, same},
	{"leader.replication.throttled.replicas", "*", taken, same},
	{"leader.replication.throttled.replicas", "0:1,1:1", taken, same},
	{"leader.replication.throttled.replicas", "all", invalidConfig, same},
	{"errors.deadletterqueue.group.enable", "true", taken, same},
	{"max.decompressed.message.bytes", "1000", invalidConfig, taken},
	{"internal.segment.bytes", "1000", invalidConfig, taken},
	{"message.format.version", "3.0", invalidConfig, same},
}

// CheckSettings creates topics with unusual values. A topic must show its value, and take records.
func (s Server) CheckSettings(t *testing.T) {
	for i, c := range settingCases {
		topic := fmt.Sprint("odd-setting-", i)
		got := s.create(t, topic, 1, map[string]string{c.key: c.value})
		if want := s.choose(c.klogfs, c.broker); got != want {
			t.Errorf("%s=%s: got %s, want %s", c.key, c.value, got, want)
		}
		if got != taken {
			continue
		}
		shown := s.describe(t, topic)[c.key].Value
		produced := s.produce(t, topic, 0, newDraft().encode())
		if shown != c.value || produced != taken {
			t.Errorf("%s=%s: the topic has %q, and a batch is %s", c.key, c.value, shown, produced)
		}
	}
}
