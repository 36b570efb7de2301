package catalog

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
)

// TestHistories checks what an ID means after a series of changes. A deleted version or subject is found as long as compaction
// has left its record. A reference means the version that had its number when the schema was registered.
func TestHistories(t *testing.T) {
	a1, a2, b := register("a", 1, 1, "A1"), register("a", 2, 2, "A2"), register("b", 1, 9, "B", "a@1")
	newA1, latest := register("a", 1, 3, "new"), register("b", 1, 9, "B", "a@-1")
	for name, tt := range map[string]struct {
		changes []change
		want    string // for the ID 9
	}{
		"unknown":               {[]change{a1}, "not found"},
		"reference":             {[]change{a1, a2, b}, "B A1"},
		"indirect reference":    {[]change{a1, register("c", 1, 4, "C", "a@1"), register("b", 1, 9, "B", "c@1")}, "B A1 C"},
		"missing reference":     {[]change{a2, b}, `reference "a": version 1 of subject "a" not found`},
		"cycle":                 {[]change{register("a", 1, 1, "A1", "b@1"), b}, "B B A1"},
		"deleted":               {[]change{a1, b, b.softDeleted(), b.hardDeleted(), a1.softDeleted(), a1.hardDeleted()}, "B A1"},
		"compacted":             {[]change{b, a1.softDeleted(), a1.hardDeleted(), newA1}, "B A1"},
		"registered again":      {[]change{a1, b, a1.hardDeleted(), newA1, b.softDeleted()}, "B A1"},
		"after new subject":     {[]change{a1, a1.hardDeleted(), newA1, b}, "B new"},
		"second subject":        {[]change{a1, b, a1.hardDeleted(), newA1, register("c", 1, 9, "B", "a@1")}, "B A1"},
		"reference to a copy":   {[]change{register("z", 7, 1, "A1"), a1, b}, "B A1"},
		"latest":                {[]change{a1, a2, latest, register("a", 3, 3, "A3")}, "B A2"},
		"latest is highest":     {[]change{a2, a1, latest}, "B A2"},
		"latest is not deleted": {[]change{a1, a2, a2.softDeleted(), latest}, "B A1"},
		"latest of new subject": {[]change{a1, a2, a1.hardDeleted(), a2.hardDeleted(), newA1, latest}, "B new"},
		"latest comes later":    {[]change{latest, a1, a2}, "B A1"},
		"import":                {[]change{a1, b, register("b", 1, 9, "C")}, "C"},
		"import and delete":     {[]change{a1, b, register("b", 2, 9, "C"), b.softDeleted()}, "C"},
		"import twice":          {[]change{a1, b, register("b", 2, 9, "C"), b}, "B A1"},
		"context":               {[]change{register(":.x:a", 1, 1, "X"), a1, register(":.x:b", 1, 9, "B", "a@1")}, "B X"},
		"not in the context":    {[]change{a1, register(":.x:b", 1, 9, "B", "a@1")}, `reference "a": version 1 of subject ":.x:a" not found`},
		"other context":         {[]change{register(":.x:a", 1, 1, "X"), a1, register("b", 1, 9, "B", ":.x:a@1")}, "B X"},
		"lost race":             {[]change{a1.byRedpanda(0), b.byRedpanda(1), register("c", 1, 9, "C").byRedpanda(1)}, "B A1"},
		"import in Redpanda":    {[]change{a1.byRedpanda(0), b.byRedpanda(1), register("b", 2, 9, "C").byRedpanda(2)}, "C"},
	} {
		t.Run(name, func(t *testing.T) {
			s, id := mustAdd(t, New(), tt.changes...), schema.ID{Number: 9}
			if got := describe(s, id, "orders"); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			if _, err := s.Find(id, "orders"); err != nil && !errors.Is(err, schema.ErrNotFound) {
				t.Errorf("%v isn't ErrNotFound", err)
			}
		})
	}
}

