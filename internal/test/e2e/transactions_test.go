package e2e

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

// openTransaction is a broker's disk whose log has the offset 0, an open transaction at 1 and 2, and acknowledged records after it.
// The group g is at its start.
type openTransaction struct {
	*teststore.Broker
	t   *testing.T
	end int64
}

// The sizes of the acknowledged records. In a long log, klogfs finds the transaction only when it reads it.
var behindOpen = map[string]int64{"short": 100, "long": 30_000}

func newOpenTransaction(t *testing.T, behind int64) openTransaction {
	log := slices.Concat(testbatch.Log(t, 0, 1, "v"), testbatch.Txn(t, 1, 7, 2), testbatch.Log(t, 3, 3+behind, "v"))
	b := teststore.NewBroker(t, log)
	mustRun(t, t.TempDir(), `mkdir store; klogfs topic create --log-dirs store --topic p; `+
		`klogfs groups store --reset-offsets --group g --topic p --to-earliest --execute; cp -r store/__consumer_offsets-* `+b.Dir)
	return openTransaction{b, t, 3 + behind}
}

// start takes the lock, as a running broker does.
func (b openTransaction) start() {
	lock, err := disk.OS{}.Lock(filepath.Join(b.Dir, logdir.LockFile))
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = lock.Close() }) // nothing was written
}

func (b openTransaction) finish(kind batch.ControlType) {
	b.Append(0, testbatch.Marker(b.t, b.end, 7, kind))
}

func (b openTransaction) acknowledged() string { return "v0\n" + testbatch.Lines(3, b.end, "v") }

func checkOutput(t *testing.T, dir, line, want string) {
	t.Helper()
	if got, _ := run(t, dir, line); got != strings.TrimSpace(want) {
		t.Errorf("%s prints %d bytes: %.300q, want %d: %.300q", line, len(got), got, len(want), want)
	}
}

func eachOpenTransaction(t *testing.T, test func(*testing.T, openTransaction)) {
	require(t, "/dev/fuse", "bash")
	t.Parallel()
	for name, behind := range behindOpen {
		t.Run(name, func(t *testing.T) {
			if name == "long" {
				fixture.Long(t)
			}
			test(t, newOpenTransaction(t, behind))
		})
	}
}

// If nobody writes to a source, an open transaction counts as aborted. But readers that can't go back never pass it.
func TestOpenTransactionOfStoppedSource(t *testing.T) {
	eachOpenTransaction(t, func(t *testing.T, b openTransaction) {
		const leftOut = "klogfs: p: left out 2 records of open transactions, which count as aborted while nobody writes to the source"
		for _, view := range []string{"p-0/values", "topics/p/values", "p-0/offset/0..", "p-0/time/0.."} {
			checkOutput(t, mount(t, b.Dir), "cat "+view, b.acknowledged())
		}
		point := mount(t, b.Dir)
		for _, source := range []string{b.Dir, point, point + "/raw"} {
			checkOutput(t, point, "klogfs cat "+source+" p", b.acknowledged()+leftOut)
			checkOutput(t, point, "klogfs cat -o 3..4 "+source+" p", "v3")
			checkOutput(t, point, "klogfs cat --follow --until now "+source+" p 2> /dev/null", "v0")
		}
		checkOutput(t, point, "wc -c < p-0/values; wc -c < topics/p/values", strings.Repeat(fmt.Sprintln(len(b.acknowledged())), 2))
		checkOutput(t, point, "cat p-0/offset/3; test -e p-0/offset/1 || echo ' only'", "v3 only")
		checkOutput(t, point, "cat groups/g/p-0/unread groups/g/p-0/lag", fmt.Sprint("v0\n", b.end))
		checkOutput(t, point, "klogfs follow --from earliest --until now p-0", "v0")
		checkOutput(t, point, "klogfs cat --isolation read_uncommitted . p", testbatch.Lines(0, b.end, "v"))
	})
}

