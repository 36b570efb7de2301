package interop

import (
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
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

// TestRegistryClients lets the clients of a registry register their schemas. Each produces one order to the topics avro, protobuf
// and json. After a kill, klogfs must decode these with nothing but the store.
//
// The own tests of Confluent's Python client don't run here. The one that klogfs fails expects an old registry's HTTP status 500.
func TestRegistryClients(t *testing.T) {
	t.Parallel()
	for name, client := range map[string]func(*testing.T) *exec.Cmd{
		"Python":  func(t *testing.T) *exec.Cmd { return kafkatest.Python(t, "testdata/schemas/register.py") },
		"KafkaJS": func(t *testing.T) *exec.Cmd { return kafkatest.Node(t, "testdata/registry/register.js") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cmd := client(t)
			store := filepath.Join(t.TempDir(), "data")
			p := startProcess(t, klogfsBinary(t), "serve", "--create", "--listen", "127.0.0.1:0", "--registry-listen", "0", "--registry-write", store)
			p.await(t, func() bool { return servingOn.MatchString(p.stderr.String()) })
			cmd.Env = append(cmd.Env,
				"KAFKA_BOOTSTRAP_SERVERS="+servingOn.FindStringSubmatch(p.stderr.String())[1],
				"SCHEMA_REGISTRY_URL="+registryOn.FindStringSubmatch(p.stderr.String())[1])
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			p.end(syscall.SIGKILL)
			for _, topic := range []string{"avro", "protobuf", "json"} {
				if name == "KafkaJS" && topic == "protobuf" {
					continue // it leaves out the message indexes of Confluent's format, so only KafkaJS reads its records
				}
				got, _ := runProgram(t, 0, klogfsBinary(t), "cat", "--format", "decoded", store, topic)
				if !strings.Contains(got, `{"line":{"item":"tea"}`) {
					t.Errorf("%s: got %s", topic, got)
				}
			}
		})
	}
}
