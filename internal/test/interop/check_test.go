package interop

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/kafkatest"
	"klogfs/logstore/check"
)

// TestCheckOfABroker checks the log directory of a running broker that rolls, deletes and
// compacts segments and ends transactions. It checks the directory again after the broker was
// killed, and after a clean shutdown. No check may find damage. After the clean shutdown, the
// only findings may be files that the broker was about to delete, or that its cleaner was writing.
func TestCheckOfABroker(t *testing.T) {
	t.Parallel()
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), map[string]string{
		"log.retention.check.interval.ms": "500", "log.cleaner.backoff.ms": "500", "log.segment.delete.delay.ms": "200", "log.initial.task.delay.ms": "500",
	})
	b.Start()
	b.CreateTopic("rolled", 1, map[string]string{"segment.bytes": "1048576"})
	b.CreateTopic("deleted", 1, map[string]string{"segment.bytes": "1048576", "retention.bytes": "2097152"})
	b.CreateTopic("compacted", 1, map[string]string{"segment.bytes": "1048576", "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"})
	b.CreateTopic("plain", 1, nil)

	ctx, stop := context.WithCancel(t.Context())
	produced := make(chan error, 1)
	client := newClient(t, b.Addr(), kgo.TransactionalID("check"))
	go func() { produced <- produceTransactions(ctx, client) }()
	running := 0
	for begun := time.Now(); time.Since(begun) < 15*time.Second; running++ {
		checkNoDamage(t, b.LogDir(), "while running")
	}
	stop()
	if err := <-produced; err != nil {
		t.Error(err)
	}
	t.Logf("%d checks of the running broker", running)
	b.Kill()
	checkNoDamage(t, b.LogDir(), "after the kill")
	b.Start()
	b.Stop()
	for _, f := range checkNoDamage(t, b.LogDir(), "after the shutdown") {
		if !strings.HasPrefix(f.Problem, "files of deleted segments") && !strings.HasSuffix(f.File, ".cleaned") {
			t.Errorf("after the shutdown: %+v", f)
		}
	}
}

// produceTransactions writes to all topics in transactions until ctx is done. It aborts every
// third transaction.
func produceTransactions(ctx context.Context, client *kgo.Client) error {
	for i := 0; ctx.Err() == nil; i++ {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		for j := range 200 {
			for _, topic := range []string{"rolled", "deleted", "compacted", "plain"} {
				client.Produce(context.WithoutCancel(ctx), &kgo.Record{
					Topic: topic, Key: fmt.Append(nil, j%50), Value: slices.Repeat([]byte("value"), 100),
				}, nil)
			}
		}
		if err := client.Flush(context.WithoutCancel(ctx)); err != nil {
			return err
		}
		if err := client.EndTransaction(context.WithoutCancel(ctx), kgo.TransactionEndTry(i%3 != 0)); err != nil {
			return err
		}
	}
	return nil
}

// checkNoDamage checks a log directory and returns all findings. If one of them is damage, the
// test fails.
func checkNoDamage(t *testing.T, dir, when string) []check.Finding {
	t.Helper()
	var found []check.Finding
	_, err := check.Run(t.Context(), []string{dir}, check.Options{Found: func(f check.Finding) { found = append(found, f) }})
	if err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	for _, f := range found {
		if f.Damage {
			t.Errorf("%s: %+v", when, f)
		}
	}
	return found
}
