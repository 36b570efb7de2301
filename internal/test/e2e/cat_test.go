package e2e

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/internal/test/fixture"
)

// stamped is a value with its timestamp.
type stamped struct {
	timestamp int64
	value     string
}

// writeStamped creates partitions of the topic t in a new store, and returns its directory. They use the codecs in turn.
func writeStamped(t *testing.T, segmentBytes string, partitions [][]stamped) string {
	codecs := []string{"none", "gzip", "snappy", "lz4", "zstd"}
	store, point := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "mnt")
	for first, codec := range codecs {
		flags := []string{"mount", "--create", "--compression", codec, "-c", "log.segment.bytes=" + segmentBytes, "-c", "message.max.bytes=20000000", "-c", "log.retention.ms=-1"}
		daemon := startCommand(t, exec.Command("klogfs", append(flags, store, point)...), point)
		mustRun(t, point, fmt.Sprintf("klogfs topic create --mount . --if-not-exists --topic t --partitions %d", len(partitions)))
		for i := first; i < len(partitions); i += len(codecs) {
			for records := range slices.Chunk(partitions[i], 200) {
				var lines []byte
				for _, r := range records {
					lines = fmt.Appendf(lines, "{\"timestamp\":%d,\"value\":%q}\n", r.timestamp, r.value)
				}
				fixture.WriteFile(t, fmt.Sprintf("%s/t-%d/write.jsonl", point, i), lines)
			}
		}
		unmount(t, daemon, point)
	}
	return store
}

// mergedLines returns the values from one time up to another, as klogfs cat should print them.
func mergedLines(partitions [][]stamped, since, until int64) (lines []byte) {
	var kept [][]stamped
	for _, p := range partitions {
		kept = append(kept, slices.DeleteFunc(slices.Clone(p), func(r stamped) bool { return r.timestamp < since || r.timestamp >= until }))
	}
	for _, r := range merge(kept, func(r stamped) int64 { return r.timestamp }) {
		lines = append(append(lines, r.value...), '\n')
	}
	return lines
}

// TestCatReferenceData searches the data of the benchmarks in 64 partitions with all codecs, and compares with grep.
func TestCatReferenceData(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash", "python3", "grep")
	t.Parallel()
	const first = 1750000000000
	text := mustRun(t, fixture.Root(t), "python3 internal/test/bench/lines.py 60000") + "\n"
	partitions, random := make([][]stamped, 64), rand.New(rand.NewPCG(1, 2))
	for i, line := range strings.Fields(text) {
		p := random.IntN(len(partitions))
		partitions[p] = append(partitions[p], stamped{first + 37*int64(i), line})
	}
	store := writeStamped(t, "40000", partitions)
	if got := cat(t, store, "t"); string(got) != text {
		t.Fatalf("got %d bytes, which are not the %d that were written", len(got), len(text))
	}
	for _, args := range [][]string{
		{"-e", "c0004"},
		{"-e", "absent"},
		{"-c", "-e", "absent"},
		{"-c", "-e", `"qty":[78]`},
		{"-i", "-e", "sku-00[0-4]7"},
		{"-v", "-e", `"qty":[1-7]`},
		{"-iv", "-c", "-e", "sku-1"},
		{"-F", "-e", "1.1", "-e", `{"order_id":77`},
		{"-Fi", "-e", `C123`},
		{"-e", `^\{"order_id":[0-9]{3},`},
		{"-e", `(00|55)0\}$`},
		{"-e", `c0001|SKU-999[[:digit:]]"`},
		{"-e", `\b49[0-9]\.9+\b`},
		{"-e", ""},
	} {
		grep := exec.Command("grep", args...)
		if !strings.HasPrefix(args[0], "-F") {
			grep.Args = append(grep.Args, "-E")
		}
		grep.Stdin, grep.Env = strings.NewReader(text), []string{"LC_ALL=C"}
		want, err := grep.Output()
		if (err != nil) != slices.Contains(args, "absent") {
			t.Fatalf("%s: %v", grep, err)
		}
		if got := cat(t, append(args, store, "t")...); !bytes.Equal(got, want) {
			t.Errorf("%s: got %d bytes, but grep prints %d", args, len(got), len(want))
		}
	}
	const since, until = first + 37*20000, first + 37*21000
	if got := cat(t, store, "t", "--since", fmt.Sprint(since), "--until", fmt.Sprint(until)); !bytes.Equal(got, mergedLines(partitions, since, until)) {
		t.Errorf("got %d lines for the time of 1000", bytes.Count(got, []byte("\n")))
	}
}

