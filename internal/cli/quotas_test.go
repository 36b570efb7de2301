package cli

import (
	"strings"
	"testing"

	"klogfs/internal/kafka/quota"
)

// TestWarnOfQuota: a command warns of a quota once, and its progress names the quota while any broker enforces it.
func TestWarnOfQuota(t *testing.T) {
	const named = "  quota: consumer_byte_rate"
	var stderr strings.Builder
	line := newProgressLine(&stderr)
	for i, step := range []struct {
		broker  string
		applies bool
		want    string
	}{{"a:1", true, named}, {"b:1", true, named}, {"a:1", false, named}, {"b:1", false, ""}, {"a:1", true, named}} {
		line.warnOfQuota(quota.Status{Name: "consumer_byte_rate", Broker: step.broker, Applies: step.applies, Advice: "raise it"})
		got := line.quotas.suffix()
		if got != step.want {
			t.Errorf("step %d: got %q, want %q", i, got, step.want)
		}
	}
	want := "klogfs: warning: a quota slows klogfs down: consumer_byte_rate at broker a:1: raise it\n"
	if stderr.String() != want {
		t.Errorf("got %q, want %q", stderr.String(), want)
	}
}

// TestFitLine: a narrow terminal still shows the quota.
func TestFitLine(t *testing.T) {
	for width, want := range map[int]string{80: "progress quota", 9: "pro quota", 3: " qu", 0: ""} {
		got := fitLine("progress", " quota", width)
		if got != want {
			t.Errorf("width %d: got %q, want %q", width, got, want)
		}
	}
}
