package interop

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/console"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
)

// The acknowledged records of TestLostClusterPage. Between them, at offset 2, is one of an open transaction.
const (
	beforeOpen = `{"id":1,"item":"tea"}` + "\n" + `{"id":2,"item":"milk"}` + "\n"
	behindOpen = `{"id":3,"item":"rice"}` + "\n"
)

// checkBucketWithOpen reads a bucket while its mirror runs. Nobody writes to an earlier state, though.
func checkBucketWithOpen(t *testing.T, c *kafkaClient) {
	t.Helper()
	s3 := s3test.Start(t)
	address := s3.Address("prod")
	var log fixture.Buffer
	mirror := exec.Command(klogfsBinary(t), "mirror", "--spool-dir", t.TempDir(), c.sourceURL(), address)
	mirror.Env = append(os.Environ(), s3.Env()...)
	mirror.Stderr = &log
	mirror.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := mirror.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		mirror.Process.Signal(syscall.SIGTERM)
		if err := mirror.Wait(); err != nil || t.Failed() {
			t.Errorf("%s has ended with the error %v:\n%s", mirror, err, log.String())
		}
	}()
	checkWaitsAtOpen(t, s3.ReaderEnv(), address)
	checkPassesOpen(t, s3.ReaderEnv(), address, "--as-of", nextMoment(t))
	checkWaitsAtOpen(t, s3.ReaderEnv(), address)
}

// checkWaitsAtOpen waits until a source that has a writer has all records. Reading must end at the open transaction.
func checkWaitsAtOpen(t *testing.T, env []string, from string) {
	t.Helper()
	const message = "klogfs: orders: 2 offsets wait for a transaction that has been open since …, at offset 2 of orders-0\n"
	retry(t, func(ctx context.Context) error { return catOrders(ctx, t, env, beforeOpen+message, from) })
}

// checkPassesOpen checks that cat and a mount give all acknowledged records of a source that nobody writes to.
func checkPassesOpen(t *testing.T, env []string, from string, flags ...string) {
	t.Helper()
	const message = "klogfs: orders: left out 1 record of open transactions, which count as aborted while nobody writes to the source\n"
	m := newMountWith(t, env, from, flags...)
	defer m.umount()
	for _, view := range []string{"orders-0/values", "topics/orders/values"} {
		checkEqual(t, view+" of "+from, m.read(view), []byte(beforeOpen+behindOpen))
	}
	for _, args := range [][]string{slices.Concat(flags, []string{from}), {m.point}} {
		if err := catOrders(t.Context(), t, env, beforeOpen+behindOpen+message, args...); err != nil {
			t.Error(err)
		}
	}
}

// catOrders returns an error unless klogfs cat succeeds. want has the records, and then the messages.
func catOrders(ctx context.Context, t *testing.T, env []string, want string, args ...string) error {
	var records, messages strings.Builder
	cmd := exec.CommandContext(ctx, klogfsBinary(t), slices.Concat([]string{"cat"}, args, []string{"orders"})...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdout = &records
	cmd.Stderr = &messages
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, &messages)
	}
	return console.Example{Command: cmd.String(), Want: want}.Check(records.String()+messages.String(), "")
}