// While a source is written, reading ends at an open transaction, and cat says so.
func TestOpenTransactionOfLiveSource(t *testing.T) {
	eachOpenTransaction(t, func(t *testing.T, b openTransaction) {
		b.start()
		waiting := fmt.Sprintf("klogfs: p: %d offsets wait for a transaction that has been open since 1970-01-01T00:00:01Z, at offset 1 of p-0", b.end-1)
		for _, view := range []string{"p-0/values", "topics/p/values", "p-0/offset/0..", "p-0/time/0..", "topics/p/time/0..", "groups/g/p-0/unread"} {
			checkOutput(t, mount(t, b.Dir), "cat "+view, "v0")
		}
		for _, view := range []string{"p-0/values", "topics/p/values", "topics/p/time/0..1001", "topics/p/time/0..1"} {
			want := fmt.Sprint(len("v0\n"), "\nv0")
			if strings.HasSuffix(view, "..1") {
				want = "0"
			}
			checkOutput(t, mount(t, b.Dir), "(wc -c <&3; cat <&4) 3< "+view+" 4< "+view, want)
		}
		point := mount(t, b.Dir)
		for _, source := range []string{b.Dir, point, point + "/raw"} {
			checkOutput(t, point, "klogfs cat "+source+" p", "v0\n"+waiting)
			checkOutput(t, point, "klogfs cat --follow --until now "+source+" p", "v0\n"+waiting)
			checkOutput(t, point, "klogfs cat --tail 100000 "+source+" p", "v0\n"+waiting)
			checkOutput(t, point, "klogfs cat -c "+source+" p", waiting+"\n1")
			checkOutput(t, point, "klogfs cat -o ..1 "+source+" p", "v0")
		}
		topic, err := os.Open(point + "/topics/p/values")
		if err != nil {
			t.Fatal(err)
		}
		defer topic.Close()
		readNext(t, topic, "v0\n")
		checkEnd(t, topic, io.EOF)
		b.finish(batch.ControlCommit)
		checkOutput(t, point, "wc -l < p-0/values", fmt.Sprint(b.end))
		fixture.Until(t, func() error { // it looks for new records only now and then
			_, err := topic.Read(make([]byte, len("v1\n")))
			return err
		})
		readNext(t, topic, testbatch.Lines(2, b.end, "v"))
		checkOutput(t, point, "cat p-0/values topics/p/values; klogfs cat . p", strings.Repeat(testbatch.Lines(0, b.end, "v"), 3))
	})
}

// A view that has passed a transaction fails only if that is committed after all. Followers then get all of it.
func TestPassedTransactionEnds(t *testing.T) {
	eachOpenTransaction(t, func(t *testing.T, first openTransaction) {
		for _, kind := range []batch.ControlType{batch.ControlCommit, batch.ControlAbort} {
			b := newOpenTransaction(t, first.end-3)
			point := mount(t, b.Dir)
			open := func(name, want string) *os.File {
				f, err := os.Open(filepath.Join(point, name))
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = f.Close() }) // it was only read
				readNext(t, f, want)
				return f
			}
			passed := []*os.File{open("p-0/values", b.acknowledged()), open("topics/p/values", b.acknowledged())}
			before := open("p-0/offset/..1", "v0\n")
			followers := []*os.File{open("p-0/follow", ""), open("topics/p/follow", ""), open("groups/g/p-0/unread", "v0\n")}
			inode := mustRun(t, point, "stat -c %i p-0/values")

			b.start()
			// If looking for a writer was slow, the mount keeps the answer for up to a second.
			fixture.Eventually(t, func() bool { return mustRun(t, point, "cat p-0/values") == "v0" })
			checkOutput(t, point, "cat p-0/values topics/p/values; wc -c < p-0/values; wc -c < topics/p/values", "v0\nv0\n3\n3")
			for _, f := range passed {
				checkEnd(t, f, io.EOF)
			}
			b.finish(kind)
			want, end := b.acknowledged(), io.EOF
			if kind == batch.ControlCommit {
				want, end = testbatch.Lines(0, b.end, "v"), syscall.ESTALE
				if mustRun(t, point, "stat -c %i p-0/values") == inode {
					t.Error("the new text has the old inode number")
				}
			}
			checkOutput(t, point, "cat p-0/values topics/p/values", want+want)
			for _, f := range passed {
				checkEnd(t, f, end)
			}
			checkEnd(t, before, io.EOF)
			for _, f := range followers {
				readNext(t, f, strings.TrimPrefix(want, "v0\n"))
			}
		}
	})
}

// cat fails if a transaction that it has left out turns out to be committed.
func TestCatPassesCommittedTransaction(t *testing.T) {
	require(t, "bash")
	fixture.Long(t)
	t.Parallel()
	b := newOpenTransaction(t, 100_000)
	dir := t.TempDir()
	fixture.WriteFile(t, dir+"/marker", testbatch.Marker(t, b.end, 7, batch.ControlCommit))
	out, err := run(t, dir, "set -o pipefail; klogfs cat "+b.Dir+" p | (read -r; cat marker >> "+b.Path(0)+"; cat > /dev/null)")
	if err == nil || !strings.Contains(out, "the transaction at offset 1 was left out while nobody wrote to the log, but is committed now") {
		t.Errorf("cat says %q: %v", out, err)
	}
}

