package e2e

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/test/fixture"
)

// The load in TestCrowd.
const (
	crowdPartitions = 20
	crowdReaders    = 200
	crowdWriters    = 50
	crowdLines      = 1000 // per writer
)

// crowdSize returns the number of bytes after the number of a line. The record batch of the line in
// the middle needs much of the memory for decoding.
func crowdSize(n int) int {
	if n == crowdLines/2 {
		return 1_500_000
	}
	return 90
}

// TestCrowd has 50 writers and 200 readers of 20 partitions. The daemon has few file descriptors, and memory for decoding only
// two of the large record batches. In addition, 20 readers have stopped at the start of a large batch, and 110 wait for
// records that are never written. Each of the 200 readers must get all lines of its partition, complete, once, and in the
// order of their writer. Readers and writers never block others, even if they stop or wait for records.
func TestCrowd(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	dir := t.TempDir()
	point := filepath.Join(dir, "mnt")
	daemon := startLimited(t, filepath.Join(dir, "store"), point,
		"--decode-memory", "4194304", "-c", "compression.type=zstd", "-c", "message.max.bytes=4000000", "-c", "log.segment.bytes=1000000")
	var stalled [crowdPartitions]*os.File
	for n := range crowdPartitions {
		if err := os.Mkdir(crowdPath(point, n), 0o755); err != nil {
			t.Fatal(err)
		}
		first := fmt.Sprintf("0 0 %s\n", strings.Repeat("x", crowdSize(crowdLines/2)))
		if err := os.WriteFile(crowdPath(point, n, "write"), []byte(first), 0); err != nil {
			t.Fatal(err)
		}
		stalled[n] = readOneByte(t, crowdPath(point, n, "values"))
	}
	blocked := follow(t, point)
	stop := poll(t, filepath.Join(point, "idle-0", "values"))
	begun := time.Now()
	var read, written atomic.Int64
	var g errgroup.Group
	for w := range crowdWriters {
		g.Go(func() error { return crowdWrite(point, w+1, &written) })
	}
	for r := range crowdReaders {
		g.Go(func() error { return crowdRead(point, r, &read) })
	}
	if err := g.Wait(); err != nil {
		t.Error(err)
	}
	spent := time.Since(begun).Seconds()
	t.Logf("written: %.1f MB/s, read: %.1f MB/s", float64(written.Load())/1e6/spent, float64(read.Load())/1e6/spent)
	if u := usageOf(t, daemon.Process.Pid); u.descriptors > 256 {
		t.Errorf("%d descriptors", u.descriptors)
	}
	stop()
	for _, cmd := range blocked {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
	}
	for _, f := range stalled {
		_ = f.Close() // it was only read
	}
	unmount(t, daemon, point)
}

func crowdPath(point string, n int, names ...string) string {
	return filepath.Join(append([]string{point, fmt.Sprintf("c-%d", n%crowdPartitions)}, names...)...)
}

// readOneByte reads the first byte of a file, and leaves the file open.
func readOneByte(t *testing.T, name string) *os.File {
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Read(make([]byte, 1)); err != nil {
		t.Error(err)
	}
	return f
}

// poll starts readers that poll the end of a file, as tail -f does, until stop is called.
func poll(t *testing.T, name string) (stop func()) {
	var all sync.WaitGroup
	done := make(chan struct{})
	const readers, interval = 10, 50 * time.Millisecond
	for range readers {
		f, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			defer f.Close()
			for {
				if _, err := io.Copy(io.Discard, f); err != nil {
					t.Error(err)
				}
				select {
				case <-done:
					return
				case <-time.After(interval):
				}
			}
		})
	}
	return func() {
		close(done)
		all.Wait()
	}
}

// follow writes a record to a new partition, and starts readers that wait for more. The value
// consists of random hexadecimal digits, so compression only halves its size.
func follow(t *testing.T, point string) []*exec.Cmd {
	if err := os.Mkdir(filepath.Join(point, "idle-0"), 0o755); err != nil {
		t.Fatal(err)
	}
	random := make([]byte, 450_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random) // it never fails
	if err := os.WriteFile(filepath.Join(point, "idle-0", "write"), []byte(hex.EncodeToString(random)+"\n"), 0); err != nil {
		t.Fatal(err)
	}
	var all []*exec.Cmd
	const readers = 100
	for range readers {
		cmd := exec.Command("cat", filepath.Join(point, "idle-0", "follow"))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		all = append(all, cmd)
	}
	return all
}

// crowdWrite writes the lines "<writer> <number> <padding>" to the writer's partition.
func crowdWrite(point string, writer int, written *atomic.Int64) error {
	f, err := os.OpenFile(crowdPath(point, writer, "write"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	const linesPerWrite = 10
	for n := 0; n < crowdLines; n += linesPerWrite {
		var b strings.Builder
		for i := range linesPerWrite {
			fmt.Fprintf(&b, "%d %d %s\n", writer, n+i, strings.Repeat("x", crowdSize(n+i)))
		}
		if _, err := f.WriteString(b.String()); err != nil {
			return err
		}
		written.Add(int64(b.Len()))
	}
	return f.Close()
}

// crowdRead reads a partition while it grows, until it has all lines of its writers.
func crowdRead(point string, reader int, read *atomic.Int64) error {
	f, err := os.Open(crowdPath(point, reader, "values"))
	if err != nil {
		return err
	}
	defer f.Close()
	want := 0
	for w := 1; w <= crowdWriters; w++ {
		if w%crowdPartitions == reader%crowdPartitions {
			want += crowdLines
		}
	}
	next := map[string]int{}
	lines := bufio.NewReaderSize(f, 128<<10)
	rest := ""
	for deadline := time.Now().Add(2 * time.Minute); want > 0; {
		line, err := lines.ReadString('\n')
		read.Add(int64(len(line)))
		rest += line
		if err == io.EOF && time.Now().Before(deadline) {
			time.Sleep(20 * time.Millisecond)
			continue
		}
		if err != nil {
			return fmt.Errorf("reader %d: %d lines are missing: %w", reader, want, err)
		}
		words := strings.Fields(rest)
		rest = ""
		if words[0] == "0" {
			continue
		}
		n := next[words[0]]
		if len(words) != 3 || len(words[2]) != crowdSize(n) || words[1] != strconv.Itoa(n) {
			return fmt.Errorf("reader %d got %.100q, want line %d", reader, words, n)
		}
		next[words[0]]++
		want--
	}
	return nil
}
