package interop

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// franzGoTests are the tests of franz-go that need a broker, and that use no other address, and all those for KIP-848.
var franzGoTests = strings.Fields(`
	TestAddRemovePartitions TestClient_Produce TestClient_ProduceLargeMessages TestConsumeMaxDecompressBatchBytes TestConsumeRegex
	TestConsumeTopicRetrieval TestConsumeTopicRetrieval_Many TestDirectPartitionPurge TestGroupETL TestGroupSimple TestHookPollStart
	TestIssue1034 TestIssue325 TestIssue337 TestIssue434 TestIssue523 TestIssue648 TestIssue769 TestIssue810 TestIssue831 TestIssue865
	TestIssueFetchLargerThanBrokerMaxReadBytes TestIssueProduceSyncManualPartitionNegativeDoesNotPanic TestPauseIssue489
	TestPauseIssueOct2023 TestPing TestPooling TestTxnEtl TestUnknownGroupOffsetFetchPinned
	Test848RegexBrokerResolves TestShouldNotify848Restart TestSignalSubscriptionChange848`)

// TestFranzGoSuite runs franz-go's own tests against a store. None may be skipped.
func TestFranzGoSuite(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	e := newEndpoint(t, "--create", "--allow-delete", "-c", "num.partitions=4", "-c", "group.consumer.heartbeat.interval.ms=200", store)
	cmd := exec.CommandContext(t.Context(), "go", "test", "-v", "-count=1", "-vet=off", "-parallel=8", "-timeout=20m",
		"-run", "^("+strings.Join(franzGoTests, "|")+")$", "github.com/twmb/franz-go/pkg/kgo")
	cmd.Env = append(os.Environ(), "KGO_SEEDS="+e.addr, "KGO_TEST_RF=1", "KGO_TEST_RECORDS=20000")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out[max(0, len(out)-20_000):])
	}
	if strings.Contains(string(out), "skipping validation") {
		t.Error("a commit was refused with STALE_MEMBER_EPOCH, so a test hasn't checked its records")
	}
	passed := map[string]bool{}
	for _, result := range regexp.MustCompile(`--- (\w+): (\S+)`).FindAllStringSubmatch(string(out), -1) {
		if result[1] == "PASS" {
			passed[result[2]] = true
		} else {
			t.Errorf("%s: %s", result[2], result[1])
		}
	}
	for _, name := range franzGoTests {
		if !passed[name] {
			t.Errorf("%s hasn't passed", name)
		}
	}
	t.Logf("%d tests and subtests have passed", len(passed))
	e.stop()
	runKlogfs(t, "check", store)
}
