package fs

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// hangingCluster has a partition that answers only after back is closed.
type hangingCluster struct {
	fakeStore
	p *hangingPartition
}

func (c hangingCluster) Partition(context.Context, naming.TopicPartition) (source.Partition, error) {
	return c.p, nil
}

type hangingPartition struct {
	*fakePartition
	back chan struct{}
	// waiting counts the calls that wait now, and canceled those that have given up.
	waiting, canceled atomic.Int32
}

func (p *hangingPartition) wait(ctx context.Context) error {
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	select {
	case <-p.back:
		return nil
	case <-ctx.Done():
		p.canceled.Add(1)
		return ctx.Err()
	}
}

func (p *hangingPartition) Locate(ctx context.Context, offset int64) (source.Record, error) {
	if err := p.wait(ctx); err != nil {
		return nil, err
	}
	return p.fakePartition.Locate(ctx, offset)
}

func (p *hangingPartition) OffsetForTime(ctx context.Context, _ int64) (int64, error) {
	return 0, p.wait(ctx)
}

func (p *hangingPartition) Bounds(ctx context.Context) (start, end int64, err error) {
	return 0, 1, p.wait(ctx)
}

func (p *hangingPartition) Select(format.Format, view.Selection) source.Text {
	return hangingText{fakeText{p: p.fakePartition}, p}
}

type hangingText struct {
	fakeText
	p *hangingPartition
}

func (t hangingText) Announce(ctx context.Context) (int64, bool, error) {
	return int64(len(t.text())), true, t.p.wait(ctx)
}

// mountHanging mounts a hangingCluster with one record until the test ends.
func mountHanging(t *testing.T) (*Mount, *hangingPartition) {
	t.Helper()
	p := &hangingPartition{fakePartition: &fakePartition{records: []string{"zero"}}, back: make(chan struct{})}
	m, err := New(hangingCluster{newFakeStore(nil, source.Info{Timeout: time.Minute}), p}, filepath.Join(t.TempDir(), "mnt"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		m.Detach()
		m.Wait()
	})
	return m, p
}

// TestSecondReaderCanBeEnded lets two programs open the same file while a cluster hangs. The kernel would keep the
// second one behind the lookup of the first, where no signal reaches it.
func TestSecondReaderCanBeEnded(t *testing.T) {
	fixture.Require(t, "/dev/fuse")
	fixture.UseRealLimits(t)
	for name, want := range map[string]string{
		"values": "zero\n", "offset/0": "zero", "offset/0..1": "zero\n", "time/-1h": "zero", "log-start-offset": "0\n", "offset/7": "No such file or directory\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, p := mountHanging(t)
			var out strings.Builder
			first, second := exec.Command("cat", m.Point()+"/t-0/"+name), exec.Command("cat", m.Point()+"/t-0/"+name)
			first.Stdout, first.Stderr, first.Env = &out, &out, []string{"LC_ALL=C"}
			defer func() {
				close(p.back)
				if _ = first.Wait(); !strings.HasSuffix(out.String(), want) {
					t.Errorf("the first reader printed %q, want %q", out.String(), want)
				}
			}()
			for i, cmd := range []*exec.Cmd{first, second} {
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				fixture.Eventually(t, func() bool { return int(p.waiting.Load()) == i+1 })
			}
			if err := second.Process.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			if err := second.Wait(); err == nil {
				t.Error("the second reader has succeeded")
			}
		})
	}
}

// TestSyncAfterSlowLookup checks that fsync(2), and not only close(2), runs a line without a newline.
func TestSyncAfterSlowLookup(t *testing.T) {
	fixture.Require(t, "/dev/fuse", "dd")
	fixture.UseRealLimits(t)
	m, p := mountHanging(t)
	var out strings.Builder
	dd := exec.Command("dd", "conv=fsync", "of="+m.Point()+"/t-0/log-start-offset")
	dd.Stdin, dd.Stderr, dd.Env = strings.NewReader("no offset"), &out, []string{"LC_ALL=C"}
	if err := dd.Start(); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool { return p.canceled.Load() > 0 })
	close(p.back)
	if err := dd.Wait(); err == nil || !strings.Contains(out.String(), "fsync failed") {
		t.Errorf("dd: %v, want a failed fsync\n%s", err, &out)
	}
}