// A store's writable mount waits for a transaction that an earlier process has left, because its producer can go on.
// And a reader that commits doesn't replace a missing partition by an empty one.
func TestTransactionLeftInStore(t *testing.T) {
	require(t, "/dev/fuse", "bash")
	t.Parallel()
	dir := t.TempDir()
	fixture.WriteFile(t, dir+"/left", testbatch.Txn(t, 0, 7, 1))
	fixture.WriteFile(t, dir+"/marker", testbatch.Marker(t, 0, 7, batch.ControlCommit))
	mounted := func(flags, line string) string {
		return "klogfs mount --daemon -c log.retention.ms=-1 " + flags + " data mnt 2> /dev/null; (cd mnt/t-0 2> /dev/null; " + line + "); klogfs umount mnt"
	}
	mustRun(t, dir, mounted("--create", "mkdir mnt/t-0 mnt/t-1; cd mnt/t-0; echo a > write; cat ../../left > write.batch; echo b > write"))
	checkOutput(t, dir, mounted("--read-only", "cat values"), "a\nb")
	checkOutput(t, dir, mounted("", "cat values ../topics/t/values; cat ../../marker > write.batch; wc -l < values"), "a\na\n3")
	checkOutput(t, dir, "rm -r data/t-1; klogfs cat --group g --commit data t 2>&1 > out | grep -c 'the store lacks t-1'; ls -d data/t-*", "1\ndata/t-0")
}

func readNext(t *testing.T, f *os.File, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(f, got); err != nil || string(got) != want {
		t.Fatalf("%s has %.100q, %v, want %.100q", f.Name(), got, err, want)
	}
}

func checkEnd(t *testing.T, f *os.File, want error) {
	t.Helper()
	if n, err := f.Read(make([]byte, 100)); !errors.Is(err, want) {
		t.Errorf("%s ends with %d bytes and %v, want %v", f.Name(), n, err, want)
	}
}

// Both isolation levels give a view the same inode number and the same saved sizes, unless its records differ.
func TestIsolationLevelsShareOnlyTheSameText(t *testing.T) {
	require(t, "/dev/fuse", "bash")
	t.Parallel()
	for name, c := range map[string]struct {
		marker []byte
		want   string
	}{
		"committed": {testbatch.Marker(t, 2, 7, batch.ControlCommit), "v0\nv1\n"},
		"aborted":   {testbatch.Marker(t, 2, 7, batch.ControlAbort), "v0\n"},
		"open":      {nil, "v0\n"},
	} {
		b := teststore.NewBroker(t, slices.Concat(testbatch.Log(t, 0, 1, "v"), testbatch.Txn(t, 1, 7, 1), c.marker))
		var inodes []string
		for _, level := range []struct{ name, want string }{{"read_uncommitted", "v0\nv1\n"}, {"read_committed", c.want}, {"read_uncommitted", "v0\nv1\n"}} {
			dir := filepath.Dir(b.Dir)
			mustRun(t, dir, fmt.Sprintf("klogfs mount --daemon --cache-dir cache --isolation %s %s mnt", level.name, b.Dir))
			checkOutput(t, dir, "wc -c < mnt/p-0/values; cat mnt/p-0/values", fmt.Sprintln(len(level.want))+level.want)
			inode, err := run(t, dir, "stat -c %i mnt/p-0/values")
			mustRun(t, dir, "klogfs umount mnt")
			if err != nil {
				t.Fatal(inode, err)
			}
			inodes = append(inodes, inode)
		}
		if isSame := inodes[0] == inodes[1]; isSame != (name == "committed") || inodes[2] != inodes[0] {
			t.Errorf("%s: the inode numbers are %v", name, inodes)
		}
	}
}

// A key's file has the newest acknowledged value, also behind an open transaction. A lag includes what waits for that.
func TestKeysBehindOpenTransaction(t *testing.T) {
	require(t, "/dev/fuse", "bash", "flock")
	t.Parallel()
	point := mount(t, "--create", "--allow-delete", filepath.Join(t.TempDir(), "data"))
	mustRun(t, point, "klogfs topic create . t --config cleanup.policy=compact --config retention.ms=-1; echo 41 > topics/t/keys/visits; echo old > topics/t/keys/gone")
	opts := batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 7}}
	fixture.WriteFile(t, point+"/t-0/write.batch", testbatch.New(t, opts, func(b *batch.Builder) {
		b.Append(1000, []byte("visits"), []byte("999\n"), nil)
		b.Append(1000, []byte("pending"), []byte("late\n"), nil)
	}))
	keys := point + "/topics/t/keys"
	mustRun(t, keys, `for _ in 1 2 3 4 5; do (flock 9; read -r n <&9; echo $((n + 1)) > visits) 9< visits; done; echo a > new; echo b >> new; rm gone`)
	checkOutput(t, keys, "ls; cat visits new", "new\nvisits\n46\na\nb")
	checkOutput(t, point, "echo latest > groups/g/t-0/offset; cat groups/g/t-0/offset groups/g/t-0/lag", "2\n10")
	checkOutput(t, point, "klogfs groups describe . g --long 2>&1 > /dev/null", `klogfs: warning: an open transaction causes lag for 1 partition: `+
		`t-0: the group "g" can't read 10 offsets, because a transaction has been open at offset 2 since 1970-01-01T00:00:01Z`)

	fixture.WriteFile(t, point+"/t-0/write.batch", testbatch.Ended(t, batch.ControlCommit, 7, 0, 0, 1000))
	checkOutput(t, keys, "ls; cat visits pending", "new\npending\nvisits\n46\nlate")
}