func TestContexts(t *testing.T) {
	c := New()
	s := mustAdd(t, c, register(":.z:orders-value", 1, 1, "z"), register(":.y:orders-eu-value", 1, 1, "y"), register(":.y:users-a.User", 1, 1, "y"))
	if got := describe(s, schema.ID{Number: 1}, "other"); !strings.Contains(got, "have different schemas with this ID") {
		t.Errorf("got %s, although no context is the right one", got)
	}
	s = mustAdd(t, c, register("misc", 1, 1, "default"), register(":.z:misc", 1, 1, "imported"))
	for topic, want := range map[string]string{"orders": "z", "orders-eu": "y", "users": "y", "user": "default", "": "default"} {
		if got := describe(s, schema.ID{Number: 1}, topic); got != want {
			t.Errorf("topic %q: got %s, want %s", topic, got, want)
		}
	}
}

// TestOneIDForTwoSubjects checks which schema wins if several have one ID. Keys get that of the subject TOPIC-key, and values
// that of TOPIC-value. Next come TOPIC-RECORD, the subject of the source of a copy named CLUSTER.TOPIC, and the other of the
// first two. Without such a subject, the default context counts. If subjects still disagree, the lookup fails.
func TestOneIDForTwoSubjects(t *testing.T) {
	s := mustAdd(t, New(), register("orders-value", 1, 1, "order"), register("orders-key", 1, 1, "number"), register("logins-value", 1, 1, "login"),
		register("orders-eu-value", 1, 1, "european"), register("users-a.User", 1, 1, "user"))
	for topic, want := range map[string]string{
		"orders": "order number false", "west.orders": "order number false", "west.logins": "login login false", "logins": "login login false", "orders-eu": "european european false", "users": "user user false",
	} {
		found, err := s.Find(schema.ID{Number: 1}, topic)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(found.Text, " ", found.ForKeys().Text, " ", found.ForKeys().Foreign); got != want {
			t.Errorf("topic %s: got %q, want %q", topic, got, want)
		}
	}
	if found, err := s.Find(schema.ID{Number: 1}, "clicks"); err == nil {
		t.Errorf("a topic without a subject got the schema %s", found.Text)
	}
}

func TestSnapshotChangesOnlyWithSchemas(t *testing.T) {
	if _, err := (Snapshot{}).Find(schema.ID{Number: 1}, ""); !errors.Is(err, schema.ErrNotFound) {
		t.Errorf("the zero snapshot returned %v", err)
	}
	c, a := New(), register("a", 1, 1, "A")
	before := mustAdd(t, c, a)
	after := mustAdd(t, c, a, a.softDeleted(), a.hardDeleted(), a, change{}, change{"\x00\xff", "x"},
		change{`{"keytype":"NOOP","magic":0}`, ""},
		change{`{"keytype":"CONFIG","subject":"SCHEMA","magic":0}`, `{"compatibilityLevel":"NONE"}`},
		change{`{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}`, `{"subject":"a","version":1}`},
		change{`{"keytype":"FUTURE","subject":["SCHEMA"]}`, `[`})
	if before != after {
		t.Errorf("the snapshot changed from %v to %v", before, after)
	}
}

// A snapshot keeps its answers, and has the sum of another one only if it has the same answers.
func TestRandomHistories(t *testing.T) {
	subjects := rapid.SampledFrom([]string{"a", "t-value", ":.x:a", ":.x:t-value"})
	references := rapid.SliceOfN(rapid.SampledFrom([]string{"a@1", "a@2", "a@-1", "t-value@1"}), 0, 2)
	changes := rapid.Custom(func(t *rapid.T) change {
		c := register(subjects.Draw(t, "subject"), rapid.IntRange(1, 2).Draw(t, "version"), rapid.IntRange(1, 3).Draw(t, "id"),
			rapid.SampledFrom([]string{"X", "Y"}).Draw(t, "text"), references.Draw(t, "references")...)
		return rapid.SampledFrom([]change{c, c.softDeleted(), c.hardDeleted()}).Draw(t, "change")
	})
	answers := func(s Snapshot) (all string) {
		for n := range int32(3) {
			all += describe(s, schema.ID{Number: n + 1}, "t") + "," + describe(s, schema.ID{Number: n + 1}, "u") + "\n"
		}
		return all
	}
	bySum := map[uint64]string{}
	fixture.Check(t, func(rt *rapid.T) {
		c, twin, seen := New(), New(), map[Snapshot]string{}
		for _, ch := range rapid.SliceOfN(changes, 1, 20).Draw(rt, "changes") {
			s := mustAdd(t, c, ch)
			seen[s] = answers(s)
			if other, ok := bySum[s.Sum()]; ok && other != seen[s] {
				rt.Fatalf("the same sum for\n%sand\n%s", other, seen[s])
			}
			if bySum[s.Sum()] = seen[s]; mustAdd(t, twin, ch).Sum() != s.Sum() {
				rt.Fatal("different sums for the same records")
			}
		}
		for s, want := range seen {
			if got := answers(s); got != want {
				rt.Fatalf("the answers changed from\n%sto\n%s", want, got)
			}
		}
	})
}

