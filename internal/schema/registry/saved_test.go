package registry_test

import (
	"testing"

	"klogfs/internal/schema/registry"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// TestSavedSizes checks after which changes the sizes of the last start are used, and that all sizes are right. They are used
// only if all schemas are the same, and the same ones are missing. After an update of klogfs, partitions with schemas are
// measured again.
func TestSavedSizes(t *testing.T) {
	again := func(field string) func(*site) {
		return func(s *site) {
			must(s.t, s.DeleteTopic(registry.DefaultTopic))
			s.register(1, field)
		}
	}
	for _, c := range []struct {
		name    string
		missing int // IDs, from 2 on
		change  func(*site)
		// without is the start that has no registry, or 0.
		without int
		kept    bool
	}{
		{name: "no change", kept: true},
		{name: "still missing", missing: 2, kept: true},
		{name: "other schema", missing: 2, change: func(s *site) { s.register(999, "a") }, kept: true},
		{name: "same schema again", change: again("a"), kept: true},
		{name: "appeared", missing: 2, change: func(s *site) { s.register(3, "a") }},
		{name: "changed", change: again("longer")},
		{name: "disappeared", change: func(s *site) { must(s.t, s.DeleteTopic(registry.DefaultTopic)) }},
		{name: "first without registry", without: 1},
		{name: "then without registry", without: 2},
		{name: "frozen", missing: 100, kept: true},
		{name: "frozen and appeared", missing: 100, change: func(s *site) { s.register(101, "a") }},
	} {
		for _, where := range []string{"own", "cache"} {
			t.Run(c.name+"/"+where, func(t *testing.T) {
				dir, opts := t.TempDir(), logstore.Options{}
				if where == "cache" {
					opts = logstore.Options{ReadOnly: true, CacheDir: t.TempDir()}
				}
				write := func(f func(*site)) {
					s := open(t, dir, logstore.Options{})
					f(s)
					teststore.Close(t, s.Store)
				}
				start := func(n int) *site {
					if n == c.without {
						return &site{Store: teststore.Open(t, dir, opts), t: t}
					}
					return open(t, dir, opts)
				}
				write(func(s *site) {
					s.register(1, "a")
					s.add("t", withIDs(1, 1+c.missing)...)
				})
				s := start(1)
				s.measure()
				teststore.Close(t, s.Store)
				if c.change != nil {
					write(c.change)
				}
				checkSaved(t, start(2).topic("t"), c.kept)
			})
		}
	}
}

// TestOldReaderKeepsSavedSizes checks that a reader with outdated schemas doesn't replace the sizes for the current ones.
func TestOldReaderKeepsSavedSizes(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, logstore.Options{})
	want, old := s.fill("t", 1, 3), s.view("t").Open()
	_, err := old.Read(0, 10)
	must(t, err)
	s.register(1, "a")
	s.await("t", want)
	s.measure()
	_, err = old.SizeContext(t.Context())
	must(t, err)
	old.Close()
	teststore.Close(t, s.Store)
	checkSaved(t, open(t, dir, logstore.Options{}).topic("t"), true)
}

// withIDs returns a value for each ID from first to last.
func withIDs(first, last int) (records []format.ProducerRecord) {
	for id := first; id <= last; id++ {
		records = append(records, value(id, "v"))
	}
	return records
}

func checkSaved(t *testing.T, p *logstore.Partition, want bool) {
	t.Helper()
	if left, err := p.Remaining(t.Context()); err != nil || (left == 0) != want {
		t.Errorf("%d bytes must be measured again, %v", left, err)
	}
	for f := range format.Count {
		readAll(t, p.View(f))
	}
}