// TestCatOutOfOrder merges partitions with timestamps that jump back and forth, clocks that are years apart, and records of
// 10 MB.
func TestCatOutOfOrder(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	t.Parallel()
	const first, year = 1600000000000, 365 * 24 * 3600 * 1000
	partitions, random := make([][]stamped, 12), rand.New(rand.NewPCG(3, 4))
	for p := range partitions {
		for i := range int64(2000) {
			r := stamped{first + int64(p%3)*year + i + random.Int64N(100), fmt.Sprintf("%d/%d", p, i)}
			if p < 5 && i == 1000 {
				r.value += strings.Repeat("x", 10_000_000) + "needle"
			}
			partitions[p] = append(partitions[p], r)
		}
	}
	store := writeStamped(t, "11000000", partitions)
	for _, times := range [][2]int64{{0, first + 3*year}, {first + 1500, first + year + 500}, {first + 700, first + 703}} {
		got := cat(t, store, "t", "--since", fmt.Sprint(times[0]), "--until", fmt.Sprint(times[1]))
		if want := mergedLines(partitions, times[0], times[1]); !bytes.Equal(got, want) || len(want) == 0 {
			t.Errorf("%d: got %d bytes, which are not the expected %d", times, len(got), len(want))
		}
	}
	if got := cat(t, store, "t", "-c", "-e", "xneedle$"); string(got) != "5\n" {
		t.Errorf("found %s large records, want 5", got)
	}
}

// TestCatAsOtherUser searches without root: a directory that the user can only read, and a mount whose directory the user
// can't read at all. klogfs then reads the mount's raw/, which is slower. So does --follow.
func TestCatAsOtherUser(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	require(t, "/dev/fuse", "root", "bash")
	dir := t.TempDir()
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil { // so that the other user can reach dir
		t.Fatal(err)
	}
	point := filepath.Join(dir, "mnt")
	mustRun(t, dir, "cp $(command -v klogfs) klogfs && chmod 755 klogfs")
	check := func(source, want string) {
		t.Helper()
		cmd := exec.Command("bash", "-c", "./klogfs cat -c "+source+" t; echo exit $?")
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: stranger, Gid: stranger}}
		if out, err := cmd.CombinedOutput(); err != nil || !regexp.MustCompile(`\A`+want+`\n\z`).Match(out) {
			t.Errorf("%s: got %s, %v, want %s", source, out, err, want)
		}
	}
	daemon := startMount(t, filepath.Join(dir, "data"), point)
	mustRun(t, dir, "mkdir mnt/t-0; for i in 1 2 3; do seq 20000 > mnt/t-0/write; done")
	check("mnt", "klogfs: .*unless it was mounted with --allow-other\nexit 2")
	unmount(t, daemon, point)

	daemon = startLimited(t, filepath.Join(dir, "data"), point, "--allow-other")
	check("mnt", "60000\nexit 0")
	check("data", "klogfs: .*permission denied: run as root, or let this user read it\nexit 2")
	unmount(t, daemon, point)

	mustRun(t, dir, "chmod -R a+rX data")
	check("data", "60000\nexit 0")
	mustRun(t, dir, "chmod 700 data/t-0")
	check("data", "klogfs: t-0: .*permission denied\n0\nexit 2")
}

// TestCatChangesNothing compares the content and all three times of each file, in a store that wasn't closed and has lost an
// index. The search takes no lock, and doesn't write the missing index.
func TestCatChangesNothing(t *testing.T) {
	require(t, "/dev/fuse", "bash", "find", "sha256sum")
	t.Parallel()
	dir := t.TempDir()
	point := filepath.Join(dir, "mnt")
	daemon := startMount(t, filepath.Join(dir, "live"), point)
	mustRun(t, point, "mkdir t-0; for i in 1 2 3; do seq 20000 > t-0/write; done")
	resume := stopProcess(t, daemon.Process.Pid) // cp fails if a temporary file vanishes
	mustRun(t, dir, "cp -r live data && rm data/t-0/00000000000000000000.*index")
	resume()
	unmount(t, daemon, point)
	const sums, times = "find data -type f | sort | xargs sha256sum", "xargs stat -c '%n %x %y %z' < names"
	content := mustRun(t, dir, sums)
	before := mustRun(t, dir, "find data > names && xargs touch -a -d 2020-01-01 < names && "+times)
	if got := cat(t, "-c", "--since", "-1h", "--isolation", "read_committed", filepath.Join(dir, "data"), "t"); string(got) != "60000\n" {
		t.Errorf("found %s records", got)
	}
	if after := mustRun(t, dir, times); after != before || mustRun(t, dir, sums) != content {
		t.Errorf("the files have changed from\n%s\nto\n%s", before, after)
	}
}
