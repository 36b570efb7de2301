package cluster

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/internal/kafka/login"
	"klogfs/internal/test/fixture"
)

func TestAdviceQuotesNames(t *testing.T) {
	const name, word = "a b;'c", `'a b;'\''c'`
	c := &Client{config: readLogin(t, "security.protocol=SASL_SSL\nsasl.mechanisms=PLAIN\nsasl.username=$x\nsasl.password=a")}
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

func TestAdviceForIAM(t *testing.T) {
	c := &Client{config: readLogin(t, "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM")}
	if err := c.deniedTopic("Read", "orders"); !strings.HasSuffix(err.Error(), "allow kafka-cluster:ReadData for the topic orders in the IAM policy") {
		t.Error(err)
	}
}

func readLogin(t *testing.T, text string) login.Config {
	t.Helper()
	name := filepath.Join(t.TempDir(), "client.properties")
	fixture.WriteFile(t, name, []byte(text))
	file, err := login.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	config, err := file.Config(login.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// TestFailedLoginIsNoMissingACL checks the error of a login. If it were remembered, the client would go on failing after it works.
func TestFailedLoginIsNoMissingACL(t *testing.T) {
	_, err := Dial(t.Context(), []string{"127.0.0.1:1"}, readLogin(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file:/missing"))
	if !errors.Is(err, ErrDenied) || LacksACL(err) || !LacksACL(new(Client).deniedTopic("Read", "t")) {
		t.Errorf("got %v", err)
	}
}
