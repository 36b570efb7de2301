package interop

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestWriteWithoutAnswer checks that a write fails if the cluster takes records, but doesn't answer what its check needs. The way
// out that the error names works.
func TestWriteWithoutAnswer(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	for _, test := range []struct {
		lost       kmsg.Key
		line, flag string
	}{
		{kmsg.Fetch, `{"key":"k","value":"v"}`, "--partitioner=murmur2"},
		{kmsg.DescribeConfigs, `{"timestamp":1700000000000,"value":"v"}`, "--force"},
	} {
		t.Run(test.lost.Name(), func(t *testing.T) {
			t.Parallel()
			e := newEndpoint(t, "--create", "--topic", "t:2", t.TempDir())
			url := "kafka://" + e.addr
			file := filepath.Join(t.TempDir(), "line")
			fixture.WriteFile(t, file, []byte(test.line))
			runKlogfs(t, "produce", "--json", "--force", url, "t", file)

			proxy := kafkatest.Proxy{Lost: func() {}, Lose: func(req kmsg.Request) int {
				if req.Key() == test.lost.Int16() {
					return 1
				}
				return 0
			}}
			args := []string{"produce", "--json", "--timeout=5s", fmt.Sprintf("--connect-to=%s=%s", e.addr, proxy.Start(t, e.addr)), url, "t", file}
			_, messages := runProgram(t, 1, klogfsBinary(t), args...)
			flag, _, _ := strings.Cut(test.flag, "=")
			secureCheckLine(t, messages, "can't be checked", "add "+flag, "no records were stored")
			runKlogfs(t, append(args, test.flag)...)
			count, _ := runProgram(t, 0, klogfsBinary(t), "cat", "-c", url, "t")
			checkEqual(t, "the number of records", []byte(count), []byte("2\n"))
		})
	}
}
