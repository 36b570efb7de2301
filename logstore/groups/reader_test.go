package groups

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// readAll reads text from a position to the end, but not more than a number of bytes.
func readAll(t *testing.T, g *Reader, pos int64, most int) string {
	t.Helper()
	var out strings.Builder
	for out.Len() < most {
		b, err := g.Read(pos+int64(out.Len()), min(7, most-out.Len()))
		if err != nil {
			t.Fatal(err)
		}
		if len(b.B) == 0 {
			break
		}
		out.Write(b.B)
		b.Release()
	}
	return out.String()
}

// TestGroupReader: a reader commits only what it has read, whatever happens meanwhile.
func TestGroupReader(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.createTopic("a", 1, map[string]string{"segment.bytes": "400"})
	p := s.partitions[layout.TopicPartition{Topic: "a", Partition: 0}]
	s.produce("a", "zero", "one", "two", "three")
	s.commit("g", "a", 1)
	open := func(group string) *Reader {
		g, err := s.Open(group, p, format.Values)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(g.Close)
		return g
	}
	commit := func(g *Reader, want string) {
		t.Helper()
		if err := g.CommitContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.checkCommitted(want)
	}
	const all = 1 << 20
	g := open("g")
	if got := readAll(t, g, 0, 5); got != "one\nt" {
		t.Errorf("read %q", got)
	}
	commit(g, "g a-0 1") // it has read only a part
	if got := readAll(t, g, 6, all); got != "o\nthree\n" {
		t.Errorf("read %q", got)
	}
	commit(g, "g a-0 1") // it has skipped a byte
	readAll(t, g, 5, all)
	s.produce("a", "four")
	commit(g, "g a-0 4") // a record that came after the last read isn't committed
	s.produce("a", strings.Repeat("5", 300), "six")
	late := open("g")
	if size, err := late.SizeContext(t.Context()); err != nil || size != 5+301+4 {
		t.Errorf("%d bytes are unread, %v", size, err)
	}
	if got := readAll(t, g, 4+4+6, all); !strings.HasPrefix(got, "four\n555") {
		t.Errorf("read %q", got)
	}
	commit(g, "g a-0 7") // a reader can commit several times
	readAll(t, late, 0, all)
	s.commit("g", "a", 2)
	commit(late, "g a-0 2") // the group was reset meanwhile
	fresh := open("new")
	readAll(t, fresh, 0, all)
	commit(fresh, "g a-0 2, new a-0 7")
	s.deleteTopic("a")
	s.createTopic("a", 1, nil)
	if err := g.CommitContext(t.Context()); err != nil {
		t.Errorf("commit without new records: %v", err)
	}
	s.checkCommitted("")
}

// TestGroupReaderSkipsNothing: while records are appended and segments roll, readers stop anywhere. They
// commit only what they have read.
func TestGroupReaderSkipsNothing(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.createTopic("a", 1, map[string]string{"segment.bytes": "2000"})
	p := s.partitions[layout.TopicPartition{Topic: "a", Partition: 0}]
	tp := p.Log.TopicPartition()
	s.commit("other", "a", 0) // creates __consumer_offsets before the goroutine starts
	const count = 20_000
	done := make(chan struct{})
	go func() {
		defer close(done)
		for n := 0; n < count; {
			var lines []string
			for range 1 + n%37 {
				lines = append(lines, strconv.Itoa(n))
				n++
			}
			s.produce("a", lines...)
		}
	}()
	random := rand.New(rand.NewPCG(1, 2))
	written := func() bool {
		select {
		case <-done:
			return true
		default:
			return false
		}
	}
	for last := false; !last; {
		last = written()
		before, err := s.Position("g", tp)
		if err != nil {
			t.Fatal(err)
		}
		g, err := s.Open("g", p, format.Values)
		if err != nil {
			t.Fatal(err)
		}
		most := 1 << 20
		if !last && random.IntN(3) > 0 {
			most = random.IntN(3000)
		}
		lines := strings.SplitAfter(readAll(t, g, 0, most), "\n")
		lines = lines[:len(lines)-1] // the last one is empty or incomplete
		if err := g.CommitContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		g.Close()
		after, err := s.Position("g", tp)
		if err != nil {
			t.Fatal(err)
		}
		if read := before.Next + int64(len(lines)); after.Next > read || last && after.Next != p.Log.EndOffset() {
			t.Fatalf("%d + %d records were read, but %d was committed; the log ends at %d", before.Next, len(lines), after.Next, p.Log.EndOffset())
		}
		for i, line := range lines {
			if want := strconv.FormatInt(before.Next+int64(i), 10) + "\n"; line != want {
				t.Fatalf("line %d after offset %d is %q", i, before.Next, line)
			}
		}
	}
}
