package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// numbered returns lines with the numbers from 1 to n.
func numbered(pattern string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, pattern+"\n", i+1)
	}
	return text.String()
}

// A batch is found to be too large only when it is finished, which may be after a later line was refused.
func TestFirstBadLineIsBlamed(t *testing.T) {
	a := attempt{Options: Options{Syntax: tsv}, to: newTopic(3, map[string]string{"max.message.bytes": "200"})}
	got := a.load(t, "a\t1\nb\t"+strings.Repeat("x", 300)+"\nbad\n")
	checkMessage(t, got, "a: line 2: record batch of … is over max.message.bytes (200)…; 1 record was stored, up to line 1 of a")
}

// Whatever fails, all records up to Last are stored, and none after those in doubt.
func TestFailedWrite(t *testing.T) {
	const lines = 30_000
	for _, partitions := range []int{1, 3} {
		for _, cause := range []error{syscall.ENOSPC, produce.ErrUnconfirmed} {
			for room := range 9 {
				a := attempt{Options: Options{Syntax: keyed}, to: newTopic(partitions, nil)}
				a.to.logs[partitions/2].room, a.to.logs[partitions/2].err = room, cause
				message, r, err := a.run(t.Context(), strings.NewReader(numbered("%d::value", lines)))
				if certain := partitions == 1 && errors.Is(cause, syscall.ENOSPC); !errors.Is(err, cause) || r.Records != r.Last.Line || certain != (r.Doubt == nil) {
					t.Fatalf("%d partitions: %s", partitions, message)
				}
				reached := r.Last.Line
				if r.Doubt != nil {
					reached = r.Doubt[1].Line
					checkMessage(t, message, fmt.Sprintf("…; lines %d to %d of a are in doubt, and nothing later was stored", r.Records+1, reached))
				}
				var sure int64
				for record := range strings.SplitSeq(a.to.String(), "|") {
					var n int64
					if fmt.Sscanf(record, "%d=", &n); n > reached {
						t.Fatalf("line %d is stored: %s", n, message)
					} else if n > 0 && n <= r.Records {
						sure++
					}
				}
				if sure != r.Records {
					t.Fatalf("%d of the first records are stored: %s", sure, message)
				}
			}
		}
	}
}

func TestDoubtInArray(t *testing.T) {
	a := attempt{Options: Options{Syntax: jsonl}, to: newTopic(1, nil)}
	a.to.logs[0].err = produce.ErrUnconfirmed
	checkMessage(t, a.load(t, `[{"value":"a"},{"value":"b"}]`), "…; no record is known to be stored; records 1 to 2 of a are in doubt…")
}

func TestFailedSync(t *testing.T) {
	a := attempt{to: newTopic(1, nil)}
	a.to.syncErr = syscall.EIO
	checkMessage(t, a.load(t, "a\nb\n"), "sync …input/output error; 2 records were stored, up to line 2 of a; they are not synced, and may be lost")

	errs := []error{syscall.EIO, nil}
	s := syncer{sync: func() (err error) { err, errs = errs[0], errs[1:]; return err }}
	if s.stored(syncBytes); !errors.Is(s.finish(), syscall.EIO) {
		t.Error("the error of a sync in the background is lost")
	}
}

func TestFailedRead(t *testing.T) {
	var a attempt
	message, _, _ := a.run(t.Context(), io.MultiReader(strings.NewReader("a\ncut"), iotest.ErrReader(syscall.EIO)))
	checkMessage(t, message, "read a: input/output error; 1 record was stored, up to line 1 of a")
}

// endless is a text without an end.
type endless byte

func (e endless) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(e)
	}
	return len(b), nil
}

func TestEndlessLine(t *testing.T) {
	for start, syntax := range map[string]format.Syntax{"a\n": values, "{\"value\":\"a\"}\n{\"value\":\"": jsonl} {
		a := attempt{Options: Options{Syntax: syntax}, to: newTopic(1, map[string]string{"max.message.bytes": "100000"})}
		message, _, _ := a.run(t.Context(), io.MultiReader(strings.NewReader(start), endless('x')))
		checkMessage(t, message, "a: line 2: a line is over max.message.bytes…; 1 record was stored, up to line 1 of a")
	}
}

