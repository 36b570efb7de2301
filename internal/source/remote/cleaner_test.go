package remote

import (
	"testing"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
)

// put appends a batch for each key.
func (c *fakeCluster) put(opts batch.BuilderOptions, keys ...string) {
	for _, key := range keys {
		var builder batch.Builder
		builder.Begin(nil, opts)
		builder.Append(0, []byte(key), []byte("value"), nil)
		b, err := builder.Finish()
		if err != nil {
			panic(err)
		}
		c.change(func() { c.store(b) })
	}
}

// TestHasKept changes a log after a reader has fetched its keys a, b and c, which follow an old gap.
func TestHasKept(t *testing.T) {
	const end = 4
	tests := map[string]struct {
		keys []string
		opts batch.BuilderOptions
		then func(c *fakeCluster)
		want bool
	}{
		"no new record":       {want: true},
		"an older key":        {keys: []string{"b", "new"}, want: true},
		"a new key":           {keys: []string{"new", "b"}},
		"a replaced key":      {keys: []string{"b"}, then: func(c *fakeCluster) { c.remove(1) }},
		"an emptied segment":  {keys: []string{"b", "a"}, then: func(c *fakeCluster) { c.remove(0) }},
		"a gap after the end": {keys: []string{"c", "b"}, then: func(c *fakeCluster) { c.remove(3) }},
		"another leader":      {keys: []string{"b"}, then: func(c *fakeCluster) { c.elect(len(c.log)) }},
		"a damaged batch":     {keys: []string{"b"}, then: func(c *fakeCluster) { c.log[2][len(c.log[2])-2]++ }},
		"a transaction":       {keys: []string{"b"}, opts: batch.BuilderOptions{Producer: &batch.Producer{ID: 1}, Transactional: true}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			fixture.Synctest(t, func(t *testing.T) {
				c := newCompactedCluster()
				c.put(batch.BuilderOptions{}, "a", "a", "b", "c")
				c.remove(0)
				p := c.open(t, source.Options{})
				checkText(t, "all", openAll(t, p).rest(0), "value\nvalue\nvalue\n")
				c.put(test.opts, test.keys...)
				if test.then != nil {
					test.then(c)
				}
				if _, _, err := p.Bounds(t.Context()); err != nil {
					t.Fatal(err)
				}
				if got, err := p.HasKept(t.Context(), end); got != test.want || err != nil {
					t.Errorf("got %t and %v, want %t", got, err, test.want)
				}
			})
		})
	}
}

// remove removes a batch, as the cleaner does.
func (c *fakeCluster) remove(index int) {
	c.change(func() { c.log = append(c.log[:index], c.log[index+1:]...) })
}
