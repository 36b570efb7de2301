package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/serve"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

// TestServedConnections wakes 1,000 waiting consumers with one record.
func TestServedConnections(t *testing.T) {
	fixture.Long(t)
	consumers, broker := fixture.Size(50, 1000), teststore.NewBroker(t, testbatch.Log(t, 0, 1, "v"))
	e := newEndpoint(t, broker.Dir)
	ctx, cancel := context.WithTimeout(t.Context(), hangTimeout)
	var waiting, done sync.WaitGroup
	defer done.Wait()
	defer cancel()
	for range consumers {
		client := e.connect(kgo.ConsumeTopics("p"), kgo.FetchMaxWait(time.Minute))
		waiting.Add(1)
		done.Go(func() {
			for offset := range int64(2) {
				fetches := client.PollFetches(ctx)
				if got := fetches.Records(); len(got) != 1 || got[0].Offset != offset {
					t.Errorf("got %d records, want offset %d: %v", len(got), offset, fetches.Err())
				}
				if offset == 0 {
					waiting.Done()
				}
			}
		})
	}
	waiting.Wait()
	e.awaitStatus(func(st serve.Status) bool { return st.Connections >= consumers })
	broker.Write(1, testbatch.Log(t, 1, 2, "v"))
	done.Wait()
	e.logPeakMemory()
}

// TestServedPartitions reads 5,000 partitions in one group.
func TestServedPartitions(t *testing.T) {
	fixture.Long(t)
	fixture.Require(t, "kcat")
	partitions, dir := 5000, testbatch.Broker(t, map[int64][]byte{0: nil})
	var want []string
	for p := range partitions {
		want = append(want, fmt.Sprintf("%d:%d", p, p))
		fixture.MkdirAll(t, filepath.Join(dir, fmt.Sprint("wide-", p)))
		fixture.WriteFile(t, filepath.Join(dir, fmt.Sprint("wide-", p), layout.SegmentFile(0, layout.SuffixLog)), testbatch.Values(t, 0, 1, fmt.Sprint(p)))
	}
	e := newEndpoint(t, dir)
	kcat := startProcess(t, "kcat", "-b", e.addr, "-G", "wide", "-X", "auto.offset.reset=earliest", "-q", "-c", fmt.Sprint(partitions), "-f", `%p:%s\n`, "wide")
	select {
	case <-kcat.exited:
	case <-time.After(hangTimeout):
		t.Fatal("kcat is still running")
	}
	got := strings.Fields(kcat.stdout.String())
	slices.Sort(got)
	slices.Sort(want)
	checkEqual(t, "records", []byte(strings.Join(got, " ")), []byte(strings.Join(want, " ")))
	if commits, err := e.admin.FetchOffsets(t.Context(), "wide"); err != nil || len(commits["wide"]) != partitions {
		t.Errorf("%d partitions have a commit: %v", len(commits["wide"]), err)
	}
	e.logPeakMemory()
}

func (e *endpoint) logPeakMemory() {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", e.process.Process.Pid))
	if err != nil {
		e.t.Fatal(err)
	}
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	e.t.Logf("peak memory: %s KiB", strings.Fields(peak)[0])
}
