package cluster

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
)

// TestUnknownServerError: a fetch that gets this error is worth repeating, and the message names the broker.
func TestUnknownServerError(t *testing.T) {
	for name, fail := range map[string]func(*kmsg.FetchResponse){
		"of the request":   func(resp *kmsg.FetchResponse) { resp.ErrorCode = kerr.UnknownServerError.Code },
		"of the partition": func(resp *kmsg.FetchResponse) { resp.Topics[0].Partitions[0].ErrorCode = kerr.UnknownServerError.Code },
	} {
		logs := newTestLogs()
		b := startTestBroker(t, func(req kmsg.Request, resp kmsg.Response) bool {
			logs.handle(req, resp)
			if resp, ok := resp.(*kmsg.FetchResponse); ok {
				fail(resp)
			}
			return true
		})
		_, err := b.dial(login.Config{}).Fetch(t.Context(), b.replica(0), 0, OneBatch, 0)
		if !IsTemporary(err) || !strings.Contains(err.Error(), b.String()+" answers UNKNOWN_SERVER_ERROR") {
			t.Errorf("%s: got %v, want a temporary error", name, err)
		}
	}
}
