package e2e

import (
	"fmt"
	"hash/maphash"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/test/fixture"
)

// The commands of TestAnnouncedSizes. They read the file values, whose text has SIZE bytes, and must
// print the same for a mount and for a plain file. TestEverydayPrograms has those that compute with the size.
var (
	// someLines run with each kind of tools on each log.
	someLines = []string{
		"cat values",
		"head -n 10 values",
		"head -c 1000000 values",
		"sed -n '5p;5q' values",
		"tail -n 1 values",
		"tail -n 10 values",
		"tail -n 1000 values", // of few-0, this is the whole text
		"tail -c 1000 values",
		"tail -c 10000000 values",
		"tail -c +$((SIZE/10)) values | head -c 1000000",
		"dd bs=512 count=5 skip=$((SIZE/512*10/100)) if=values",
		"dd bs=4096 count=5 skip=$((SIZE/4096*49/100)) if=values",
		"dd bs=1M count=2 skip=$((SIZE*60/100)) iflag=skip_bytes if=values",
		"dd bs=4M count=300000 skip=$((SIZE*95/100)) iflag=skip_bytes,count_bytes if=values",
		"dd bs=1M count=1 skip=$((SIZE+1)) iflag=skip_bytes if=values",
		"dd bs=4096 count=10000 skip=$((SIZE/4096+2)) if=values",
	}
	// longLines are for plain-0 and misled-0, because they take longer.
	longLines = []string{
		"tail -c +$((SIZE-1000000)) values",
		"tail -c +$((SIZE+2)) values",
		"tail -c +$((SIZE*10)) values",
	}
	// lineLines are for plain-0, which has 750,000 lines.
	lineLines = []string{
		"cp values $TMPDIR/copy && cat $TMPDIR/copy",
		"tail -n 749998 values",
		"tail -n 1000000 values",
		"tail -c $SIZE values",
		"tail -c $((SIZE*10)) values",
		"tail -c $((SIZE*2)) values",
		"tail -c $((SIZE*6)) values",
		"tail -n 6000 values",
		"tail -n 3 < values",
		"tail -c +$((SIZE+100000)) values",
		"head -n -5 values",
		"tail -c +$((SIZE*6)) values",
		"tail -n +700000 values",
		"tail -n +1000000 values",
		"wc -l values",
	}
	// otherLines are for plain-0. They run once.
	otherLines = []string{
		"tail -c $((SIZE+1)) values",
		// sendfile(2) reads through the page cache and needs the kernel's size of the file, which all
		// programs share.
		"for i in {1..6}; do busybox cat values > /dev/null; done & for i in {1..30}; do busybox tail -c 1000000 values; done; wait",
		"exec 3< values; head -n 5 <&3; tail -n 5 /dev/fd/3",
		"md5sum values",
		"cut -c 1-20 values",
		"sort values | head -n 1000",
		"grep -c 99999 values",
		`grep -n '"id":700000,' values`,
		`busybox grep -m 1 -n '"id":50000,' values`,
		"awk 'END { print NR }' values",
		"busybox awk 'NR == 50000 { print; exit }' values",
		"split -l 200000 --filter=md5sum values",
		"jq -cn 'limit(1000; inputs) | .id' values",
		"perl -ne 'END { print $. }' values",
		"perl -0777 -ne 'print length' values",
		`python3 -c 'import zlib; print(zlib.crc32(open("values", "rb").read()))'`,
		`python3 -c 'print(sum(len(line) for line in open("values")))'`,
		`python3 -c 'f = open("values", "rb"); f.seek(50_000_000); print(f.read(1000)); f.seek(-1000, 2); print(f.read())'`,
		// The keys go to the end, back to the start, and quit.
		`printf Ggq | TERM=xterm script -qec 'less -n values' /dev/null | grep -aoE '"id":(0|749999),' | uniq`,
	}
)