func TestFindDuringAdd(t *testing.T) {
	c := New()
	s := mustAdd(t, c, register("a", 1, 1, "A"), register("b", 1, 2, "B", "a@1"))
	var readers sync.WaitGroup
	readers.Go(func() {
		for range 1000 {
			if old, now := describe(s, schema.ID{Number: 2}, ""), describe(c.Snapshot(), schema.ID{Number: 2}, ""); old != "B A" || now != old {
				t.Errorf("got %q and %q", old, now)
			}
		}
	})
	defer readers.Wait()
	for i := range 1000 {
		mustAdd(t, c, register("a", 1, 3+i, "other"))
	}
}

func heapSize() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// TestMemoryLimit checks that a full catalog skips further schemas. The real limit of 256 MiB is enough for about 175,000
// schemas of 500 bytes.
func TestMemoryLimit(t *testing.T) {
	const limit = 1 << 20
	large := strings.Repeat("x", 20_000)
	for name, tt := range map[string]struct {
		next  func(n int) change
		least int // schemas
	}{
		"small":      {func(n int) change { return register(fmt.Sprint("s", n), 1, n, fmt.Sprint(n)) }, 750},
		"texts":      {func(n int) change { return register("s", n, n, fmt.Sprint(large, n)) }, 40},
		"same text":  {func(n int) change { return register("s", n, n, large[:4000]) }, 750},
		"subjects":   {func(n int) change { return register(fmt.Sprint(large, n), 1, n, "x") }, 22},
		"references": {func(n int) change { return register("s", n, n, "x", strings.Fields(strings.Repeat("abc@1 ", 100))...) }, 75},
	} {
		t.Run(name, func(t *testing.T) {
			before, c, n := heapSize(), New(), 0
			c.free = limit
			var err error
			for ; err == nil; n++ {
				ch := tt.next(n + 1)
				err = c.Add([]byte(ch.key), []byte(ch.value))
			}
			if used := heapSize() - before; used > limit*5/4 || n < tt.least || !strings.Contains(err.Error(), "MiB of memory") {
				t.Errorf("%d schemas took %d bytes: %v", n, used, err)
			}
			if _, err := c.Snapshot().Find(schema.ID{Number: int32(n)}, ""); !errors.Is(err, schema.ErrNotFound) {
				t.Errorf("got %v for the schema that didn't fit", err)
			}
		})
	}
}

// BenchmarkLoad loads 100,000 schemas of 500 bytes.
func BenchmarkLoad(b *testing.B) {
	var records [][2][]byte
	for n := range 100_000 {
		text := fmt.Sprintf(`{"type":"record","name":"R%d","fields":[%s]}`, n, strings.Repeat(`{"name":"field","type":"string"},`, 14))
		ch := register(fmt.Sprint("topic-", n/10, "-value"), n%10+1, n+1, text)
		records = append(records, [2][]byte{[]byte(ch.key), []byte(ch.value)})
	}
	before := heapSize()
	var c *Catalog
	for b.Loop() {
		c = New()
		for _, r := range records {
			if err := c.Add(r[0], r[1]); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.ReportMetric(float64(heapSize()-before)/(1<<20), "MiB-used")
	b.ReportMetric(float64(maxMemory-c.free)/(1<<20), "MiB-counted")
	runtime.KeepAlive(records)
}
