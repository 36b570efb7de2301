package remote

import (
	"errors"
	"slices"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
	"klogfs/logstore/textfile"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// numbering returns the numbering of a text, as a stat finds it without measuring a long one.
func numbering(t *testing.T, p *Partition, only view.Selection) uint64 {
	t.Helper()
	timelimit.Sleep(t.Context(), compactedAge)
	text := p.text(format.Values, only)
	if _, err := text.Announce(t.Context()); err != nil {
		t.Fatal(err)
	}
	number, err := text.Numbering(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return number
}

// An unclean election changes the numbering of the lost records for good, whether a mount has seen it or not. A clean
// one changes nothing.
func TestNumberingAfterElection(t *testing.T) {
	for _, mounted := range []bool{true, false} {
		fixture.Synctest(t, func(t *testing.T) {
			c, opts := newFakeCluster(), source.Options{HistoryDir: t.TempDir()}
			all, early := view.Everything(), offsets(0, 30)
			c.fill(10, 10)
			p := c.open(t, opts)
			old, kept := numbering(t, p, all), numbering(t, p, early)
			c.elect(10)
			if p = c.open(t, opts); numbering(t, p, all) != old {
				t.Error("a clean election has changed the numbering")
			}
			c.elect(4)
			c.change(func() { c.epochs[0] = c.end() })
			c.fill(9, 10)
			if !mounted {
				p = c.open(t, opts)
			}
			changed := numbering(t, p, all)
			if changed == old || numbering(t, p, early) != kept {
				t.Errorf("mounted %v: only the numbering of the lost records must change", mounted)
			}
			c.elect(13)
			if numbering(t, c.open(t, opts), all) != changed {
				t.Errorf("mounted %v: the next mount has another numbering", mounted)
			}
		})
	}
}

// A stat can't know whether a long text was compacted. Then a reader that goes on at its old position gets an error
// instead of other records, and the numbering changes.
func TestNumberingOfLongText(t *testing.T) {
	for _, mounted := range []bool{true, false} {
		fixture.Synctest(t, func(t *testing.T) {
			c, opts, all := newFakeCluster(), source.Options{HistoryDir: t.TempDir()}, view.Everything()
			c.config["cleanup.policy"] = "compact"
			end := int64(len(c.fill(400, 100)))
			p := c.open(t, opts)
			old := numbering(t, p, all)
			openAll(t, p).rest(0)
			resume := func() (string, error) {
				c.change(func() { c.epochs[c.epoch] = c.end() })
				if !mounted {
					p = c.open(t, opts)
				}
				if numbering(t, p, all) != old {
					t.Fatal("the numbering has changed before the text was read")
				}
				r := p.Select(format.Values, all).Open()
				defer r.Close()
				text, _, err := r.ReadText(t.Context(), end, 1<<20)
				return string(text), err
			}
			want := c.fill(1, 100)
			if got, err := resume(); err != nil || got != want {
				t.Fatalf("mounted %v: got %d of %d bytes: %v", mounted, len(got), len(want), err)
			}
			c.change(func() { c.log = slices.Delete(c.log, 2, 3) })
			c.fill(2, 100)
			if _, err := resume(); !errors.Is(err, syscall.ESTALE) || numbering(t, p, all) == old {
				t.Errorf("mounted %v: after a compaction, got %v, want ESTALE and another numbering", mounted, err)
			}
		})
	}
}

// Both isolation levels number a text alike, unless it has aborted records. A reader that has got the common numbering of a long
// text can't begin behind those.
func TestNumberingWithAbortedRecords(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		c := newFakeCluster()
		committed, uncommitted := source.Options{HistoryDir: t.TempDir()}, source.Options{}
		uncommitted.Isolation = txn.ReadUncommitted
		text := c.fill(100, 1000)
		plain := numbering(t, c.open(t, uncommitted), view.Everything())
		if numbering(t, c.open(t, committed), view.Everything()) != plain {
			t.Error("without transactions, the isolation levels have different numberings")
		}
		c.aborted = []cluster.Aborted{{ProducerID: 1, FirstOffset: c.end()}}
		c.add(batch.BuilderOptions{Producer: &batch.Producer{ID: 1}, Transactional: true}, 1, "aborted")
		c.add(batch.BuilderOptions{Producer: &batch.Producer{ID: 1}, Transactional: true, Control: true}, 1, "abort")
		c.fill(100, 1000)
		p := c.open(t, committed)
		all := p.text(format.Values, view.Everything())
		f := textfile.OpenText(all)
		defer f.Close()
		if _, err := f.SizeContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		first, err := all.Numbering(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.ReadContext(t.Context(), int64(len(text))+1, 100)
		if first == plain && !errors.Is(err, syscall.ESTALE) {
			t.Errorf("with the old numbering, a read behind the aborted record returns %v", err)
		}
		if numbering(t, p, view.Everything()) == plain || numbering(t, c.open(t, committed), view.Everything()) == plain {
			t.Error("the text without the aborted record has the old numbering")
		}
	})
}