// TestAnnouncedSizes runs ordinary programs on large logs of a broker. klogfs doesn't know the length of
// their text, and announces a size that is larger. The programs must not notice.
func TestAnnouncedSizes(t *testing.T) {
	fixture.Long(t)
	require(t, "/dev/fuse", "bash")
	logs, texts := writeLargeLogs(t)
	t.Run("programs", func(t *testing.T) {
		for _, kind := range toolKinds {
			for name := range largeLogs() {
				t.Run(kind+"/"+name, func(t *testing.T) {
					t.Parallel()
					lines := linesFor(name)
					if kind != "gnu" {
						if name != "plain-0" {
							fixture.Soak(t)
						}
						lines = fixture.SoakSize(someLines, lines)
					}
					compareCommands(t, toolPath(t, kind, fileTools+" sed"), logs, name, filepath.Join(texts, name), fixture.SoakSample(lines, 3))
				})
			}
		}
		t.Run("others", func(t *testing.T) {
			t.Parallel()
			require(t, "busybox", "jq", "less", "perl", "python3", "script")
			compareCommands(t, "", logs, "plain-0", filepath.Join(texts, "plain-0"), otherLines)
		})
	})
	t.Run("reads", func(t *testing.T) { checkReads(t, logs) })
	t.Run("follow", func(t *testing.T) {
		require(t, "busybox")
		checkFollowers(t, filepath.Join(logs, "plain-0"), filepath.Join(mount(t, logs), "plain-0"), filepath.Join(texts, "plain-0"))
	})
}

// linesFor returns the commands that each kind of tools runs on a log.
func linesFor(name string) []string {
	switch name {
	case "plain-0":
		return slices.Concat(someLines, longLines, lineLines)
	case "misled-0":
		return slices.Concat(someLines, longLines)
	}
	return someLines
}

// compareCommands runs commands in the directory of a partition, and in one with the expected text. Each
// command gets its own mount, because klogfs remembers what it has measured. first comes before PATH.
func compareCommands(t *testing.T, first, logs, name, text string, lines []string) {
	t.Helper()
	env := textEnv(t, first, text)
	for _, line := range lines {
		want, err := outputOf(env, text, line)
		if err != nil {
			t.Fatalf("%s, with a plain file: %v", line, err)
		}
		withMount(t, logs, func(_ *exec.Cmd, point string) {
			if got, err := outputOf(env, filepath.Join(point, name), line); got != want || err != nil {
				t.Errorf("%s: %d bytes, want %d, %v", line, got.size, want.size, err)
			}
		})
	}
}

// withMount mounts log directories while it calls a function.
func withMount(t *testing.T, logs string, use func(daemon *exec.Cmd, point string)) {
	t.Helper()
	point := filepath.Join(t.TempDir(), "mnt")
	daemon := startCommand(t, exec.Command("klogfs", "mount", logs, point), point)
	use(daemon, point)
	unmount(t, daemon, point)
}

// textEnv returns the environment of commands for the text in a directory.
func textEnv(t *testing.T, first, text string) []string {
	t.Helper()
	info, err := os.Stat(filepath.Join(text, "values"))
	if err != nil {
		t.Fatal(err)
	}
	return append(os.Environ(), "PATH="+first+os.Getenv("PATH"), "TMPDIR="+t.TempDir(), fmt.Sprint("SIZE=", info.Size()))
}

// output identifies what a command has printed.
type output struct {
	size int
	hash uint64
}

var outputSeed = maphash.MakeSeed()

// outputOf runs a shell command in a directory. If it fails, the error has what it printed to standard
// error.
func outputOf(env []string, dir, line string) (output, error) {
	var out countingHash
	var stderr strings.Builder
	out.SetSeed(outputSeed)
	cmd := exec.Command("bash", "-c", line)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = env, dir, &out, &stderr
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%w: %.500s", err, stderr.String())
	}
	return output{out.size, out.Sum64()}, err
}

// countingHash hashes and counts the bytes that are written to it.
type countingHash struct {
	maphash.Hash
	size int
}

// Write adds bytes.
func (h *countingHash) Write(b []byte) (int, error) {
	h.size += len(b)
	return h.Hash.Write(b)
}