// Records are stored while the pipe is open, also those of an array. An interruption drops the unfinished line.
func TestSlowPipe(t *testing.T) {
	for _, c := range []inputCase{
		{"values", values, "a\ncut", "a", "interrupted; 1 record was stored, up to line 1 of a"},
		{"jsonl", jsonl, "[{\"value\":\"a\"},\n{", "a", "interrupted; 1 record was stored, up to record 1 …"},
		{"decoded", objects, "[{},\n{", "{}", "interrupted; 1 record was stored, up to record 1 …"},
	} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		a := attempt{Options: Options{Syntax: c.syntax}, to: newTopic(1, nil)}
		a.to.logs[0].stored = func() { cancel(); w.Close() }
		w.WriteString(c.input)
		message, _, _ := a.run(ctx, r)
		if checkMessage(t, message, c.message); a.to.String() != c.records || a.to.syncs == 0 {
			t.Errorf("%s: stored %q, with %d syncs", c.name, a.to, a.to.syncs)
		}
	}
}

func TestDryRun(t *testing.T) {
	const good = "{\"value\":\"a\"}\n"
	for _, c := range []struct {
		syntax   format.Syntax
		input    string
		records  int64
		bad      int64
		messages string
	}{
		{values, "a\n" + strings.Repeat("x", 200_000) + "\nb\n" + strings.Repeat("x", 2000), 2, 2, "a: line 2: a line is over…\na: line 4: record batch…"},
		{tsv, numbered("k\t%d\nbad", 20_000), 20_000, 20_000, "a: line 2, …a: line 40, byte 4: missing tab between key and value"},
		{jsonl, good + "some words\n{\"key\":\n" + good + good + "{\n \"a\" 1\n}\n" + good + "{\"v\":1}", 4, 4, "a: line 2, …\na: line 3: …\na: line 7, …\na: line 10, …"},
		{jsonl, `[1,{"value":"a"},2,{"value" "b"},3]` + "\n" + good, 1, 3, "…byte 2: …byte 18: …byte 29: …the rest of the file is not checked"},
	} {
		a := attempt{Options: Options{Syntax: c.syntax, DryRun: true}, to: newTopic(1, map[string]string{"max.message.bytes": "1000"})}
		_, r, err := a.run(t.Context(), strings.NewReader(c.input))
		if err != nil || r.Records != c.records || r.BadLines != c.bad || a.to.String() != "" || a.to.syncs > 0 {
			t.Errorf("%.30q: %+v, %v; stored %.30q", c.input, r, err, a.to)
		}
		checkMessage(t, strings.Join(a.messages, "\n"), c.messages)
	}
	a := attempt{Options: Options{Syntax: format.Syntax{Format: format.Decoded}, DryRun: true}}
	if _, _, err := a.run(t.Context(), strings.NewReader("1\n2\n")); !errors.Is(err, format.ErrNoSchema) || len(a.messages) > 0 {
		t.Errorf("without a schema: %v, after %q", err, a.messages)
	}
}

func TestPartition(t *testing.T) {
	a := attempt{Options: Options{Syntax: keyed, Partition: new(int32(2))}, to: newTopic(3, nil)}
	if a.load(t, "a::1\nb::2\n::3\n"); !slices.Equal(a.to.logs[2].records, []string{"a=1", "b=2", "3"}) {
		t.Errorf("partition 2 has %q", a.to.logs[2].records)
	}
	a.Partition = new(int32(3))
	checkMessage(t, a.load(t, "a\n"), "there is no partition 3: t has partitions 0 to 2…")
}

func TestInputs(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.WriteFile("file", nil, 0o644), syscall.Mkfifo("fifo", 0o644)); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"fifo": "<nil>", ".": "open .: is a directory", filepath.Join("a\n", "b"): `open a\x0A/b: no such file or directory`} {
		_, err := Inputs([]string{"file", "-", name}, nil)
		checkMessage(t, fmt.Sprint(err), want)
	}
}

func TestBlocksFollowTheNetwork(t *testing.T) {
	b := newBuffers(clusterBlockBytes)
	for took, want := range map[time.Duration]int{0: clusterBlockBytes, 2 * time.Second: 1 << 19, time.Minute: leastBlockBytes} {
		if b.pace(1<<20, took); len(b.room(b.get())) != want {
			t.Errorf("after 1 MiB in %v, a block has %d bytes, want %d", took, len(b.room(b.get())), want)
		}
	}
}

func TestBlocksFillBatches(t *testing.T) {
	for partitions, want := range map[int]int{1: clusterBlockBytes, 64: clusterBlockBytes, 500: 7 << 20, 10_000: 21 << 19} {
		if got := blockBytesFor(partitions); got != want {
			t.Errorf("a block for %d partitions has %d bytes, want %d", partitions, got, want)
		}
	}
	b := newBuffers(blockBytesFor(10_000))
	if b.pace(8<<20, 2*time.Second); len(b.room(b.get())) != 8<<20 {
		t.Errorf("after 8 MiB in two seconds, a large block has %d bytes", len(b.room(b.get())))
	}
}
