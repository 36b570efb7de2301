package interop

import (
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

var registryOn = regexp.MustCompile(`schemas of \S+ are at (http\S+)`)

// testServedRegistry lets Confluent's deserializers read a broker's disk with nothing but klogfs. They must return what they did
// with the broker and its registry, also for schemas that were deleted since.
func testServedRegistry(t *testing.T, python *serializers, logDir string, written map[string][]deserialized) {
	users := filepath.Join(t.TempDir(), "users")
	fixture.WriteFile(t, users, []byte(strings.Replace(python.UserInfo, ":", "=", 1)))
	p := startProcess(t, klogfsBinary(t), "serve", "--listen", "127.0.0.1:0", "--registry-listen", "0", "--users", users, logDir)
	p.await(t, func() bool { return servingOn.MatchString(p.stderr.String()) })
	broker := servingOn.FindStringSubmatch(p.stderr.String())[1]
	url := registryOn.FindStringSubmatch(p.stderr.String())[1]
	var got struct {
		Topics  map[string][]deserialized
		Refusal string
	}
	python.ask(t, "served "+broker+" "+url, &got)
	for topic, want := range written {
		if !reflect.DeepEqual(got.Topics[topic], want) {
			t.Errorf("%s: got %.1000s\nwant %.1000s", topic, got.Topics[topic], want)
		}
	}
	if !strings.Contains(got.Refusal, "run a real registry") {
		t.Errorf("a new schema: got %q", got.Refusal)
	}
}
