package serve

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/teststore"
)

// TestSettingsThatDelete: without AllowDelete, both requests refuse a setting that would delete stored records, also if they
// only validate it.
func TestSettingsThatDelete(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		s := startStore(t, Options{AllowDelete: allowed}, "log.retention.bytes=10")
		s.createTopic("t", 2)
		w := s.dial()
		replace := func(validate bool, configs ...kmsg.AlterConfigsRequestResourceConfig) int16 {
			topic := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", Configs: configs}
			req := &kmsg.AlterConfigsRequest{ValidateOnly: validate, Resources: []kmsg.AlterConfigsRequestResource{topic}}
			return ask[*kmsg.AlterConfigsResponse](w, req).Resources[0].ErrorCode
		}
		setBytes := func(validate bool, value string) int16 {
			topic := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"}
			topic.Configs = []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.bytes", Value: &value}}
			req := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validate, Resources: []kmsg.IncrementalAlterConfigsRequestResource{topic}}
			return ask[*kmsg.IncrementalAlterConfigsResponse](w, req).Resources[0].ErrorCode
		}
		checkCode(t, "an empty topic", setBytes(false, "0"), nil)
		checkCode(t, "no limit", setBytes(false, "-1"), nil)
		teststore.Produce(t, s.partition("t-1"), "a", "b")
		var refused error = kerr.PolicyViolation
		if allowed {
			refused = nil
		}
		for _, validate := range []bool{true, false} {
			checkCode(t, "a wide limit", setBytes(false, "1000000"), nil)
			checkCode(t, "a narrow limit", setBytes(validate, "20"), refused)
			checkCode(t, "the default, by leaving the key out", replace(validate), refused)
		}
		got := s.source.TopicConfig(s.source.Catalog(false).ByName["t"])["retention.bytes"].Value
		if want := map[bool]string{false: "1000000", true: "10"}[allowed]; got != want {
			t.Errorf("AllowDelete is %t, and retention.bytes %s, want %s", allowed, got, want)
		}
	}
}
