package oddinput

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// oddValues are tried for each key. They have both sides of each limit.
var oddValues = []string{
	"-131073", "-131072", "-3", "-2", "-1", "-0", "0", "+1", "3", "4", "09", "10", "12", "14", "17", "18", "22", "23", "1048575", "1048576",
	"2147483639", "2147483640", "2147483647", "2147483648", "9223372036854775807", "9223372036854775808",
	"", " ", " 1\t", "1\u00a0", "0x1", "1_0", ".5", "0.5_0", "1.0", "1.1", "1e-1", "0x1p-1", "0.5f", "NaN", "inf",
	"true", "TRUE", " False", "yes", "producer", "uncompressed", "none", "gzip", "GZIP", "snappy", "lz4", "zstd",
	"CreateTime", "LogAppendTime", "logappendtime",
	"delete", "Compact", "compact , delete", "compact,DELETE", "compact,\u00a0delete", "compact,compact", "compact,", ",", "[compact]",
	"*", "0:1, 1:1", "0:1,0:1", "*,0:1",
}

// oddChanges are made for real, and one after the other. A key without a value has null. Only IncrementalAlterConfigs
// gets those that append (+), subtract (-) or delete (!).
var oddChanges = []string{
	"compression.type=none", "compression.gzip.level=0", "cleanup.policy=Compact", "preallocate=TRUE", "Retention.ms=1", "retention.ms",
	"retention.ms=1;retention.ms=2", "remote.storage.enable=true;cleanup.policy=delete",
	"local.retention.ms=9;retention.ms=5;remote.copy.lag.ms=99;remote.log.copy.disable=true", "local.retention.bytes=9;retention.bytes=5",
	"segment.ms=5;segment.jitter.ms=9", "segment.bytes=1048576;max.message.bytes=2000000", "compression.type=lz4;compression.zstd.level=9",
	"min.compaction.lag.ms=6;max.compaction.lag.ms=5", "min.compaction.lag.ms=5;max.compaction.lag.ms=5",
	"min.compaction.lag.ms=6", "max.compaction.lag.ms=4", "min.compaction.lag.ms=6;!max.compaction.lag.ms",
	"cleanup.policy=", "+cleanup.policy=COMPACT", "+cleanup.policy=compact,delete", "+cleanup.policy=compact", "-cleanup.policy=other",
	"+cleanup.policy=", "+cleanup.policy=,compact", "+cleanup.policy=compact,", "+cleanup.policy=compact, delete", "+cleanup.policy",
	"-cleanup.policy=", "-cleanup.policy=delete,compact", "!cleanup.policy", "+retention.ms=1", "-retention.ms=1",
}

var operations = map[byte]kmsg.IncrementalAlterConfigOp{
	'+': kmsg.IncrementalAlterConfigOpAppend, '-': kmsg.IncrementalAlterConfigOpSubtract, '!': kmsg.IncrementalAlterConfigOpDelete,
}

// These match the settings that only one of the servers takes.
var (
	onlyKlogfs = regexp.MustCompile(`^segment\.bytes=(\d\d|1048575)$`)
	onlyBroker = regexp.MustCompile(`^(max\.decompressed\.message\.bytes=.*|retention\.bytes=-([23]|\d{6})|segment\.index\.bytes=(4|09|10)|` +
		`min\.cleanable\.dirty\.ratio=(0\.5f|NaN)|.*\.throttled\.replicas=,)$`)
)

// CompareSettings checks that klogfs and a broker give the same answers for all keys of a topic, in each request that sets them.
func (s Server) CompareSettings(t *testing.T, broker Server) {
	for _, server := range []Server{s, broker} {
		server.configure(t, kmsg.CreateTopics, false, "odd-old", slices.Repeat([]string{"retention.ms=-1"}, len(oddValues)))
	}
	keys := slices.Sorted(maps.Keys(broker.describe(t, "odd-old-0")))
	for _, request := range []kmsg.Key{kmsg.CreateTopics, kmsg.IncrementalAlterConfigs, kmsg.AlterConfigs} {
		for _, key := range keys {
			var changes []string
			for _, value := range oddValues {
				changes = append(changes, key+"="+value)
			}
			s.compareAnswers(t, broker, request, true, "odd-new", changes...)
		}
		for i, change := range oddChanges {
			if request == kmsg.IncrementalAlterConfigs || !strings.ContainsAny(change, "+-!") {
				s.compareAnswers(t, broker, request, true, fmt.Sprint("odd-new-", i), change)
				s.compareAnswers(t, broker, request, false, fmt.Sprint("odd-new-", i), change)
			}
		}
	}
}

// compareAnswers sends the same changes to both servers. prefix is for the names of new topics.
func (s Server) compareAnswers(t *testing.T, broker Server, request kmsg.Key, onlyCheck bool, prefix string, changes ...string) {
	if request != kmsg.CreateTopics {
		prefix = "odd-old"
	}
	ours := s.configure(t, request, onlyCheck, prefix, changes)
	theirs := broker.configure(t, request, onlyCheck, prefix, changes)
	for i, change := range changes {
		topic := fmt.Sprint(prefix, "-", i)
		got, want := ours[topic], theirs[topic]
		switch {
		case got == want && (got == taken || got == invalidConfig || got == kerr.InvalidRequest.Message):
		case got == taken && want == invalidConfig && onlyKlogfs.MatchString(change):
		case got == invalidConfig && want == taken && onlyBroker.MatchString(change):
		default:
			t.Errorf("%s (validate only: %t) with %q: got %s, and %s from the broker", request.Name(), onlyCheck, change, got, want)
		}
	}
}

// configure sends one request, with the first change for the topic prefix-0 and so on. It returns the outcomes by topic.
func (s Server) configure(t *testing.T, request kmsg.Key, onlyCheck bool, prefix string, changes []string) map[string]string {
	create := &kmsg.CreateTopicsRequest{Version: 4, ValidateOnly: onlyCheck, TimeoutMillis: 120_000}
	replace := &kmsg.AlterConfigsRequest{Version: 2, ValidateOnly: onlyCheck}
	alter := &kmsg.IncrementalAlterConfigsRequest{Version: 1, ValidateOnly: onlyCheck}
	for i, change := range changes {
		topic := fmt.Sprint(prefix, "-", i)
		created := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}
		replaced := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
		altered := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
		for setting := range strings.SplitSeq(change, ";") {
			name, value, hasValue := strings.Cut(strings.TrimLeft(setting, "+-!"), "=")
			key := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: operations[setting[0]]}
			if hasValue {
				key.Value = &value
			}
			created.Configs = append(created.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: key.Value})
			replaced.Configs = append(replaced.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: name, Value: key.Value})
			altered.Configs = append(altered.Configs, key)
		}
		create.Topics = append(create.Topics, created)
		replace.Resources = append(replace.Resources, replaced)
		alter.Resources = append(alter.Resources, altered)
	}
	requests := map[kmsg.Key]kmsg.Request{kmsg.CreateTopics: create, kmsg.AlterConfigs: replace, kmsg.IncrementalAlterConfigs: alter}
	outcomes := map[string]string{}
	switch resp := mustAsk[kmsg.Response](t, s, requests[request]).(type) {
	case *kmsg.CreateTopicsResponse:
		for _, r := range resp.Topics {
			outcomes[r.Topic] = outcome(r.ErrorCode)
		}
	case *kmsg.AlterConfigsResponse:
		for _, r := range resp.Resources {
			outcomes[r.ResourceName] = outcome(r.ErrorCode)
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, r := range resp.Resources {
			outcomes[r.ResourceName] = outcome(r.ErrorCode)
		}
	}
	return outcomes
}
