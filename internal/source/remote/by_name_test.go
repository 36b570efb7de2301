package remote

import (
	"errors"
	"testing"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/layout"
)

func TestReplacedByName(t *testing.T) {
	for name, tt := range map[string]struct {
		values []string
		want   error
	}{
		"grown": {[]string{"a", "b", "c"}, nil}, "shorter": {[]string{"a"}, layout.ErrDeleted},
		"as long": {[]string{"a", "x"}, layout.ErrDeleted}, "longer": {[]string{"a", "x", "c"}, layout.ErrDeleted},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFakeCluster()
			c.topicID, c.epoch = "", -1
			fill := func(values ...string) {
				c.log = nil
				for _, value := range values {
					c.add(batch.BuilderOptions{}, 1, value)
				}
			}
			fill("a", "b")
			p := c.open(t, source.Options{CacheBytes: 1 << 20})
			if _, _, err := p.Fetch(t.Context(), 0, 1<<20); err != nil {
				t.Fatal(err)
			}
			fill(tt.values...)
			if _, _, err := p.Bounds(t.Context()); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
			p, err := p.s.partition(t.Context(), p.tp)
			if err != nil {
				t.Fatal(err)
			}
			if _, end, err := p.Bounds(t.Context()); err != nil || end != int64(len(tt.values)) {
				t.Errorf("a new lookup gives the end %d, %v", end, err)
			}
		})
	}
}

// TestNoMixByName fetches a later record of a new log, without an open that would compare.
func TestNoMixByName(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		c.topicID, c.epoch, c.config = "", -1, nil
		c.add(batch.BuilderOptions{}, 1, "old")
		p := c.open(t, source.Options{CacheBytes: 1 << 20})
		for _, want := range []error{nil, layout.ErrDeleted} {
			if _, _, err := p.Fetch(t.Context(), c.end()-1, 1); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
			c.log = nil
			c.add(batch.BuilderOptions{}, 1, "new")
			c.add(batch.BuilderOptions{}, 1, "newer")
		}
	})
}
