package cluster

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/internal/kafka/login"
)

func TestAdviceQuotesNames(t *testing.T) {
	const name, word = "a b;'c", `'a b;'\''c'`
	c := &Client{config: login.Config{User: "$x"}}
	for want, err := range map[string]error{
		"'User:$x' --operation Write --topic " + word:  c.topicError(kerr.TopicAuthorizationFailed.Code, "Write", name),
		"'User:$x' --operation Read --topic " + word:   c.offsetError(kerr.TopicAuthorizationFailed.Code, "Delete", "g", name),
		"'User:$x' --operation Delete --group " + word: c.groupError(kerr.GroupAuthorizationFailed.Code, "Delete", name),
	} {
		if !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%q doesn't end with %s", err, want)
		}
	}
}
