package interop

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
)

// TestCatGroupRequests checks that cat --group sends no request for each partition to find its start, to a cluster or
// through its mount. It neither joins the group nor commits.
func TestCatGroupRequests(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	fixture.Require(t, "/dev/fuse")
	const partitions = 64
	e := newEndpoint(t, "--create", "--topic", fmt.Sprint("wide:", partitions), t.TempDir())
	var records []*kgo.Record
	for i := range int32(2 * partitions) {
		records = append(records, &kgo.Record{Topic: "wide", Partition: i % partitions, Value: fmt.Append(nil, i/partitions)})
	}
	e.produce(records)
	url := "kafka://" + e.addr
	runKlogfs(t, "groups", url, "--reset-offsets", "--group", "g", "--topic", "wide", "--to-offset", "1", "--execute")

	proxy := kafkatest.Proxy{Meter: &kafkatest.Meter{}}
	detour := "--connect-to=" + e.addr + "=" + proxy.Start(t, e.addr)
	m := newMount(t, url, detour)
	for _, source := range [][]string{{detour, url}, {m.point}} {
		before := proxy.Meter.Traffic().Requests
		out, _ := runProgram(t, 0, klogfsBinary(t), append([]string{"cat", "--group", "g"}, source...)...)
		checkEqual(t, "records", []byte(out), []byte(strings.Repeat("1\n", partitions)))
		for key, count := range proxy.Meter.Traffic().Requests {
			count -= before[key]
			t.Logf("%v: %d of %s", source, count, key.Name())
			switch key.Name() {
			case "Fetch": // they depend on the timing, and package remote tests them
			case "JoinGroup", "ConsumerGroupHeartbeat", "OffsetCommit":
				t.Errorf("%v: %s was sent", source, key.Name())
			default:
				if count >= partitions/2 {
					t.Errorf("%v: %d requests %s for %d partitions", source, count, key.Name(), partitions)
				}
			}
		}
	}
}

// TestCatCommitRequests checks that a commit takes no request for each partition, and that a group beyond the end is refused.
func TestCatCommitRequests(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	fixture.Require(t, "/dev/fuse")
	const partitions = 64
	e := newEndpoint(t, "--create", "--topic", fmt.Sprint("wide:", partitions), t.TempDir())
	var records []*kgo.Record
	for i := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: "wide", Partition: i, Value: []byte("a")})
	}
	e.produce(records)
	client, err := kgo.NewClient(kgo.SeedBrokers(e.addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var beyond kadm.Offsets
	beyond.AddOffset("wide", 7, 9, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "restored", beyond); err != nil {
		t.Fatal(err)
	}

	url := "kafka://" + e.addr
	proxy := kafkatest.Proxy{Meter: &kafkatest.Meter{}}
	detour := "--connect-to=" + e.addr + "=" + proxy.Start(t, e.addr)
	m := newMount(t, url, detour)
	for i, source := range [][]string{{detour, url, "wide"}, {m.point, "wide"}} {
		before := proxy.Meter.Traffic().Requests
		args := append([]string{"cat", "--commit-on-read", "--group", fmt.Sprint("g", i)}, source...)
		out, _ := runProgram(t, 0, klogfsBinary(t), args...)
		checkEqual(t, "records", []byte(out), []byte(strings.Repeat("a\n", partitions)))
		for key, count := range proxy.Meter.Traffic().Requests {
			if count -= before[key]; count >= partitions/2 && key.Name() != "Fetch" {
				t.Errorf("%v: %d requests %s for %d partitions", source, count, key.Name(), partitions)
			}
		}
		runProgram(t, 1, klogfsBinary(t), args...)

		args[3] = "restored"
		out, message := runProgram(t, 2, klogfsBinary(t), args...)
		if out != "" || !strings.Contains(message, "beyond the end") || !strings.Contains(message, "9 for wide-7") {
			t.Errorf("%v: printed %q, and said %q", source, out, message)
		}
	}
}
